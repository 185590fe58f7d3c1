// Implements Store::Digest and Store::HashUnreadRows.
#include <string>
#include <vector>

#include "mvcc/backend/corruption.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

namespace {

// Maximum number of bytes that one call of HashUnreadRows reads.
constexpr size_t kUnreadSliceBytes = 4 << 20;

struct HashedRow {
  RowRevision revision;
  std::string key;
  uint32_t hash = 0;
};

}  // namespace

KeyDigest Store::Digest() const {
  ShardedReaderLock lock(&mutex_);
  return digester_.Digest(current_revision());
}

bool Store::digest_complete() const {
  ShardedReaderLock lock(&mutex_);
  return digester_.complete();
}

// A concurrent purge is harmless, because it removes only rows that the digest no longer covers.
Status Store::HashUnreadRows() {
  if (digest_complete()) return absl::OkStatus();
  if (unread_.empty())
    return absl::DataLossError("the backend lacks records that are in the index");
  // The handler would exit the process, and would do so again after every start.
  const ScopedCorruptionHandlerBypass bypass;
  RowSpan& span = unread_.front();
  const std::unique_ptr<Iterator> rows = backend_->NewIterator(
      Bucket::kKey, EncodeRowKey(span.first), EncodeRowKey(span.end), Reading::kScan);
  std::vector<HashedRow> hashed;
  size_t bytes = 0;
  RowRevision next = span.first;
  for (size_t n = 0; n < kPublishSliceChanges && bytes < kUnreadSliceBytes && rows->Valid();
       ++n, rows->Next()) {
    const std::optional<RowSummary> row = ParseRowSummary(rows->key(), rows->value());
    if (!row) return absl::DataLossError("damaged record in bucket key");
    const RowRevision& revision = row->row.revision;
    next = {.main = revision.main, .sub = revision.sub + 1};
    if (row->row_bytes == 0) continue;  // Open has hashed it.
    bytes += row->row_bytes;
    hashed.push_back({revision, std::string(row->key), RowHash(rows->value())});
  }
  RETURN_IF_ERROR(rows->status());
  span.first = next;
  if (!rows->Valid()) unread_.pop_front();
  ShardedWriterLock lock(&mutex_);
  for (const HashedRow& row : hashed)
    digester_.OnRead(row.revision, row.hash, index_.Find(row.key));
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
