#include "cmd/kvorumutl/database/key_history.h"

#include <algorithm>
#include <optional>

#include "base/strings.h"
#include "mvcc/backend/schema.h"
#include "mvcc/mvcc.h"

namespace kvorum::utl {

StatusOr<Revision> ReadCompactedRevision(const mvcc::boltfile::Reader& reader) {
  Revision compacted = mvcc::kNeverCompacted;
  const auto* const bucket = reader.FindBucket(BucketName(mvcc::Bucket::kMeta));
  if (bucket == nullptr) return compacted;
  mvcc::boltfile::Cursor row = reader.NewCursor(*bucket);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    if (row.key() != mvcc::kScheduledCompactKey && row.key() != mvcc::kFinishedCompactKey) continue;
    const std::optional<mvcc::RowKey> recorded = mvcc::ParseRowKey(row.value());
    if (!recorded) return absl::DataLossError(StrCat(row.key(), ": not a valid revision"));
    compacted = std::max(compacted, recorded->revision.main);
  }
  RETURN_IF_ERROR(row.status());
  return compacted;
}

Status ForEachKeyRow(const mvcc::boltfile::Reader& reader, const KeyRowVisitor& visit) {
  const auto* const bucket = reader.FindBucket(BucketName(mvcc::Bucket::kKey));
  if (bucket == nullptr) return absl::OkStatus();
  mvcc::boltfile::Cursor row = reader.NewCursor(*bucket);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    const std::optional<mvcc::RowKey> key = mvcc::ParseRowKey(row.key());
    const std::optional<mvcc::KeyValueView> kv = mvcc::KeyValueView::Parse(row.value());
    if (!key || !kv) return absl::DataLossError("damaged record in bucket key");
    visit(*key, row.key(), row.value(), *kv);
  }
  return row.status();
}

}  // namespace kvorum::utl
