#pragma once
// Store is the multi-version key space. See mvcc.h for the contract and store_txn.h for writes.

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "base/threads/sharded_mutex.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "mvcc/index/tree_index.h"
#include "mvcc/index/value_cache.h"
#include "mvcc/mvcc.h"
#include "mvcc/revision_set.h"
#include "mvcc/store/hash.h"
#include "mvcc/store/key_digest.h"
#include "mvcc/store/pending_rows.h"
#include "mvcc/store/read_epochs.h"
#include "mvcc/store/row_reader.h"
#include "mvcc/store/store_txn.h"
#include "mvcc/usage/prefix_counters.h"

namespace kvorum::mvcc {

class LogicalRows;

struct StoreOptions {
  int64_t value_cache_bytes = 32 << 20;
  // Both may be null; they must outlive the store.
  LeaseAttacher* leases = nullptr;
  EventSink* events = nullptr;
  // The prefixes of Store::live_bytes, in strictly ascending order.
  std::vector<std::string> counted_prefixes = {};
  // The size of the rows that Open sorts at a time. Their buffer can briefly take twice as much.
  size_t load_batch_bytes = 32 << 20;
};

struct LiveKey {
  KeyMeta meta;
  int64_t bytes = 0;  // The logical size of the key's latest row.
};

struct HashKvResult {
  Error error = Error::kNone;
  uint32_t hash = 0;
  Revision hashed;     // The revision that was hashed.
  Revision compacted;  // The compacted revision at that time, or -1.
  Revision current;
};

struct HashResult {
  uint32_t hash = 0;
  Revision current;  // The revision of the hashed state.
};

// Returns false for a key whose deletion the caller does not need.
using KeyFilter = std::function<bool(std::string_view key)>;

struct ReadEventsResult {
  Error error = Error::kNone;  // kCompacted if `first` is below the compacted revision.
  // Complete revisions, in ascending order.
  std::vector<EventBatch> batches;
  // The revision to continue from, or last + 1 if everything was read.
  Revision next;
};

class Store {
 public:
  // Rebuilds the index from the rows (about 1 us per row) and reports leased keys to the lease
  // attacher. Returns DataLoss if the row count differs from the one stored by the last commit.
  static StatusOr<std::unique_ptr<Store>> Open(std::unique_ptr<Backend> backend,
                                               const StoreOptions& options);
  // Makes all checks of Open without building the index, and returns what opened_at() would. If
  // a compaction was in progress, it indexes a sixteenth of the keys at a time.
  static StatusOr<CommitPosition> Verify(Backend& backend);
  // Reads the rows, and returns a generous estimate of the memory for their index and leases.
  static StatusOr<int64_t> EstimateMemory(Backend& backend);
  ~Store();

  // --- Apply thread ---

  WriteTxn Begin() { return WriteTxn(*this); }
  // Atomically writes all changes since the last Commit. See mvcc.h for errors.
  Status Commit(const CommitPosition& position);
  // Rejects reads below `revision` from now on. The Compactor removes the data later.
  Error Compact(Revision revision);
  // Returns the backend, for writes to other buckets and for flushes.
  Backend& backend() { return *backend_; }
  // Returns the digest of the key space, in constant time.
  KeyDigest Digest() const;

  // --- Maintenance thread ---

  // Reads a few of the rows that Open has skipped, and adds them to the digest. Call it until
  // digest_complete(). It may be retried after an error other than DataLoss.
  Status HashUnreadRows();

  // --- Any thread ---

  StatusOr<RangeResult> Range(const KeyRange& range, const RangeOptions& options = {}) const;
  // Like Range, but returns nullopt if the read needs the backend or more than about `max_rows`
  // rows. It blocks only on the store's lock. A get of a small row writes no shared cache line.
  std::optional<RangeResult> TryRangeInMemory(const KeyRange& range, const RangeOptions& options,
                                              int64_t max_rows = 64) const;
  // Returns the size of Range's result from the index alone, or nullopt if that takes more than
  // `max_keys` keys. If `max_keys` is at most 1,000, a result also means that Range visits no more
  // keys. The size is an estimate if the store changes meanwhile, and for keys_only, and an upper
  // bound if options.ranks(). It is zero if Range would fail.
  std::optional<RangeSize> MeasureRange(const KeyRange& range, const RangeOptions& options,
                                        int64_t max_keys) const;
  // Returns the latest revision of `key` in the index, or nullopt if the key does not exist. Like
  // live_bytes, it may reflect a part of a large transaction that is not visible yet.
  std::optional<LiveKey> FindLive(std::string_view key) const;
  // Returns the logical size of the live keys under each of StoreOptions::counted_prefixes.
  const PrefixCounters& live_bytes() const { return live_bytes_; }
  // Returns the same for any prefix. It takes the store's lock, and O(log n).
  int64_t LiveBytesUnder(std::string_view prefix) const;
  // Returns the key with which the live keys from `first` on reach a logical size of `bytes`, or
  // nullopt if they do not. It takes O(log n). REQUIRES: bytes > 0.
  std::optional<std::string> FindKeyReaching(std::string_view first, int64_t bytes) const;
  // Prevents later compactions from removing anything while the guard exists. This is for reads
  // that span several calls; a single call protects itself. Release the guard promptly.
  ReadEpochs::Guard HoldRemovals() const { return epochs_.Enter(); }
  // Returns the row at exactly `revision`, or nullopt if it was compacted or is a deletion.
  StatusOr<std::optional<Row>> ReadRow(const RowRevision& revision) const;

  // Returns the events of revisions [first, last], for watchers that are catching up. It reads at
  // least one revision and stops after about `max_bytes` of rows. `first` must be >= 1, and `last`
  // is capped at the current revision. `as_of` replaces the compacted revision with an earlier one;
  // the caller must then hold back the purge of later compactions. It may omit the deletions that
  // `wanted` rejects, and does so in a large revision.
  StatusOr<ReadEventsResult> ReadEvents(Revision first, Revision last, int64_t max_bytes,
                                        std::optional<Revision> as_of = std::nullopt,
                                        const KeyFilter& wanted = nullptr) const;
  // Like ReadEvents, but may omit the events outside `ranges`, and may stop earlier. It finds the
  // rows in the index, unless a scan is cheaper. If the first revision is large, it returns nothing
  // and `next` is `first`. ReadRevisionIn then reads it.
  StatusOr<ReadEventsResult> ReadEventsIn(std::span<const KeyRange> ranges, Revision first,
                                          Revision last, int64_t max_bytes) const;
  // Returns the events of `ranges` in one revision of any size, in a time that follows their number
  // rather than that size. It may include other events. `wanted` can bound the memory, as above.
  StatusOr<ReadEventsResult> ReadRevisionIn(std::span<const KeyRange> ranges, Revision revision,
                                            const KeyFilter& wanted) const;

  // Returns the CRC-32C of the history up to `revision` (0 for current). All members agree on it.
  StatusOr<HashKvResult> HashKv(Revision revision) const;
  // Returns the hashes of the last ten compactions in order. HashKv serves these from memory.
  std::vector<CompactionHash> compaction_hashes() const;
  // Returns the CRC-32C of the committed rows of all buckets.
  StatusOr<HashResult> Hash() const;
  // Returns an iterator over the contents of a snapshot: all committed rows of etcd's buckets, in
  // bucket order, without logically dead rows. They include the index, term and ConfState. At the
  // end, status() is DataLoss if rows were missing. In the first pass, values in bucket `key` have
  // the right length but arbitrary content, which avoids reading them twice. Seek("") starts the
  // second pass over the same rows.
  std::unique_ptr<Iterator> NewTwoPassIterator() const;

  Revision current_revision() const {
    return Revision(current_revision_.load(std::memory_order_acquire));
  }
  // Returns kNeverCompacted before the first compaction.
  Revision compacted_revision() const;
  // The logical bytes in use, and their high-water mark since the last defragmentation. Never 0.
  int64_t size_in_use_bytes() const { return size_in_use_.load(std::memory_order_relaxed); }
  int64_t size_bytes() const { return size_.load(std::memory_order_relaxed); }
  // Returns the position of the last commit before Open, where replay begins; 0 for a new store.
  CommitPosition opened_at() const { return opened_at_; }
  // Returns the number of reads in progress, except those of TryRangeInMemory.
  int64_t open_reads() const { return epochs_.open(); }
  // Evicts cached rows that have not been read since the last call. Call it periodically.
  void ForgetUnread();
  // Lets the value cache hold `bytes`, if that exceeds StoreOptions::value_cache_bytes, by
  // borrowing the difference. It evicts nothing.
  void SetCacheCapacity(int64_t bytes);
  // Evicts about a thousand cached rows, even if they are in use. Returns true if more remain.
  bool DropCachedRows();
  // Return the size of the value cache, and the part of it that is borrowed.
  int64_t cache_bytes() const;
  int64_t cache_borrowed_bytes() const {
    return std::max<int64_t>(cache_bytes() - options_.value_cache_bytes, 0);
  }
  // Returns true if no part of Digest() is unknown.
  bool digest_complete() const;
  // Returns the number of live keys at the current revision.
  int64_t key_count() const;
  // Returns the memory used by the index. The store's other memory use is bounded.
  int64_t index_bytes() const;

 private:
  friend class WriteTxn;
  friend class Compactor;
  friend class UsageScan;
  struct MissingRow;
  struct Scan;
  struct Loader;
  class HistoryHash;

  // Maximum number of index keys visited per lock acquisition: about 100 us of work.
  static constexpr int64_t kSliceKeys = 1000;
  // Maximum number of changes that enter the index under one exclusive hold of the lock.
  static constexpr size_t kPublishSliceChanges = 256;

  // A compaction whose removal has not begun.
  struct ScheduledCompaction {
    Revision revision;
    Revision previous;         // The revision of the previous compaction.
    bool hash_wanted = false;  // True if the previous one had finished when this one was applied.
    int64_t epoch = 0;         // Reads of earlier epochs must end first.
  };

  // The rows with first <= revision < end.
  struct RowSpan {
    RowRevision first;
    RowRevision end;
  };

  Store(std::unique_ptr<Backend> backend, const StoreOptions& options);

  // store_read.cc
  void StartScan(Scan* scan) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void ScanSlice(Scan* scan, int64_t max_keys) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void CountSlice(Scan* scan, std::string_view from, int64_t max_keys) const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void Visit(const KeyIndex& key, Scan* scan) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void Rank(const KeyIndex& key, Scan* scan) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void VisitCandidates(Scan* scan) const;
  const SharedBytes* RowInMemory(const KeyIndex& key, const RowRevision& revision) const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);

  // store_fetch.cc
  Status FetchMissing(Scan* scan) const;
  Status FetchSome(std::span<const MissingRow> missing, std::vector<Row>* rows) const;
  void TryFetch(std::span<const MissingRow> missing, std::vector<Row>* rows) const;
  Status FetchRuns(std::span<const MissingRow> missing, std::vector<Row>* rows) const;
  StatusOr<SharedBytes> FetchFrom(Iterator& it, const RowRevision& revision, bool step) const;
  void FillCache(const Scan& scan, std::vector<MissingRow> fetched) const;
  StatusOr<SharedBytes> FetchRow(const RowRevision& revision) const;

  // store_events.cc: returns all rows with first <= main <= last, including dead rows. The caller
  // must hold a read epoch.
  std::unique_ptr<RowReader> ReadRows(Revision first, Revision last) const;
  bool HasRowFrom(const RowRevision& from) const;
  StatusOr<ReadEventsResult> ScanEvents(Revision first, Revision last, int64_t max_bytes,
                                        std::optional<Revision> as_of, const KeyFilter& wanted,
                                        int64_t max_deleted_bytes) const;
  struct KeyChange {
    std::string_view key;
    KeyIndex::Entry entry;
  };
  bool VisitChanges(std::span<const KeyRange> disjoint, Revision first, Revision* last,
                    int64_t* steps, absl::FunctionRef<void(const KeyChange&)> visit) const;
  std::optional<std::vector<KeyChange>> FindChanges(std::span<const KeyRange> disjoint,
                                                    Revision first, Revision* last) const;
  StatusOr<Event> EventOf(const KeyChange& change) const;

  // store_hash.cc
  using NewRows = std::unique_ptr<Iterator> (Backend::*)();
  std::unique_ptr<LogicalRows> NewLogicalRows(NewRows new_rows) const;

  // store.cc
  using Changes = std::span<WriteTxn::Change>;
  void Publish(WriteTxn& txn);
  std::shared_ptr<const ChangedKeys> KeysIfLarge(const WriteTxn& txn);
  void AddToBatch(const WriteTxn& txn, Changes changes, bool keep_tombstones);
  void ApplyToIndex(const WriteTxn& txn, Changes changes,
                    const std::shared_ptr<const ChangedKeys>& run, EventBatch* batch)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void NotifyLeases(const WriteTxn& txn);
  Counters MakeCounters();
  void NoteFinishedCompaction();
  void PutDead(const RevisionSet& dead, const std::set<int64_t>& stale,
               const std::set<int64_t>& unsaved);

  // Constant after Open.
  const StoreOptions options_;
  const std::unique_ptr<Backend> backend_;
  CommitPosition opened_at_;
  uint32_t largest_loaded_row_bytes_ = 1;

  // Written by the apply thread, read by any; in-use bytes are also lowered by the compactor.
  std::atomic<int64_t> current_revision_{kFirstRevision.value()};
  std::atomic<int64_t> size_in_use_{kEmptyStoreBytes};
  std::atomic<int64_t> size_{kEmptyStoreBytes};
  // If set, the next commit resets the high-water mark.
  std::atomic<bool> defragmented_{false};

  // The memory that the deletions since the last commit would need as rows and events. Only the
  // apply thread uses it.
  int64_t deleted_bytes_ = 0;

  // The rows whose values Open has skipped, in ascending order. Only HashUnreadRows uses it later.
  std::deque<RowSpan> unread_;

  // Internally synchronized.
  mutable ReadEpochs epochs_;
  PrefixCounters live_bytes_;

  // Lock order: no other lock of this module is taken while this one is held.
  mutable ShardedMutex mutex_;
  TreeIndex index_ ABSL_GUARDED_BY(mutex_);
  // True while the index holds a part of the next revision. Its counters of live keys then match no
  // revision.
  bool index_ahead_ ABSL_GUARDED_BY(mutex_) = false;
  mutable ValueCache cache_ ABSL_GUARDED_BY(mutex_);
  PendingRows pending_ ABSL_GUARDED_BY(mutex_);
  KeyDigester digester_ ABSL_GUARDED_BY(mutex_);
  Revision compacted_ ABSL_GUARDED_BY(mutex_) = kNeverCompacted;
  std::deque<ScheduledCompaction> scheduled_ ABSL_GUARDED_BY(mutex_);
  // The last compaction that the apply thread recorded as finished, and the next one that the
  // compactor needs recorded.
  Revision finished_ ABSL_GUARDED_BY(mutex_) = kNeverCompacted;
  std::optional<Revision> finish_wanted_ ABSL_GUARDED_BY(mutex_);
  CompactionHashes compaction_hashes_ ABSL_GUARDED_BY(mutex_);
  // The dead set: rows that are compacted but may still be in the backend. Never null.
  std::shared_ptr<const RevisionSet> dead_ ABSL_GUARDED_BY(mutex_);
  // Chunks of the dead set's previous generation, to be deleted from the backend.
  std::set<int64_t> stale_dead_ ABSL_GUARDED_BY(mutex_);
  // Chunks of the dead set that changed since they were last persisted.
  std::set<int64_t> unsaved_dead_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
