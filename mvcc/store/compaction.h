#pragma once
// Compactor removes the revisions that an MVCC compaction made obsolete, in bounded steps.
//
// Store::Compact(C) only rejects reads below C and writes `scheduledCompactRev`. The Compactor does
// the rest, for one compaction at a time, in these phases:
//
//   readers   Waits for all reads that began before C was applied.
//   hash      Stores the hash of the history up to C, unless that history is incomplete.
//   index     Drops dead revisions from the index, one slice per step. They are found under the
//             store's shared lock and dropped under its exclusive lock.
//   finish    Waits until `scheduledCompactRev` is committed. Then adds `finishedCompactRev` = C
//             and the set of dead rows to the apply thread's next commit.
//   durable   Waits until that commit is flushed. A purge is not part of any write batch, so a
//             crash could otherwise roll the store back to before C with rows already missing.
//   purge     Rewrites SST files with many dead rows, one per step. All other RocksDB compactions
//             also drop the dead rows that they encounter.
//
// The set of dead rows is persisted because the index is rebuilt from the rows at startup, and SST
// files are rewritten in no particular order. A dead tombstone may be purged before the dead put
// that it hides, so a restart that relied on the rows alone would resurrect the key. With the set,
// it does not matter which dead rows remain. It uses one bit per revision, in records of 4,096
// revisions.
//
// After a crash before `durable` the compaction restarts. After a later crash the purge resumes.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/revision_set.h"
#include "mvcc/store/store.h"
#include "mvcc/store/store_hash.h"

namespace kvorum::mvcc {

// Each store has one Compactor and must outlive it. All methods except Done run on the maintenance
// thread.
class Compactor {
 public:
  // Maximum work per acquisition of the store's lock: a few hundred microseconds.
  static constexpr size_t kSliceKeys = 256;
  static constexpr size_t kSliceRevisions = 4096;
  // The amount of unchanged rows that each hash reads again (incremental_hash.h).
  static constexpr int64_t kRereadBytes = int64_t{1} << 30;

  enum class Progress {
    kIdle,         // There is nothing to do until the next Store::Compact.
    kMore,         // Call again immediately.
    kWaitReaders,  // Older reads are still running. Call again after a delay.
    kWaitCommit,   // The apply thread must call Commit, with an unchanged position if necessary.
    kWaitDurable,  // A flush was requested. Call again when it has completed.
    kWaitFiles,    // Another RocksDB compaction is rewriting the files. Call again soon.
  };

  // `clock` measures the duration of a compaction. `batch_limit` lowers the number of revisions
  // dropped per slice below the limits above; 0 leaves them unchanged.
  Compactor(Store& store, const Clock& clock, size_t batch_limit = 0,
            int64_t reread_bytes = kRereadBytes);
  ~Compactor();
  Compactor(const Compactor&) = delete;
  Compactor& operator=(const Compactor&) = delete;

  // Does a bounded amount of work. Rewriting an SST file can be slow, but blocks no other thread.
  // Errors come from the backend, and Step may be retried if MayRepeat accepts the error.
  // The `finish` phase also waits, as for a reader, until `may_finish` accepts the compaction's
  // revision. Until then, the backend and every export still have the rows that it removes.
  using FinishCheck = std::function<bool(Revision)>;
  StatusOr<Progress> Step(const FinishCheck& may_finish = nullptr);

  // Runs one step of a defragmentation, independently of Step: rewrites an SST file that has any
  // purgeable rows. When none is left, it lowers the reported size to the size in use, which the
  // next commit persists, and returns kIdle. Otherwise it returns kMore or kWaitFiles.
  StatusOr<Progress> DefragmentStep();

  // Unfinished returns true if a compaction's dead rows are not yet purgeable, so a defragmentation
  // would miss them. WaitsForReaders returns true if that compaction is waiting for older reads.
  bool Unfinished() const;
  bool WaitsForReaders() const { return waits_for_readers_; }
  // Returns true if the last Step failed for lack of disk space.
  bool WaitsForSpace() const { return waits_for_space_; }
  // Returns true if the last Step removed a batch and its phase has more work.
  bool EndedBatch() const { return ended_batch_; }

  // Returns true once the compaction at `revision` has finished, including its purge. A physical
  // Compact request waits for this. Thread-safe.
  bool Done(Revision revision) const {
    return done_.load(std::memory_order_acquire) >= revision.value();
  }

 private:
  enum class Phase { kIdle, kReaders, kHash, kIndex, kMerge, kFinish, kDurable, kPurge };
  // Interval between flush requests. A failed flush is only reported to the next request.
  static constexpr Duration kFlushInterval = std::chrono::seconds(1);
  // When the dead set exceeds this size, after about 400 million revisions, all files with dead
  // rows are rewritten so that the set can be reset.
  static constexpr int64_t kDeadSetBytesMax = 64 << 20;

  StatusOr<Progress> StepPhase(const FinishCheck& may_finish);
  StatusOr<Progress> Begin();
  StatusOr<Progress> HashSlice();
  Progress IndexSlice();
  // Returns the keys in the next slice that have dead entries, each with their number, and records
  // those entries in `dropped_`.
  std::vector<std::pair<KeyIndex*, size_t>> PlanSlice();
  void DropSlice(const std::vector<std::pair<KeyIndex*, size_t>>& keys);
  void FinishIndex();
  void LogFinished() const;
  StatusOr<Progress> AwaitDurable();
  StatusOr<Progress> PurgeOne();
  void ForgetPurged();

  Store& store_;
  const Clock& clock_;
  const size_t slice_keys_;
  const size_t slice_revisions_;
  std::atomic<int64_t> done_;
  const std::unique_ptr<HashedRuns> hashed_runs_;

  Phase phase_ = Phase::kIdle;
  Store::ScheduledCompaction job_;
  std::optional<TimePoint> began_;  // Unset for a purge left over from an earlier process.
  std::unique_ptr<Store::HistoryHash> hash_;  // Set from the hash phase on, if a hash is needed.
  std::string resume_;                        // The next index key to visit.
  size_t resume_entry_ = 0;                   // That key's first entry not yet recorded.
  RevisionSet dropped_;                       // Revisions dropped by this job so far.
  int64_t dropped_bytes_ = 0;
  bool waits_for_readers_ = false;
  bool waits_for_space_ = false;
  bool ended_batch_ = false;
  TimePoint request_flush_at_;  // Earliest time for the next flush request.
  // The revisions that RocksDB compactions currently drop. Null before the first purge.
  std::shared_ptr<const RevisionSet> purgeable_;
};

}  // namespace kvorum::mvcc
