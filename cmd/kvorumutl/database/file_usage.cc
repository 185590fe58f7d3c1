#include "cmd/kvorumutl/database/file_usage.h"

#include <absl/container/btree_map.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/kvorumutl/database/key_history.h"
#include "mvcc/backend/schema.h"
#include "mvcc/mvcc.h"
#include "mvcc/usage/usage_report.h"

namespace kvorum::utl {
namespace {

// Sums the rows of one key that a compaction keeps; see mvcc/index/key_index.h. A file also holds
// other rows if it was written during the compaction.
struct KeptRows {
  void Add(const mvcc::RowKey& row, int64_t bytes, Revision compacted) {
    if (row.revision.main <= compacted && !deleted_at_compaction) footprint = {};
    if (row.tombstone && row.revision.main < compacted) return;
    deleted_at_compaction |= row.tombstone && row.revision.main == compacted;
    footprint.AddRow(bytes, row.tombstone);
  }

  mvcc::KeyFootprint footprint;
  bool deleted_at_compaction = false;
};

// Returns the logical size of the database without its keys.
StatusOr<int64_t> MeasureMetadata(const mvcc::boltfile::Reader& reader) {
  int64_t bytes = mvcc::kEmptyStoreBytes;
  for (const mvcc::Bucket name : mvcc::kEtcdBuckets) {
    const auto* const bucket = reader.FindBucket(BucketName(name));
    if (bucket == nullptr || name == mvcc::Bucket::kKey || !CountsForSize(name)) continue;
    mvcc::boltfile::Cursor row = reader.NewCursor(*bucket);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      bytes += mvcc::LogicalRowBytes(row.key().size(), row.value().size());
    }
    RETURN_IF_ERROR(row.status());
  }
  return bytes;
}

}  // namespace

StatusOr<kvorumpb::UsageResponse> MeasureFileUsage(File& file,
                                                   const kvorumpb::UsageRequest& request) {
  ASSIGN_OR_RETURN(const auto reader, mvcc::boltfile::Reader::Open(file));
  if (reader.FindBucket(BucketName(mvcc::Bucket::kKey)) == nullptr) {
    return absl::DataLossError("not an etcd database: the file has no bucket of keys");
  }
  ASSIGN_OR_RETURN(const Revision compacted, ReadCompactedRevision(reader));
  ASSIGN_OR_RETURN(int64_t size, MeasureMetadata(reader));
  Revision current = std::max(mvcc::kFirstRevision, compacted);
  absl::btree_map<std::string, KeptRows> keys;
  const auto add = [&](const mvcc::RowKey& row, std::string_view row_key, std::string_view value,
                       const mvcc::KeyValueView& kv) {
    const int64_t bytes = mvcc::LogicalRowBytes(row_key.size(), value.size());
    size += bytes;
    current = std::max(current, row.revision.main);
    if (kv.key.starts_with(request.prefix())) keys[std::string(kv.key)].Add(row, bytes, compacted);
  };
  RETURN_IF_ERROR(ForEachKeyRow(reader, add));

  mvcc::UsageReport report(request);
  for (const auto& [key, rows] : keys) {
    if (rows.footprint.revisions > 0) report.Add(key, rows.footprint);
  }
  kvorumpb::UsageResponse response;
  report.Finish(&response);
  response.mutable_header()->set_revision(current.value());
  response.set_compact_revision(std::max<int64_t>(compacted.value(), 0));
  response.set_db_size_in_use(size);
  return response;
}

}  // namespace kvorum::utl
