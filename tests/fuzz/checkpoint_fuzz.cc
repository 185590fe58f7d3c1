// Fuzzes the decoders of the checkpoint transfer (server/peer/checkpoint_format.md), and the checks
// of received files that precede RocksDB. The input serves as an offer, the response to an offer, a
// file name, each kind of file, and an edit in a MANIFEST.
#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/varint.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/backend/files/manifest_format.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "tests/fuzz/target.h"
#include "tests/testing/fault_env.h"

#ifdef KVORUM_FUZZER
// The fuzzer does not link the backend, which is slow to compile. libFuzzer would get no coverage
// from the packaged RocksDB anyway. The replayer uses the real functions.
namespace kvorum::mvcc {

ScopedCorruptionHandlerBypass::ScopedCorruptionHandlerBypass() = default;
ScopedCorruptionHandlerBypass::~ScopedCorruptionHandlerBypass() = default;
Status VerifySstFile(Env&, const std::string&) { return absl::OkStatus(); }
StatusOr<std::unique_ptr<Backend>> OpenBackend(const BackendOptions&) {
  return absl::UnimplementedError("the fuzzer has no backend");
}

}  // namespace kvorum::mvcc
#endif

namespace kvorum::server::peer::checkpoint_fuzz {
namespace {

using mvcc::kManifestBlockBytes;
using mvcc::kManifestHeaderBytes;
using mvcc::ManifestEdit;

constexpr uint64_t kFileBytesMax = uint64_t{1} << 40;

bool IsNumber(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

bool IsManifestName(std::string_view name) {
  return name.starts_with("MANIFEST-") && IsNumber(name.substr(9));
}

// An accepted name becomes part of a path.
void FuzzName(std::string_view name, uint64_t bytes) {
  if (!mvcc::CheckCheckpointFile(name, bytes).ok()) return;
  const bool is_sst = name.ends_with(".sst") && IsNumber(name.substr(0, name.size() - 4));
  CHECK(is_sst || IsManifestName(name) || name == "CURRENT");
  CHECK_EQ(mvcc::IsImmutableCheckpointFile(name), is_sst);
  CHECK(bytes > 0 && bytes <= kFileBytesMax);
}

std::vector<uint64_t> OffsetsOf(const CheckpointOffer& offer) {
  std::vector<uint64_t> offsets;
  for (const CheckpointOffer::File& file : offer.files) {
    CHECK_LE(file.offset, file.bytes);
    offsets.push_back(file.offset);
  }
  return offsets;
}

void FuzzOffsets(std::string_view bytes, CheckpointOffer offer) {
  const std::vector<uint64_t> before = OffsetsOf(offer);
  const Status status = DecodeOffsets(bytes, &offer);
  const std::vector<uint64_t> after = OffsetsOf(offer);
  CHECK(status.ok() || (absl::IsInvalidArgument(status) && after == before)) << status;
  CHECK_EQ(after.size(), before.size());
  CHECK_EQ(CheckOffsets(offer, before).ok(), after == before);
  for (CheckpointOffer::File& file : offer.files) file.offset = 0;
  CHECK_OK(DecodeOffsets(EncodeOffsets(after), &offer));
  CHECK(OffsetsOf(offer) == after);
}

void FuzzOffer(std::string bytes) {
  const StatusOr<CheckpointOffer> offer = DecodeOffer(bytes);
  if (!offer.ok()) {
    CHECK(absl::IsInvalidArgument(offer.status())) << offer.status();
    return;
  }
  CHECK(offer->message.type == raft::MessageType::kSnap && offer->message.snapshot != nullptr);
  CHECK(!offer->files.empty() && offer->files.size() <= kMaxCheckpointFiles);
  const std::string encoded = EncodeOffer(*offer);
  const StatusOr<CheckpointOffer> again = DecodeOffer(encoded);
  CHECK_OK(again.status());
  CHECK(EncodeOffer(*again) == encoded);
  CHECK(again->origin == offer->origin && again->files.size() == offer->files.size());
  for (size_t i = 0; i < offer->files.size(); ++i) {
    const CheckpointOffer::File& file = offer->files[i];
    const CheckpointOffer::File& copy = again->files[i];
    CHECK(copy.name == file.name && copy.bytes == file.bytes && copy.offset == file.offset);
    CHECK_LE(file.bytes, kFileBytesMax);  // The recipient adds up the sizes.
    FuzzName(file.name, file.bytes);
  }
  FuzzOffsets(bytes, *offer);
  bytes[offer->origin % bytes.size()] ^= 1;
  CHECK(!DecodeOffer(bytes).ok()) << "the checksum must cover every byte";
}

Status Verify(const std::string& name, std::string_view bytes) {
  FaultEnv env;
  CHECK_OK(env.CreateDir("/received"));
  CHECK_OK(env.WriteFile(JoinPath("/received", name), bytes));
  return mvcc::VerifyCheckpointFile(env, "/received", name);
}

void FuzzCurrent(std::string_view bytes) {
  const Status status = Verify("CURRENT", bytes);
  CHECK(status.ok() || absl::IsDataLoss(status)) << status;
  if (status.ok())
    CHECK(bytes.ends_with('\n') && IsManifestName(bytes.substr(0, bytes.size() - 1)));
}

// RocksDB allocates the sizes that the footer gives for two blocks, so both must lie in the file.
void FuzzSst(std::string_view bytes) {
  constexpr size_t kFooterBytes = 53;
  if (!Verify("000001.sst", bytes).ok()) return;
  CHECK_GE(bytes.size(), kFooterBytes);
  std::string_view footer = bytes.substr(bytes.size() - kFooterBytes);
  CHECK(footer[0] != 0) << "the file has no checksums";
  footer.remove_prefix(1);
  for (int block = 0; block < 2; ++block) {
    uint64_t offset = 0;
    uint64_t size = 0;
    CHECK(ReadVarint(&footer, &offset) && ReadVarint(&footer, &size));
    CHECK(offset <= bytes.size() && size <= bytes.size() && offset + size <= bytes.size());
  }
}

bool HaveSameChanges(const ManifestEdit& a, const ManifestEdit& b) {
  const auto same_file = [](const auto& x, const auto& y) {
    return x.number == y.number && x.bytes == y.bytes;
  };
  return a.deleted == b.deleted && std::ranges::equal(a.added, b.added, same_file) &&
         a.sets_next_file_number == b.sets_next_file_number;
}

// A rollback cuts the MANIFEST at the end of an edit, and must keep exactly the edits up to it.
void FuzzManifest(std::string_view bytes) {
  const StatusOr<std::vector<ManifestEdit>> edits = mvcc::ParseManifest(bytes);
  CHECK(edits.ok() || absl::IsDataLoss(edits.status())) << edits.status();
  CHECK_EQ(Verify("MANIFEST-000001", bytes).ok(), edits.ok());
  if (!edits.ok() || edits->empty()) return;
  const size_t kept = bytes.size() % edits->size() + 1;
  const size_t end = (*edits)[kept - 1].end_offset;
  CHECK_LE(end, bytes.size());
  CHECK_EQ(mvcc::ParseManifest(bytes.substr(0, end)).value().size(), kept);
  CHECK_EQ(mvcc::ParseManifest(bytes.substr(0, end - 1)).value().size(), kept - 1);
}

// Appends `edit` as RocksDB does, in one record per block. Returns the offset of the last record.
size_t AppendEdit(std::string_view edit, std::string* manifest) {
  constexpr char kMiddleType = 3;
  for (bool first = true;; first = false) {
    const size_t left = kManifestBlockBytes - manifest->size() % kManifestBlockBytes;
    if (left < kManifestHeaderBytes) manifest->append(left, '\0');
    const size_t offset = manifest->size();
    const std::string_view fragment =
        edit.substr(0, kManifestBlockBytes - offset % kManifestBlockBytes - kManifestHeaderBytes);
    edit.remove_prefix(fragment.size());
    char type = first ? mvcc::kManifestFirstType : kMiddleType;
    if (edit.empty()) type = first ? mvcc::kManifestFullType : mvcc::kManifestLastType;
    const uint32_t crc = Crc32c(Crc32c(0, std::string_view(&type, 1)), fragment);
    const uint32_t masked = (crc >> 15 | crc << 17) + 0xa282ead8;
    AppendLittleEndian64(manifest, masked | uint64_t{fragment.size()} << 32);
    manifest->pop_back();
    manifest->back() = type;
    manifest->append(fragment);
    if (edit.empty()) return offset;
  }
}

// Returns a MANIFEST of one edit, which ends `left` bytes before the end of the first block.
std::string AlmostFullBlock(size_t left) {
  std::string edit = "\x01";  // The tag of the comparator's name, whose length needs three bytes.
  const size_t name_bytes = kManifestBlockBytes - left - kManifestHeaderBytes - 4;
  AppendVarint(&edit, name_bytes);
  std::string manifest;
  AppendEdit(edit.append(name_bytes, 'x'), &manifest);
  return manifest;
}

// Adds valid checksums, because the parser stops at a bad one.
void FuzzEdit(std::string_view edit) {
  std::string alone;
  const size_t last_record = AppendEdit(edit, &alone);
  std::string fragmented = AlmostFullBlock(edit.size() % 32);
  AppendEdit(edit, &fragmented);
  const StatusOr<std::vector<ManifestEdit>> one = mvcc::ParseManifest(alone);
  const StatusOr<std::vector<ManifestEdit>> two = mvcc::ParseManifest(fragmented);
  CHECK_EQ(one.ok(), two.ok());
  if (!one.ok()) return;
  CHECK(one->size() == 1 && two->size() == 2 && HaveSameChanges(one->back(), two->back()));
  CHECK(one->back().end_offset == alone.size() && two->back().end_offset == fragmented.size());
  FuzzManifest(fragmented);

  // No checksum covers a record's length. RocksDB ignores a last record that exceeds the file.
  alone[last_record + mvcc::kManifestTypeOffset - 1] = '\xff';
  CHECK(mvcc::ParseManifest(alone).value().empty());
}

}  // namespace

KVORUM_FUZZ(checkpoint, bytes) {
  FuzzOffer(std::string(bytes));
  FuzzOffer(std::string(bytes) + BigEndian64(Crc32c(0, bytes)));
  FuzzOffsets(bytes,
              {.files = {{"1.sst", kFileBytesMax, 7}, {"MANIFEST-2", 300}, {"CURRENT", 11}}});
  FuzzName(bytes, 1);
  FuzzCurrent(bytes);
  FuzzSst(bytes);
  FuzzManifest(bytes);
  FuzzEdit(bytes);
}

}  // namespace kvorum::server::peer::checkpoint_fuzz
