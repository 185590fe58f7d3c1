#pragma once
// DowngradeFiles keeps the data directory usable by etcd 3.5 or 3.6 while the cluster
// runs at that release's version, that is, during a downgrade to it or a migration from it. The WAL
// and `.snap` files are always in etcd's format. This job also writes the bbolt file `snap/db` next
// to the RocksDB backend (server/bootstrap/etcd_database_writer.h).
//
// etcd starts from the last snapshot in the WAL and needs a bbolt file that is at least as recent.
// Each local snapshot therefore waits here until such a file is written. Only then is the snapshot
// recorded and the older WAL released. A crash at any point leaves a file that matches the WAL and
// loses no write, because etcd replays the later entries. kvorum writes no entry that the previous
// release cannot read (tests/server/apply/logged_kinds_test.cc).
//
// The first snapshot is taken after the cluster version is set, so etcd replays no earlier entry,
// where it would find the newer version and refuse to start. Until that snapshot is saved, the
// member reports its own version as the storage version. This tells the operator when the member
// can be replaced.
//
// If the disk has no space for the bbolt file, the member continues without it and retries. When
// the cluster version rises, the file is removed, because it would soon be too old for the WAL.
//
// Step runs on the maintenance stage, and Take and OnReplaced on the apply stage. The other methods
// are thread-safe. Follows etcd server/etcdserver/version/monitor.go
// (UpdateStorageVersionIfNeeded).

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
#include "server/bootstrap/data_paths.h"
#include "server/bootstrap/etcd_database_writer.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/wal_stage.h"
#include "server/store_slot.h"
#include "server/wal_progress.h"

namespace kvorum::server {

class DowngradeFiles final : public Job {
 public:
  // Interval between checks for a higher cluster version.
  static constexpr Duration kCheckInterval = std::chrono::seconds(1);
  // Interval between checks whether the WAL covers the state to be written.
  static constexpr Duration kWalCheckInterval = std::chrono::milliseconds(20);
  // Delay before a retry if the bbolt file or its snapshot could not be written.
  static constexpr Duration kRetryInterval = std::chrono::seconds(30);

  // All pointers must outlive this.
  struct Deps {
    Env* env = nullptr;
    const Clock* clock = nullptr;
    DataPaths paths;
    const Membership* membership = nullptr;
    const StoreSlot* store = nullptr;
    const WalProgress* wal = nullptr;
    LocalSnapshots* snapshots = nullptr;
    // Records a snapshot in the WAL.
    std::function<void(WalStage::LocalSnapshot)> save;
    // Makes the apply stage commit, which also takes any requested snapshot.
    std::function<void()> request_commit;
    std::function<Index()> committed;
  };
  explicit DowngradeFiles(Deps deps) : deps_(std::move(deps)) {}

  // Passes a local snapshot to `save`, after writing a bbolt file for it if one is needed.
  void Take(WalStage::LocalSnapshot own);
  // Reports that a snapshot from the leader replaced the store. LocalSnapshots then takes a new
  // one.
  void OnReplaced() { Forget(); }
  // Returns the release that can start on the directory, such as "3.6.0", or "" if the store has no
  // storage version.
  std::string storage_version() const;

  TimePoint Step(TimePoint now) override;

 private:
  bool BeginNext();
  void Finish();
  // Called once the waiting snapshot is recorded in the WAL.
  void OnSaved(uint64_t round);
  void TryAgain(TimePoint now);
  void GiveUp(const Status& status);
  TimePoint End(TimePoint now);
  // Marks the existing bbolt file as no longer matching the WAL.
  void Forget();
  bool whole() const;

  const Deps deps_;

  // Accessed only by the maintenance stage.
  std::shared_ptr<mvcc::Store> store_;          // The store being exported.
  std::unique_ptr<EtcdDatabaseWriter> writer_;  // Null unless an export is running.
  WalStage::LocalSnapshot current_;             // The snapshot that waits for the export.
  std::optional<TimePoint> retry_at_;
  std::optional<Index> raised_by_;  // The entries up to this index have raised the cluster version.
  bool may_be_there_ = true;        // True if a bbolt file may exist.

  mutable absl::Mutex mutex_;
  std::optional<WalStage::LocalSnapshot> next_ ABSL_GUARDED_BY(mutex_);
  uint64_t round_ ABSL_GUARDED_BY(mutex_) = 0;  // Incremented by Forget.
  bool whole_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
