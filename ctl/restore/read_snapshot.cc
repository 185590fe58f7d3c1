#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/serialize.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "ctl/restore/key_set.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/revision.h"

namespace kvorum::ctl::restore {
namespace {

// The size of a bbolt file is a multiple of this.
constexpr uint64_t kSectorBytes = 512;
constexpr uint64_t kHashChunkBytes = 1 << 20;

Status CheckHashIfPresent(File& file) {
  ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  if (size % kSectorBytes == 0) return absl::OkStatus();
  if (size % kSectorBytes != Sha256::kSize) {
    return absl::DataLossError("the file is truncated, or is not a snapshot");
  }
  const uint64_t end = size - Sha256::kSize;
  Sha256 hash;
  std::string chunk;
  for (uint64_t at = 0; at < end;) {
    chunk.resize(std::min(kHashChunkBytes, end - at));
    ASSIGN_OR_RETURN(const size_t bytes, file.ReadAt(at, chunk));
    if (bytes == 0) return absl::DataLossError("the file was truncated while it was being read");
    hash.Update(std::string_view(chunk).substr(0, bytes));
    at += bytes;
  }
  std::string expected(Sha256::kSize, '\0');
  RETURN_IF_ERROR(file.ReadAt(end, expected).status());
  if (hash.Finish() == expected) return absl::OkStatus();
  return absl::DataLossError("the file is corrupt: its sha256 hash does not match");
}

StatusOr<KeySet> ReadSnapshotFile(Env& env, const std::string& path, const std::string& prefix) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  RETURN_IF_ERROR(CheckHashIfPresent(*file));
  ASSIGN_OR_RETURN(const auto reader, mvcc::boltfile::Reader::Open(*file));
  const mvcc::boltfile::BucketInfo* const bucket = reader.FindBucket("key");
  if (bucket == nullptr) return absl::DataLossError("the file has no bucket of keys");
  KeySet set{.revision = 1};
  mvccpb::KeyValue kv;
  // The records are in revision order, so the last one of each key decides.
  mvcc::boltfile::Cursor cursor = reader.NewCursor(*bucket);
  for (cursor.SeekToFirst(); cursor.Valid(); cursor.Next()) {
    const std::optional<mvcc::RowKey> row = mvcc::ParseRowKey(cursor.key());
    if (!row || !ParseMessage(cursor.value(), &kv)) {
      return absl::DataLossError(StrCat("a record after revision ", set.revision, " is corrupt"));
    }
    set.revision = row->revision.main.value();
    if (!kv.key().starts_with(prefix)) continue;
    if (row->tombstone) {
      set.keys.erase(kv.key());
    } else {
      set.keys[kv.key()] = {kv.value(), kv.lease(), kv.mod_revision()};
    }
  }
  RETURN_IF_ERROR(cursor.status());
  return set;
}

}  // namespace

StatusOr<KeySet> ReadSnapshot(Env& env, const std::string& path, const std::string& prefix) {
  StatusOr<KeySet> set = ReadSnapshotFile(env, path, prefix);
  if (set.ok()) return set;
  return WithContext(set.status(), "cannot read the snapshot " + path);
}

}  // namespace kvorum::ctl::restore
