// Fuzzes the decoders of a continuous backup. The input serves as a name, a key file, an object, a
// compressed payload with a valid checksum, a segment and the data of an entry.
#include <string>
#include <vector>

#include "base/check.h"
#include "base/serialize.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/segment.h"
#include "proto/raft_internal.pb.h"
#include "tests/features/backup/format/forged_object.h"
#include "tests/fuzz/target.h"

namespace kvorum::backup::backup_fuzz {
namespace {

template <typename Name>
void FuzzName(std::string_view bytes) {
  if (const auto name = Name::Parse(bytes)) CHECK(name->Path("t").ends_with(bytes));
}

void FuzzObject(const std::string& bytes) {
  // The key and the path are those of the objects in the corpus.
  static const KeyRing keys = {
      .keys = KeyRing::Parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=")->keys,
      .accept_unencrypted = true};
  MemoryObjectStore store;
  PutRawObject(store, "v1/x", bytes);
  const Status status = ReadObject(store, keys, "v1/x", 4 << 20).status();
  CHECK(status.ok() || absl::IsDataLoss(status) || absl::IsPermissionDenied(status) ||
        absl::IsUnimplemented(status))
      << status;
}

void FuzzSegment(std::string_view bytes) {
  const SegmentName name = {.first = Index(5), .last = Index(6), .request = 7};
  MemoryObjectStore store;
  CHECK_OK(WriteObject(store, {}, name.Path("t"), bytes).status());
  const StatusOr<std::vector<TimedEntry>> entries = ReadSegment(store, {}, "t", name);
  if (!entries.ok()) {
    CHECK(absl::IsDataLoss(entries.status())) << entries.status();
    return;
  }
  MemoryObjectStore again;
  CHECK_OK(WriteObject(again, {}, name.Path("t"), EncodeSegment(*entries)).status());
  CHECK(ReadSegment(again, {}, "t", name).value()[1].entry == WithoutSecrets((*entries)[1].entry));
}

void FuzzEntry(std::string_view bytes) {
  const LogEntry stripped = WithoutSecrets({.data = SharedBytes(std::string(bytes))});
  CHECK(WithoutSecrets(stripped) == stripped);

  // The Protobuf library must agree about the canonical encoding of the request.
  etcdserverpb::InternalRaftRequest request;
  if (!ParseMessage(bytes, &request)) return;
  const LogEntry entry = {.data = SharedBytes(request.SerializeAsString())};
  CHECK_EQ(RequestIdOf(entry), request.id() != 0 ? request.id() : request.header().id());
  if (request.has_authenticate()) request.mutable_authenticate()->Clear();
  if (request.has_auth_user_add()) request.mutable_auth_user_add()->clear_password();
  if (request.has_auth_user_change_password()) {
    request.mutable_auth_user_change_password()->clear_password();
  }
  CHECK(WithoutSecrets(entry).data.view() == request.SerializeAsString());
}

void Fuzz(std::string_view bytes) {
  FuzzName<BaseName>(bytes);
  FuzzName<SegmentName>(bytes);
  FuzzName<CheckpointName>(bytes);
  FuzzName<GapName>(bytes);
  FuzzName<TimeDoubtName>(bytes);
  FuzzName<NoticeName>(bytes);
  (void)Anchor::Decode(bytes);
  (void)TimelineStart(bytes);
  (void)KeyRing::Parse(bytes);
  FuzzObject(std::string(bytes));
  FuzzObject(ForgedObject(bytes).bytes());
  FuzzObject(ForgedObject::Named("v1/x").Frame(bytes).bytes());
  FuzzSegment(bytes);
  FuzzEntry(bytes);
}

}  // namespace

KVORUM_FUZZ(backup, bytes) { Fuzz(bytes); }

}  // namespace kvorum::backup::backup_fuzz
