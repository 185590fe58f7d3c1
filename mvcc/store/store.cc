#include "mvcc/store/store.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/failpoint/failpoint.h"
#include "mvcc/store/metrics.h"

namespace kvorum::mvcc {
namespace {

// Only the write phase of a bbolt commit has an equivalent here.
metrics::Histogram& commit_write_seconds = metrics::Default().AddHistogram(
    "etcd_debugging_disk_backend_commit_write_duration_seconds",
    "The latency distributions of commit.write called by bboltdb backend.",
    metrics::ExponentialBounds(.001, 2, 14));

// Once the deletions of a commit would need this much memory as pending rows and events, they get
// neither. This is about 9,000 keys of 100 bytes.
constexpr int64_t kLargeDeletionBytes = 3 << 20;
constexpr int64_t kTombstoneOverheadBytes = 256;

// Returns the change in the key's live bytes that its newest entry has caused.
int64_t LastGrowth(const KeyIndex& key) {
  const auto live_bytes = [&key](size_t i) {
    return key.entries()[i].tombstone ? 0 : key.RowBytes(key.entries()[i]);
  };
  return live_bytes(key.size() - 1) - (key.size() > 1 ? live_bytes(key.size() - 2) : 0);
}

void AddTombstones(const PendingRow& run, Batch& batch) {
  for (RowRevision at = run.revision; at.sub < run.revision.sub + run.count; ++at.sub) {
    batch.Put(Bucket::kKey, EncodeRowKey(at, /*tombstone=*/true),
              EncodeTombstone(run.run->keys[at.sub]));
  }
}

}  // namespace

Store::Store(std::unique_ptr<Backend> backend, const StoreOptions& options)
    : options_(options),
      backend_(std::move(backend)),
      live_bytes_(options.counted_prefixes),
      cache_(options.value_cache_bytes),
      dead_(std::make_shared<RevisionSet>()) {}

Store::~Store() = default;

Revision Store::compacted_revision() const {
  ShardedReaderLock lock(&mutex_);
  return compacted_;
}

int64_t Store::key_count() const {
  ShardedReaderLock lock(&mutex_);
  return index_.live_keys();
}

int64_t Store::index_bytes() const {
  ShardedReaderLock lock(&mutex_);
  return index_.memory_bytes();
}

// A large transaction enters the index in slices. Readers run in between and ignore its entries,
// which are above the current revision until the last slice.
void Store::Publish(WriteTxn& txn) {
  CHECK_EQ(txn.base_revision(), current_revision());
  const std::shared_ptr<const ChangedKeys> run = KeysIfLarge(txn);
  EventBatch events{.revision = txn.revision(), .spilled = run != nullptr};
  const bool with_events = options_.events != nullptr && !events.spilled;
  if (with_events) events.events.reserve(txn.changes_.size());
  for (Changes left = txn.changes_; !left.empty();) {
    const Changes slice = left.first(std::min(left.size(), kPublishSliceChanges));
    left = left.subspan(slice.size());
    // The mutex is not fair: this work between two holds gives waiting readers time to acquire it.
    AddToBatch(txn, slice, /*keep_tombstones=*/run == nullptr);
    ShardedWriterLock lock(&mutex_);
    FAILPOINT(beforeWritebackBuf);
    ApplyToIndex(txn, slice, run, with_events ? &events : nullptr);
    index_ahead_ = !left.empty();
    if (!index_ahead_) current_revision_.store(txn.revision().value(), std::memory_order_release);
    FAILPOINT(afterWritebackBuf);
  }
  NotifyLeases(txn);
  // After the change is visible: a watch that starts at current_revision() + 1 misses nothing.
  if (options_.events != nullptr) options_.events->Publish(std::move(events));
}

// Returns null unless `txn` is or continues a large deletion.
std::shared_ptr<const ChangedKeys> Store::KeysIfLarge(const WriteTxn& txn) {
  const int64_t before = deleted_bytes_;
  for (const WriteTxn::Change& change : txn.changes_) {
    if (change.tombstone) deleted_bytes_ += std::ssize(change.key) + kTombstoneOverheadBytes;
  }
  if (deleted_bytes_ == before || deleted_bytes_ < kLargeDeletionBytes) return nullptr;
  auto run = std::make_shared<ChangedKeys>();
  run->guard = epochs_.Enter();
  run->keys.reserve(txn.changes_.size());
  for (const WriteTxn::Change& change : txn.changes_) run->keys.push_back(change.key);
  return run;
}

void Store::AddToBatch(const WriteTxn& txn, Changes changes, bool keep_tombstones) {
  for (WriteTxn::Change& change : changes) {
    const std::string key = EncodeRowKey(txn.RevisionOf(change), change.tombstone);
    std::string tombstone = change.tombstone ? EncodeTombstone(change.key) : std::string();
    const std::string_view row = change.tombstone ? tombstone : change.row.view();
    if (!change.tombstone || keep_tombstones) backend_->batch().Put(Bucket::kKey, key, row);
    size_in_use_.fetch_add(LogicalRowBytes(key.size(), row.size()), std::memory_order_relaxed);
    if (change.tombstone && keep_tombstones) change.row = SharedBytes(std::move(tombstone));
  }
}

void Store::ApplyToIndex(const WriteTxn& txn, Changes changes,
                         const std::shared_ptr<const ChangedKeys>& run, EventBatch* batch) {
  for (const WriteTxn::Change& change : changes) {
    const RowRevision revision = txn.RevisionOf(change);
    const KeyIndex* const replaced = change.existed ? index_.Find(change.key) : nullptr;
    if (replaced != nullptr) digester_.RemoveLive(*replaced);
    digester_.AddHistory(revision, change.hash);
    if (batch != nullptr) {
      Event event{.type = change.tombstone ? EventType::kDelete : EventType::kPut,
                  .revision = revision,
                  .row = change.row};
      if (replaced != nullptr) {
        event.previous = replaced->modified();
        event.previous_row = ValueCache::Get(*replaced);
      }
      batch->events.push_back(std::move(event));
    }
    if (change.tombstone) {
      KeyIndex& key = index_.Tombstone(change.key, revision);
      cache_.Remove(key);
      if (!live_bytes_.empty()) live_bytes_.Add(change.key, LastGrowth(key));
    } else {
      const KeyMeta meta = txn.MetaOf(change);
      KeyIndex& key = index_.Put(change.key, {.revision = revision,
                                              .created = meta.created,
                                              .version = meta.version,
                                              .lease = meta.lease,
                                              .row_bytes = static_cast<uint32_t>(change.row.size()),
                                              .row_hash = change.hash});
      digester_.AddLive(key);
      cache_.PutWritten(key, change.row);
      if (!live_bytes_.empty()) live_bytes_.Add(change.key, LastGrowth(key));
    }
    pending_.Append({revision, change.tombstone, change.row, change.tombstone ? run : nullptr});
  }
}

void Store::NotifyLeases(const WriteTxn& txn) {
  if (options_.leases == nullptr) return;
  for (const WriteTxn::Change& change : txn.changes_) {
    const LeaseId before = change.previous_lease;
    const LeaseId after = change.tombstone ? LeaseId(0) : txn.MetaOf(change).lease;
    if (before == after) continue;
    if (before != LeaseId(0)) options_.leases->Detach(before, change.key);
    if (after != LeaseId(0)) options_.leases->Attach(after, change.key);
  }
}

Counters Store::MakeCounters() {
  size_in_use_.fetch_add(backend_->TakeSizeDelta(), std::memory_order_relaxed);
  const int64_t high_water = defragmented_.exchange(false) ? 0 : size_bytes();
  size_.store(std::max(high_water, size_in_use_bytes()), std::memory_order_relaxed);
  ShardedReaderLock lock(&mutex_);
  return Counters{.current_revision = current_revision(),
                  .key_rows = index_.revisions(),
                  .size_in_use_bytes = size_in_use_bytes(),
                  .size_bytes = size_bytes()};
}

// Adds the finished compaction and the changes of the dead set to the batch.
void Store::NoteFinishedCompaction() {
  std::optional<Revision> finished;
  std::shared_ptr<const RevisionSet> dead;
  std::set<int64_t> stale;
  std::set<int64_t> unsaved;
  {
    ShardedWriterLock lock(&mutex_);
    dead = dead_;
    stale.swap(stale_dead_);
    if (finish_wanted_) {
      finished = std::exchange(finish_wanted_, std::nullopt);
      finished_ = *finished;
      unsaved.swap(unsaved_dead_);
    }
  }
  if (!stale.empty() || !unsaved.empty()) PutDead(*dead, stale, unsaved);
  if (finished) {
    backend_->batch().Put(Bucket::kMeta, kFinishedCompactKey, EncodeRowKey({.main = *finished}));
  }
}

void Store::PutDead(const RevisionSet& dead, const std::set<int64_t>& stale,
                    const std::set<int64_t>& unsaved) {
  const auto row_key = [](int64_t chunk) {
    std::string key(kDeadKeyPrefix);
    AppendBigEndian64(&key, static_cast<uint64_t>(chunk));
    return key;
  };
  Batch& batch = backend_->batch();
  for (const int64_t chunk : stale) batch.Delete(Bucket::kLocal, row_key(chunk));
  for (const int64_t chunk : unsaved) {
    batch.Put(Bucket::kLocal, row_key(chunk), dead.EncodeChunk(chunk));
  }
  std::string generation;
  AppendBigEndian64(&generation, static_cast<uint64_t>(dead.generation()));
  batch.Put(Bucket::kLocal, kDeadGenerationKey, generation);
}

Status Store::Commit(const CommitPosition& position) {
  NoteFinishedCompaction();
  // A large deletion enters the batch only now that its changes and its lease have been freed. A
  // retry finds it there.
  if (std::exchange(deleted_bytes_, 0) >= kLargeDeletionBytes) {
    std::vector<PendingRow> runs;
    {
      ShardedReaderLock lock(&mutex_);
      std::ranges::copy_if(pending_.From({}), std::back_inserter(runs),
                           [](const PendingRow& row) { return row.run != nullptr; });
    }
    for (const PendingRow& run : runs) AddTombstones(run, backend_->batch());
  }
  const TimePoint begin = std::chrono::steady_clock::now();
  FAILPOINT(beforeCommit);
  RETURN_IF_ERROR(backend_->Commit(position, MakeCounters()));
  const Duration took = std::chrono::steady_clock::now() - begin;
  FAILPOINT(afterCommit);
  commit_seconds.Observe(took);
  commit_write_seconds.Observe(took);
  std::vector<PendingRow> written;  // Freeing the rows is slow, so it happens outside the lock.
  {
    ShardedWriterLock lock(&mutex_);
    written = pending_.TakeAll();
  }
  if (options_.events != nullptr) options_.events->Flush();
  return absl::OkStatus();
}

Error Store::Compact(Revision revision) {
  ScheduledCompaction job{.revision = revision, .previous = compacted_revision()};
  if (revision <= job.previous) return Error::kCompacted;
  if (revision > current_revision()) return Error::kFutureRevision;
  backend_->batch().Put(Bucket::kMeta, kScheduledCompactKey, EncodeRowKey({.main = revision}));
  FAILPOINT(compactBeforeCommitScheduledCompact);
  {
    ShardedWriterLock lock(&mutex_);
    job.hash_wanted = finished_ == compacted_;
    compacted_ = revision;
    digester_.Compact(revision);
  }
  // Reads in the new epoch see the compaction. Older reads may still need what it removes.
  job.epoch = epochs_.Advance();
  {
    ShardedWriterLock lock(&mutex_);
    scheduled_.push_back(job);
  }
  if (options_.events != nullptr) {
    options_.events->Publish({.revision = current_revision(), .compacted = revision});
  }
  return Error::kNone;
}

}  // namespace kvorum::mvcc
