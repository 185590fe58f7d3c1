#include "mvcc/store/compaction.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/failpoint/failpoint.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "mvcc/store/incremental_hash.h"

namespace kvorum::mvcc {

namespace {

// An SST file is rewritten when at least this fraction of its bytes is dead.
constexpr double kPurgeDeadShare = 0.3;

// When the dead set exceeds its limit, all files with dead rows are rewritten so that the set can
// be reset. That may rewrite all live data, so the limit is proportional to the size in use.
constexpr int64_t kLiveBytesPerDeadSetByte = 64;
constexpr int64_t kDeadSetBytesMin = 256 << 10;  // This holds about 2 million revisions.

metrics::Histogram& index_pause = metrics::Default().AddHistogram(
    "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
    "Bucketed histogram of index compaction pause duration.",
    metrics::ExponentialBounds(0.5, 2, 14));
// Rewriting SST files blocks no other thread, so this measures the brief swap of the dead set.
metrics::Histogram& db_pause = metrics::Default().AddHistogram(
    "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
    "Bucketed histogram of db compaction pause duration.", metrics::ExponentialBounds(1, 2, 13));
metrics::Histogram& db_total = metrics::Default().AddHistogram(
    "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
    "Bucketed histogram of db compaction total duration.", metrics::ExponentialBounds(100, 2, 14));
metrics::Gauge& db_last =
    metrics::Default().AddGauge("etcd_debugging_mvcc_db_compaction_last",
                                "The unix time of the last db compaction. Resets to 0 on start.");
metrics::Counter& keys_dropped = metrics::Default().AddCounter(
    "etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.");

void ObserveMilliseconds(metrics::Histogram& histogram, Duration took) {
  histogram.Observe(std::chrono::duration<double, std::milli>(took).count());
}

// Returns true if `row`, the scheduled or the finished compaction, is at `revision` or later.
bool RecordsCompaction(const std::optional<std::string>& row, Revision revision) {
  const std::optional<RowKey> recorded = row ? ParseRowKey(*row) : std::nullopt;
  return recorded && recorded->revision.main >= revision;
}

}  // namespace

Compactor::Compactor(Store& store, const Clock& clock, size_t batch_limit, int64_t reread_bytes)
    : store_(store),
      clock_(clock),
      slice_keys_(batch_limit == 0 ? kSliceKeys : std::min(kSliceKeys, batch_limit)),
      slice_revisions_(batch_limit == 0 ? kSliceRevisions : std::min(kSliceRevisions, batch_limit)),
      done_(kNeverCompacted.value()),
      hashed_runs_(std::make_unique<HashedRuns>()) {
  hashed_runs_->reread_bytes = reread_bytes;
  ShardedReaderLock lock(&store_.mutex_);
  // A compaction that finished before the restart may still need its purge. If another one is
  // scheduled, parts of the dead set are not persisted yet, so the purge waits for that one.
  if (store_.finished_ == kNeverCompacted || !store_.scheduled_.empty()) return;
  job_.revision = store_.finished_;
  phase_ = Phase::kDurable;
}

Compactor::~Compactor() = default;

StatusOr<Compactor::Progress> Compactor::Step(const FinishCheck& may_finish) {
  ended_batch_ = false;
  StatusOr<Progress> progress = StepPhase(may_finish);
  waits_for_space_ = absl::IsResourceExhausted(progress.status());
  return progress;
}

StatusOr<Compactor::Progress> Compactor::StepPhase(const FinishCheck& may_finish) {
  switch (phase_) {
    case Phase::kIdle:
      return Begin();
    case Phase::kReaders:
      waits_for_readers_ = !store_.epochs_.QuietBefore(job_.epoch);
      if (waits_for_readers_) return Progress::kWaitReaders;
      began_ = clock_.Now();
      phase_ = job_.hash_wanted ? Phase::kHash : Phase::kIndex;
      return Progress::kMore;
    case Phase::kHash:
      return HashSlice();
    case Phase::kIndex:
      return IndexSlice();
    case Phase::kMerge: {
      // An export combines the dead set with the committed rows. Until the compaction is committed,
      // these may lack the write that supersedes a dropped revision.
      ASSIGN_OR_RETURN(const auto row, store_.backend_->Get(Bucket::kMeta, kScheduledCompactKey));
      // An imported file may record a compaction only as finished.
      const bool repeated = job_.revision == job_.previous;
      if (!repeated && !RecordsCompaction(row, job_.revision)) return Progress::kWaitCommit;
      if (may_finish && !may_finish(job_.revision)) return Progress::kWaitReaders;
      FinishIndex();
      return Progress::kMore;
    }
    case Phase::kFinish: {
      ShardedReaderLock lock(&store_.mutex_);
      if (store_.finished_ < job_.revision) return Progress::kWaitCommit;
      phase_ = Phase::kDurable;
      return Progress::kMore;
    }
    case Phase::kDurable:
      return AwaitDurable();
    case Phase::kPurge:
      return PurgeOne();
  }
  return Progress::kIdle;
}

StatusOr<Compactor::Progress> Compactor::Begin() {
  ShardedWriterLock lock(&store_.mutex_);
  if (store_.scheduled_.empty()) return Progress::kIdle;
  job_ = store_.scheduled_.front();
  store_.scheduled_.pop_front();
  hash_.reset();
  resume_.clear();
  resume_entry_ = 0;
  dropped_ = RevisionSet();
  dropped_bytes_ = 0;
  phase_ = Phase::kReaders;
  return Progress::kMore;
}

// The hash that members compare covers the history before the compaction, so it must be computed
// before the index drops anything.
StatusOr<Compactor::Progress> Compactor::HashSlice() {
  if (hash_ == nullptr) {
    hash_ = std::make_unique<Store::HistoryHash>(store_, job_.revision, job_.previous,
                                                 hashed_runs_.get());
  }
  ASSIGN_OR_RETURN(const bool done, hash_->Step());
  if (!done) return Progress::kMore;
  LOG_INFO("storing new hash", {"hash", hash_->hash()}, {"revision", job_.revision.value()},
           {"compact-revision", job_.previous.value()});
  {
    ShardedWriterLock lock(&store_.mutex_);
    store_.compaction_hashes_.Add({hash_->hash(), job_.revision, job_.previous, hash_->has_keys()});
  }
  phase_ = Phase::kIndex;
  return Progress::kMore;
}

Compactor::Progress Compactor::IndexSlice() {
  DropSlice(PlanSlice());
  ended_batch_ = phase_ == Phase::kIndex;
  return Progress::kMore;
}

// The plan stays valid until DropSlice, because only this thread drops entries or erases keys.
std::vector<std::pair<KeyIndex*, size_t>> Compactor::PlanSlice() {
  std::vector<std::pair<KeyIndex*, size_t>> losing;
  ShardedReaderLock lock(&store_.mutex_);
  FAILPOINT(compactAfterAcquiredBatchTxLock);  // Blocks writers.
  TreeIndex::Cursor it = store_.index_.Seek(resume_);
  size_t revisions = 0;
  for (size_t n = 0; n < slice_keys_ && it.valid() && revisions < slice_revisions_; ++n) {
    KeyIndex& key = *it;
    const size_t drop = key.CountDropped(job_.revision);
    const size_t end = std::min(drop, resume_entry_ + (slice_revisions_ - revisions));
    revisions += end - resume_entry_;
    for (; resume_entry_ < end; ++resume_entry_) {
      const KeyIndex::Entry& entry = key.entries()[resume_entry_];
      dropped_.Insert(entry.revision());
      dropped_bytes_ += key.RowBytes(entry);
    }
    if (end < drop) break;  // The next slice continues with this key.
    if (drop > 0) losing.emplace_back(&key, drop);
    resume_entry_ = 0;
    it.Next();
  }
  if (it.valid()) {
    resume_ = it->key();
  } else {
    phase_ = Phase::kMerge;
  }
  return losing;
}

void Compactor::DropSlice(const std::vector<std::pair<KeyIndex*, size_t>>& keys) {
  std::vector<KeyIndex::Entries> unneeded;  // Freed after the lock is released.
  unneeded.reserve(keys.size());
  const TimePoint began = clock_.Now();
  {
    ShardedWriterLock lock(&store_.mutex_);
    for (const auto& [key, drop] : keys) {
      unneeded.push_back(store_.index_.DropOldest(*key, drop));
      if (key->empty()) store_.index_.Erase(std::string(key->key()));
    }
  }
  ObserveMilliseconds(index_pause, clock_.Now() - began);
}

// Completes the compaction logically. From here on, no reader sees the dropped revisions.
void Compactor::FinishIndex() {
  std::shared_ptr<const RevisionSet> before;
  {
    ShardedReaderLock lock(&store_.mutex_);
    before = store_.dead_;
  }
  // Copies megabytes, so this runs outside the lock. Only this thread changes the set.
  auto dead = std::make_shared<RevisionSet>(*before);
  dead->Merge(dropped_);
  std::set<int64_t> changed = dropped_.ChunkNumbers();

  FAILPOINT(compactBeforeSetFinishedCompact);
  const TimePoint began = clock_.Now();
  {
    ShardedWriterLock lock(&store_.mutex_);
    store_.dead_ = std::move(dead);
    store_.unsaved_dead_.merge(changed);
    store_.size_in_use_.fetch_sub(dropped_bytes_, std::memory_order_relaxed);
    store_.finish_wanted_ = job_.revision;
  }
  ObserveMilliseconds(db_pause, clock_.Now() - began);
  FAILPOINT(compactAfterSetFinishedCompact);
  keys_dropped.Add(static_cast<uint64_t>(dropped_.size()));
  LogFinished();
  if (!job_.hash_wanted) {
    LOG_INFO("previous compaction was interrupted, skip storing compaction hash value");
  }
  hash_.reset();
  dropped_ = RevisionSet();
  phase_ = Phase::kFinish;
}

void Compactor::LogFinished() const {
  const int64_t size = store_.size_bytes();
  const int64_t in_use = store_.size_in_use_bytes();
  LOG_INFO("finished scheduled compaction", {"compact-revision", job_.revision.value()},
           {"took", clock_.Now() - *began_}, {"number-of-keys-compacted", dropped_.size()},
           {"hash", hash_ != nullptr ? hash_->hash() : 0}, {"current-db-size-bytes", size},
           {"current-db-size", HumanBytes(size)}, {"current-db-size-in-use-bytes", in_use},
           {"current-db-size-in-use", HumanBytes(in_use)});
}

StatusOr<Compactor::Progress> Compactor::AwaitDurable() {
  Backend& backend = *store_.backend_;
  ASSIGN_OR_RETURN(const auto flushed, backend.GetFlushed(Bucket::kMeta, kFinishedCompactKey));
  if (!RecordsCompaction(flushed, job_.revision)) {
    // The apply thread sets `finished_` before it writes the commit. A flush requested in between
    // would miss that commit, and there may never be another write to trigger a second flush.
    ASSIGN_OR_RETURN(const auto written, backend.Get(Bucket::kMeta, kFinishedCompactKey));
    if (!RecordsCompaction(written, job_.revision)) return Progress::kWaitCommit;
    if (clock_.Now() >= request_flush_at_) {
      RETURN_IF_ERROR(backend.RequestFlush());
      request_flush_at_ = clock_.Now() + kFlushInterval;
    }
    return Progress::kWaitDurable;
  }
  request_flush_at_ = TimePoint();
  ShardedReaderLock lock(&store_.mutex_);
  purgeable_ = store_.dead_;
  store_.backend_->SetPurgeable(purgeable_);
  phase_ = Phase::kPurge;
  return Progress::kMore;
}

StatusOr<Compactor::Progress> Compactor::PurgeOne() {
  const bool set_too_large =
      purgeable_->memory_bytes() > std::clamp(store_.size_in_use_bytes() / kLiveBytesPerDeadSetByte,
                                              kDeadSetBytesMin, kDeadSetBytesMax);
  FAILPOINT(compactBeforeCommitBatch);
  const StatusOr<PurgeResult> result =
      store_.backend_->PurgeOneFile(set_too_large ? 0 : kPurgeDeadShare);
  FAILPOINT(compactAfterCommitBatch);
  if (absl::IsResourceExhausted(result.status())) {
    ShardedReaderLock lock(&store_.mutex_);
    if (store_.scheduled_.empty()) return result.status();
    // The next compaction's purge includes this one's, and its additional dead rows may reduce the
    // space that a rewrite needs.
    phase_ = Phase::kIdle;
    return Progress::kMore;
  }
  RETURN_IF_ERROR(result.status());
  if (*result == PurgeResult::kRewrote) {
    ended_batch_ = true;
    return Progress::kMore;
  }
  if (*result == PurgeResult::kBusy) return Progress::kWaitFiles;
  if (set_too_large) ForgetPurged();
  if (began_) {
    ObserveMilliseconds(db_total, clock_.Now() - *began_);
    db_last.Set(
        std::chrono::duration_cast<std::chrono::seconds>(clock_.WallNow().time_since_epoch())
            .count());
  }
  done_.store(job_.revision.value(), std::memory_order_release);
  phase_ = Phase::kIdle;
  return Progress::kMore;
}

// Resets the dead set. REQUIRES: no SST file contains a purgeable row.
void Compactor::ForgetPurged() {
  ShardedWriterLock lock(&store_.mutex_);
  // Keep the set if the index has since dropped more revisions, which are not purgeable yet.
  if (purgeable_ == nullptr || purgeable_->empty() || purgeable_ != store_.dead_) return;
  store_.stale_dead_.merge(purgeable_->ChunkNumbers());
  purgeable_ = std::make_shared<const RevisionSet>(purgeable_->generation() + 1);
  store_.dead_ = purgeable_;
  store_.backend_->SetPurgeable(purgeable_);
}

bool Compactor::Unfinished() const {
  if (phase_ != Phase::kIdle) return phase_ != Phase::kPurge;
  ShardedReaderLock lock(&store_.mutex_);
  return !store_.scheduled_.empty();
}

StatusOr<Compactor::Progress> Compactor::DefragmentStep() {
  ASSIGN_OR_RETURN(const PurgeResult result, store_.backend_->PurgeOneFile(0));
  if (result == PurgeResult::kRewrote) return Progress::kMore;
  if (result == PurgeResult::kBusy) return Progress::kWaitFiles;
  ForgetPurged();
  store_.size_.store(store_.size_in_use_bytes(), std::memory_order_relaxed);
  // The apply thread may be storing the old high-water mark concurrently.
  store_.defragmented_.store(true);
  return Progress::kIdle;
}

}  // namespace kvorum::mvcc
