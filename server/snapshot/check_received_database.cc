#include "server/snapshot/check_received_database.h"

#include <memory>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/store/store.h"
#include "proto/auth.pb.h"
#include "proto/rpc.pb.h"
#include "raft/types.h"
#include "server/lease/lease.h"
#include "server/lenient_protobuf.h"
#include "server/membership/membership.h"

namespace kvorum::server {
namespace {

// Presents one bucket of a bbolt file as a backend iterator.
class BoltBucketIterator final : public mvcc::Iterator {
 public:
  BoltBucketIterator(const mvcc::boltfile::Reader& reader, const mvcc::boltfile::BucketInfo& info,
                     mvcc::Bucket bucket)
      : cursor_(reader.NewCursor(info)), bucket_(bucket) {
    cursor_.SeekToFirst();
  }

  bool Valid() const override { return cursor_.Valid(); }
  void Next() override { cursor_.Next(); }
  void Seek(std::string_view key) override {
    for (cursor_.SeekToFirst(); cursor_.Valid() && cursor_.key() < key;) cursor_.Next();
  }
  mvcc::Bucket bucket() const override { return bucket_; }
  std::string_view key() const override { return cursor_.key(); }
  std::string_view value() const override { return cursor_.value(); }
  Status status() const override { return cursor_.status(); }

 private:
  mvcc::boltfile::Cursor cursor_;
  const mvcc::Bucket bucket_;
};

template <typename Message>
bool ParsesAs(std::string_view bytes) {
  Message message;
  return ParseLeniently(bytes, &message);
}

// Mirrors what AlarmStore, AuthStore and Lessor require when they load a backend.
bool IsDecodableRecord(const mvcc::Iterator& record) {
  switch (record.bucket()) {
    case mvcc::Bucket::kAlarm:
      return etcdserverpb::AlarmMember().ParseFromString(std::string(record.key()));
    case mvcc::Bucket::kAuth:
      return record.key() != mvcc::kAuthRevisionKey || record.value().size() == sizeof(uint64_t);
    case mvcc::Bucket::kAuthRoles:
      return ParsesAs<authpb::Role>(record.value());
    case mvcc::Bucket::kAuthUsers:
      return ParsesAs<authpb::User>(record.value());
    case mvcc::Bucket::kLease:
      return DecodeLease(record.value()).has_value();
    default:
      return true;
  }
}

Status CheckBucketRecords(mvcc::Iterator& record, Membership* members) {
  for (; record.Valid(); record.Next()) {
    RETURN_IF_ERROR(members->LoadRow(record));
    if (!IsDecodableRecord(record)) {
      return absl::DataLossError(
          StrCat("bucket ", BucketName(record.bucket()), " has a damaged record"));
    }
  }
  return record.status();
}

Status CheckReceivedPosition(const mvcc::CommitPosition& position, Index index) {
  if (position.index != index) {
    return absl::DataLossError(StrCat("the received database is at index ", position.index.value(),
                                      ", but its Raft snapshot is at index ", index.value()));
  }
  return position.conf_state ? ParseConfStateJson(*position.conf_state).status() : absl::OkStatus();
}

Status CheckStateRecords(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const auto reader, mvcc::boltfile::Reader::Open(*file));
  Membership members(raft::kNone);
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) {
    const mvcc::boltfile::BucketInfo* const info = reader.FindBucket(BucketName(bucket));
    if (info == nullptr || bucket == mvcc::Bucket::kKey) continue;
    BoltBucketIterator record(reader, *info, bucket);
    RETURN_IF_ERROR(CheckBucketRecords(record, &members));
  }
  return absl::OkStatus();
}

}  // namespace

Status CheckReceivedDatabase(Env& env, const std::string& path, Index index) {
  ASSIGN_OR_RETURN(const mvcc::CommitPosition position, mvcc::boltfile::CheckDatabase(env, path));
  RETURN_IF_ERROR(CheckReceivedPosition(position, index));
  RETURN_IF_ERROR(CheckStateRecords(env, path), path);
  return absl::OkStatus();
}

Status CheckReceivedBackend(std::unique_ptr<mvcc::Backend> backend,
                            const raft::SnapshotMetadata& snapshot) {
  const mvcc::ScopedCorruptionHandlerBypass bypass;
  Membership members(raft::kNone);
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) {
    if (bucket == mvcc::Bucket::kKey) continue;
    RETURN_IF_ERROR(CheckBucketRecords(*backend->NewIterator(bucket), &members));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<mvcc::Store> store,
                   mvcc::Store::Open(std::move(backend), {.value_cache_bytes = 0}));
  RETURN_IF_ERROR(CheckReceivedPosition(store->opened_at(), snapshot.index));
  if (store->opened_at().term == snapshot.term) return absl::OkStatus();
  return absl::DataLossError("the received database and its Raft snapshot have different terms");
}

}  // namespace kvorum::server
