#include "mvcc/backend/history/row_samples.h"

#include <algorithm>

#include "mvcc/backend/history/purge_filter.h"
#include "mvcc/backend/read_tx.h"
#include "mvcc/backend/row_summaries.h"

namespace kvorum::mvcc {

StatusOr<RowSamples> RowSamples::Of(rocksdb::DB& db, const rocksdb::TableProperties& file,
                                    uint64_t* bytes_read) {
  RowSamples samples(file.raw_key_size + file.raw_value_size);
  if (RowSummariesReader summaries(RowSummariesOf(file)); summaries.valid()) {
    while (summaries.Next()) {
      const RowSummary& row = summaries.summary();
      samples.Add(row.row.revision, row.row.tombstone ? row.key.size() : row.row_bytes);
    }
    return samples;
  }
  const FileHistory history = ReadFileHistory(file).value_or(FileHistory());
  const std::unique_ptr<Iterator> rows =
      NewReadTx(db, {.lower = BackendKey(Bucket::kKey, EncodeRowKey({history.first_main, 0})),
                     .upper = BackendKey(Bucket::kKey, EncodeRowKey({history.last_main + 1, 0})),
                     .reading = Reading::kScan});
  // The range of a small file can enclose large files of another level, which must not be read.
  for (; rows->Valid() && samples.revisions_.size() < kCount; rows->Next()) {
    if (const auto row = ParseRowKey(rows->key())) samples.Add(row->revision, rows->value().size());
  }
  RETURN_IF_ERROR(rows->status());
  *bytes_read += samples.bytes_;
  return samples;
}

void RowSamples::Add(const RowRevision& revision, uint64_t value_bytes) {
  constexpr uint64_t kKeyBytes = 1 + kRowKeyBytes + 8;  // With the bucket and a sequence number.
  bytes_ += kKeyBytes + value_bytes;
  while (next_offset_ < bytes_ && revisions_.size() < kCount) {
    revisions_.push_back(revision);
    // Evenly spaced offsets could always hit the same key of a periodic workload.
    const uint64_t part = revisions_.size();
    const uint64_t scattered = (part * part * 0x9e3779b97f4a7c15) >> 32;
    next_offset_ = part * part_bytes_ + scattered % part_bytes_;
  }
}

double RowSamples::DeadShare(const RevisionSet& dead) const {
  const auto hits = std::ranges::count_if(
      revisions_, [&dead](const RowRevision& revision) { return dead.Contains(revision); });
  return static_cast<double>(hits) / static_cast<double>(revisions_.size() + 1);
}

}  // namespace kvorum::mvcc
