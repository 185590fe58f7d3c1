#pragma once
// WalPurger is the maintenance job that deletes WAL segments, oldest first.
//
// It can delete only segments that the WAL stage has unlocked, which are those before the last
// recorded snapshot. No start needs them (docs/design/storage.md, "Purging the WAL"). Among these,
// it keeps what followers, --max-wals and extensions call for, and gives that up in this order as
// the free space of the WAL's file system falls. With --max-wals=0 it deletes nothing.
//
// Step runs on the maintenance stage. OnSnapshotLacksSpace is thread-safe.

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "server/datadir/data_paths.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class WalPurger final : public Job {
 public:
  // Segments are kept for followers only with this much free space. They therefore never cause the
  // warning about low disk space, which begins at 1 GB.
  static constexpr uint64_t kFreeForFollowers = 1'200'000'000;
  // With less, --max-wals is ignored and snapshots are taken early. It is enough for the next
  // segment, the memtables and a RocksDB compaction.
  static constexpr uint64_t kFreeForMaxWals = 256'000'000;
  // With less, including the spare segment, writes are about to fail.
  static constexpr uint64_t kFreeForExtensions = 128'000'000;

  // The intervals between runs with enough space, and while too little is free. RunSoon must also
  // be called for each new segment and each snapshot.
  static constexpr Duration kInterval = std::chrono::seconds(30);
  static constexpr Duration kShortageInterval = std::chrono::seconds(1);
  // A snapshot that has not unlocked its segment is requested again after this time.
  static constexpr Duration kSnapshotRetry = std::chrono::seconds(10);

  struct Needs {
    Index applied;
    uint64_t first_locked = 0;  // See WalStage::first_locked_segment.
    Index followers_from;       // The first entry of the Raft log.
    Index extensions_from;      // See Extension::FirstNeededEntry.
    uint64_t spare_bytes = 0;   // See WalStage::spare_bytes.
    uint64_t export_bytes = 0;  // The size of a bbolt file that the member will have to write.
    bool for_rollback = true;   // False if that file is only for --keep-snap-db.
  };
  struct Deps {
    Env* env = nullptr;  // It must outlive the job.
    DataPaths paths;
    size_t max_wals = 0;
    std::function<Needs()> needs;
    std::function<bool(uint64_t)> next_segment_fits;  // See DiskSpaceGuard::NextSegmentFits.
    // Requests a local snapshot as soon as the given entry is applied.
    std::function<void(Index)> request_snapshot;
  };
  explicit WalPurger(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;
  // Reports that a snapshot from the leader did not fit. The job then deletes all segments that it
  // can, but those that an extension needs only if that happens again.
  void OnSnapshotLacksSpace();

 private:
  // Returns true if segments remain that have to be deleted for lack of space.
  StatusOr<bool> Purge(const Needs& needs, bool routine, TimePoint now);
  // Requests a snapshot, which unlocks the segments before the one that begins at `first`.
  void RequestUnlock(Index first, TimePoint now);

  const Deps deps_;
  TimePoint routine_at_ = TimePoint::min();
  Index requested_for_;
  TimePoint request_again_at_ = TimePoint::min();
  std::atomic<bool> snapshot_refused_ = false;
  int refusals_ = 0;  // Snapshots that did not fit since the member applied `applied_`.
  Index applied_;
};

}  // namespace kvorum::server
