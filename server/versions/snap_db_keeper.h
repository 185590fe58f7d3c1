#pragma once
// SnapDbKeeper maintains etcd's bbolt file `snap/db` next to the RocksDB backend. It does so while
// the cluster runs at version 3.5 or 3.6, so that etcd of that release can use the directory, and
// with --keep-snap-db at every version. The WAL and `.snap` files are always in etcd's format.
//
//   GatherFacts  ->  PlanSnapDb (snap_db_plan.h)  ->  EtcdDatabaseWriter (bootstrap/)
//
// It appends only to a file that it has written from the current store. The first refresh after a
// start or a snapshot from the leader is therefore a rewrite. An append needs every later revision,
// so a compaction beyond the file's revision waits for a refresh, unless the last one has failed.
//
// etcd starts from the last snapshot in the WAL and needs a bbolt file that is at least as recent.
// At 3.5 and 3.6, each local snapshot therefore waits here until the file covers it. Only then is
// the snapshot recorded and the older WAL released. A crash at any point leaves a file that matches
// the WAL and loses no write, because etcd replays the later entries. kvorum writes no entry that
// the previous release cannot read (tests/server/apply/logged_kinds_test.cc).
//
// The first snapshot is taken after the cluster version is set, so etcd replays no earlier entry,
// where it would find the newer version and refuse to start. Until that snapshot is saved, the
// member reports its own version as the storage version. This tells the operator when the member
// can be replaced. At 3.7 no snapshot waits, and etcd refuses a file that the WAL has left behind.
//
// A failed refresh leaves the old file, and raises kSnapDbStale. A waiting snapshot is then saved
// without it. Only without --keep-snap-db is the file ever removed: after such a snapshot, and when
// the cluster version rises.
//
// Step, MayFinishCompaction and OnDefragmented run on the maintenance stage, and Take and
// OnReplaced on the apply stage. The other methods are thread-safe unless noted. Follows etcd
// server/etcdserver/version/monitor.go (UpdateStorageVersionIfNeeded).

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "raft/types.h"
#include "server/conditions.h"
#include "server/datadir/data_paths.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/wal_stage.h"
#include "server/state/store_slot.h"
#include "server/state/wal_progress.h"
#include "server/takeover/etcd_database_writer.h"
#include "server/versions/snap_db_plan.h"

namespace kvorum::server {

class SnapDbKeeper final : public Job {
 public:
  // Interval between checks of the cluster version and the bbolt file.
  static constexpr Duration kCheckInterval = std::chrono::seconds(1);
  // Interval between checks whether the WAL covers the state to be written.
  static constexpr Duration kWalCheckInterval = std::chrono::milliseconds(20);
  // The time from the start of one refresh to that of the next.
  static constexpr Duration kRefreshInterval = std::chrono::seconds(5);
  // Delay before a retry if the bbolt file or its snapshot could not be written.
  static constexpr Duration kRetryInterval = std::chrono::seconds(30);
  // The refresh at a clean stop is abandoned after this time.
  static constexpr Duration kStopTimeout = std::chrono::seconds(10);

  // All pointers must outlive this.
  struct Deps {
    Env* env = nullptr;
    const Clock* clock = nullptr;
    DataPaths paths;
    bool keep = false;     // --keep-snap-db
    bool on_stop = false;  // --snap-db-on-stop
    std::optional<uint64_t> quota_bytes;
    const Membership* membership = nullptr;
    const StoreSlot* store = nullptr;
    const WalProgress* wal = nullptr;
    LocalSnapshots* snapshots = nullptr;
    Conditions* conditions = nullptr;
    // Records a snapshot in the WAL.
    std::function<void(WalStage::LocalSnapshot)> save;
    // Makes the apply stage commit, which also takes any requested snapshot.
    std::function<void()> request_commit;
    std::function<Index()> committed;
    std::function<raft::EntryId()> applied;
  };
  explicit SnapDbKeeper(Deps deps) : deps_(std::move(deps)) {}

  // Passes a local snapshot to `save`, after refreshing the bbolt file for it if that is needed.
  void Take(WalStage::LocalSnapshot own);
  // Reports that a snapshot from the leader replaced the store. LocalSnapshots then takes a new
  // one.
  void OnReplaced() { Forget(); }
  // Returns false, and schedules a refresh, if the compaction at `revision` has to wait for that.
  bool MayFinishCompaction(Revision revision);
  // Makes the next refresh a rewrite, which drops the compacted revisions.
  void OnDefragmented() { ++defragmentations_; }
  // Returns the release that can start on the directory, such as "3.6.0", or "" if the store has no
  // storage version.
  std::string storage_version() const;

  TimePoint Step(TimePoint now) override;
  // Writes the file for a clean stop. REQUIRES: the stages have stopped.
  void WriteAtStop();

 private:
  struct Refresh {
    std::shared_ptr<mvcc::Store> store;
    std::unique_ptr<EtcdDatabaseWriter> writer;
    TimePoint began;
    TimePoint stepped;         // The time of the writer's last step.
    int64_t in_use_bytes = 0;  // The store's logical size at the beginning.
    int64_t defragmentations = 0;
    bool first = false;  // True if there is no file meanwhile.
  };
  // The file as of the last refresh.
  struct Base {
    std::weak_ptr<mvcc::Store> store;
    WrittenDatabase file;
    int64_t overhead_bytes = 0;  // The size of the last rewrite minus the store's logical size.
  };

  StatusOr<SnapDbFacts> GatherFacts(TimePoint now);
  void BeginIfDue(TimePoint now);
  void Begin(TimePoint now, const SnapDbPlan& plan);
  TimePoint Continue(TimePoint now);
  // Ends the refresh with its result.
  void Finish(const Status& status);
  void Fail(const Status& status);
  // Passes on the waiting snapshot if its index is at most `covered`, or if there is no such index.
  void ReleaseSnapshot(std::optional<Index> covered);
  Status RefreshUntil(TimePoint deadline);
  // Called once the waiting snapshot is recorded in the WAL.
  void OnSaved(uint64_t round);
  void TryAgain(TimePoint now);
  void Report(const std::string& problem);
  TimePoint End(TimePoint now);
  // Marks the existing bbolt file as no longer matching the WAL.
  void Forget();
  bool whole() const;
  bool maintained() const { return deps_.keep || deps_.membership->allows_older_etcd(); }
  // Returns false in two cases before the first election. A founder without restored keys gets no
  // file, which would suggest that it has data. A file from another restore is reported and kept.
  bool MayRefresh();

  const Deps deps_;

  // Accessed only by the maintenance stage.
  std::optional<Refresh> refresh_;
  std::optional<Base> base_;
  Revision compacted_;             // The last compaction that was allowed to finish.
  bool compaction_waits_ = false;  // True if another one was not, since the last plan.
  TimePoint refresh_at_;           // The earliest time for the next refresh that is not urgent.
  bool failed_ = false;            // True if the last refresh has failed.
  int64_t defragmentations_ = 0;
  int64_t rewritten_after_ = 0;  // The number of those that preceded the last rewrite.
  std::optional<TimePoint> retry_at_;
  std::optional<Index> raised_by_;  // The entries up to this index have raised the cluster version.
  bool may_be_there_ = true;        // True if a bbolt file may exist.

  mutable absl::Mutex mutex_;
  // A newer snapshot replaces `next_`, but not `waiting_`, so a refresh always releases one.
  std::optional<WalStage::LocalSnapshot> next_ ABSL_GUARDED_BY(mutex_);
  std::optional<WalStage::LocalSnapshot> waiting_ ABSL_GUARDED_BY(mutex_);
  uint64_t round_ ABSL_GUARDED_BY(mutex_) = 0;  // Incremented by Forget.
  bool whole_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
