// Store::HashKv and Store::Hash.
#include "mvcc/store/store_hash.h"

#include <utility>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/metrics/metrics.h"
#include "mvcc/store/incremental_hash.h"
#include "mvcc/store/logical_rows.h"

namespace kvorum::mvcc {

namespace {
// Maximum number of rows and bytes read in one step.
constexpr int64_t kSliceRows = 4096;
constexpr int64_t kSliceBytes = 4 << 20;

metrics::Histogram& hash_seconds = metrics::Default().AddHistogram(
    "etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.",
    metrics::ExponentialBounds(.01, 2, 15));
metrics::Histogram& hash_rev_seconds = metrics::Default().AddHistogram(
    "etcd_mvcc_hash_rev_duration_seconds",
    "The latency distribution of storage hash by revision operation.",
    metrics::ExponentialBounds(.01, 2, 15));
}  // namespace

Store::HistoryHash::HistoryHash(const Store& store, Revision revision, Revision compacted,
                                HashedRuns* compaction_runs)
    : store_(store),
      revision_(revision),
      compacted_(compacted),
      compaction_runs_(compaction_runs),
      rows_(store.ReadRows(Revision(0), revision)),
      options_{.revision = revision, .compacted = compacted} {}

Store::HistoryHash::~HistoryHash() = default;

uint32_t Store::HistoryHash::hash() const {
  return incremental_ != nullptr ? incremental_->hash() : hasher_->hash();
}

StatusOr<bool> Store::HistoryHash::Step() {
  if (!planned_) {
    PlanSlice();
    if (planned_) BeginHashing();
    return false;
  }
  ASSIGN_OR_RETURN(const bool done, incremental_ != nullptr ? incremental_->Step() : HashSlice());
  if (!done) return false;
  if (incremental_ != nullptr) rows_found_ = incremental_->rows();
  if (rows_found_ == expected_rows_) return true;
  return absl::DataLossError("hashed " + std::to_string(rows_found_) + " revisions, expected " +
                             std::to_string(expected_rows_));
}

void Store::HistoryHash::PlanSlice() {
  ShardedReaderLock lock(&store_.mutex_);
  TreeIndex::Cursor it = store_.index_.Seek(resume_);
  for (int64_t n = 0; n < kSliceKeys && it.valid(); ++n, it.Next()) PlanKey(*it);
  planned_ = !it.valid();
  if (!planned_) resume_ = it->key();
}

void Store::HistoryHash::PlanKey(const KeyIndex& key) {
  if (const std::optional<RowRevision> kept = key.KeptForHash(revision_)) {
    has_keys_ = true;
    options_.keeps_any = true;
    if (kept->main <= compacted_) options_.keep.Insert(*kept);
  }
  const size_t first = key.CountDropped(compacted_);
  const size_t end = key.CountUpTo(revision_);
  if (compaction_runs_ != nullptr && key.CountDropped(revision_) < end) options_.keeps_any = true;
  expected_rows_ += static_cast<int64_t>(end - first);
  for (size_t i = first; i < end; ++i) {
    const KeyIndex::Entry& entry = key.entries()[i];
    if (entry.main > compacted_.value()) break;
    present_.Insert(entry.revision());
  }
}

void Store::HistoryHash::BeginHashing() {
  if (compaction_runs_ == nullptr || !options_.keeps_any) {
    hasher_.emplace(std::move(options_));
    return;
  }
  rows_.reset();
  expected_rows_ -= present_.size() - options_.keep.size();  // Omitted rows are not counted.
  incremental_ = std::make_unique<IncrementalHash>(
      std::move(options_),
      [this](Revision first, Revision last) { return store_.ReadRows(first, last); },
      *compaction_runs_);
}

StatusOr<bool> Store::HistoryHash::HashSlice() {
  int64_t bytes = 0;
  for (int64_t n = 0; n < kSliceRows && bytes < kSliceBytes && rows_->Valid(); ++n, rows_->Next()) {
    const RowKey& key = rows_->key();
    bytes += static_cast<int64_t>(rows_->value().size());
    if (key.revision.main <= compacted_ && !present_.Contains(key.revision)) continue;
    ++rows_found_;
    hasher_->Add(key, rows_->key_bytes(), rows_->value());
  }
  RETURN_IF_ERROR(rows_->status());
  return !rows_->Valid();
}

StatusOr<HashKvResult> Store::HashKv(Revision revision) const {
  const TimePoint began = SystemClock().Now();
  const ReadEpochs::Guard guard = epochs_.Enter();
  HashKvResult result;
  {
    ShardedReaderLock lock(&mutex_);
    result.current = current_revision();
    if (const std::optional<CompactionHash> stored = compaction_hashes_.Find(revision)) {
      result.hash = stored->hash;
      result.hashed = stored->revision;
      result.compacted = stored->compacted;
      return result;
    }
    result.compacted = compacted_;
  }
  result.hashed = revision.value() == 0 ? result.current : revision;
  // A negative revision precedes every row. etcd checks only positive revisions for compaction.
  if (revision.value() < 0) {
    result.hash = KeyHasher({.revision = revision, .compacted = result.compacted}).hash();
    return result;
  }
  if (result.hashed < result.compacted) result.error = Error::kCompacted;
  if (result.hashed > result.current) result.error = Error::kFutureRevision;
  if (result.error != Error::kNone) return result;
  HistoryHash history(*this, result.hashed, result.compacted, /*compaction_runs=*/nullptr);
  for (bool done = false; !done;) {
    ASSIGN_OR_RETURN(done, history.Step());
  }
  result.hash = history.hash();
  hash_rev_seconds.Observe(SystemClock().Now() - began);
  return result;
}

std::vector<CompactionHash> Store::compaction_hashes() const {
  ShardedReaderLock lock(&mutex_);
  return compaction_hashes_.all();
}

StatusOr<HashResult> Store::Hash() const {
  const auto ignored = [](Bucket bucket, std::string_view key) {
    return bucket == Bucket::kMeta &&
           (key == kTermKey || key == kConsistentIndexKey || key == kStorageVersionKey);
  };
  const TimePoint began = SystemClock().Now();
  const std::unique_ptr<LogicalRows> rows = NewLogicalRows(&Backend::NewFullIterator);
  uint32_t crc = 0;
  for (const Bucket bucket : kEtcdBuckets) {
    crc = Crc32c(crc, BucketName(bucket));
    for (; rows->Valid() && rows->bucket() == bucket; rows->Next()) {
      if (ignored(bucket, rows->key())) continue;
      crc = Crc32c(Crc32c(crc, rows->key()), rows->value());
    }
  }
  RETURN_IF_ERROR(rows->status());
  hash_seconds.Observe(SystemClock().Now() - began);
  return HashResult{.hash = crc, .current = rows->revision()};
}

std::unique_ptr<Iterator> Store::NewTwoPassIterator() const {
  return NewLogicalRows(&Backend::NewTwoPassIterator);
}

std::unique_ptr<LogicalRows> Store::NewLogicalRows(NewRows new_rows) const {
  for (;;) {
    std::shared_ptr<const RevisionSet> dead;
    {
      ShardedReaderLock lock(&mutex_);
      dead = dead_;
    }
    std::unique_ptr<Iterator> rows = (*backend_.*new_rows)();
    ShardedReaderLock lock(&mutex_);
    // If a compaction finished in between, the set and the rows may not match, so retry.
    if (dead == dead_) {
      return std::make_unique<LogicalRows>(
          std::move(rows), std::move(dead),
          finished_ == compacted_ ? std::optional(finished_) : std::nullopt);
    }
  }
}

}  // namespace kvorum::mvcc
