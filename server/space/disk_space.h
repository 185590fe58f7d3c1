#pragma once
// DiskSpace owns everything that measures or frees a member's disk space, and connects it:
//
//   - DiskSpaceGuard measures the disks, and rejects writes while free space is low.
//   - WalPurger deletes WAL segments, and another job deletes old snapshot files.
//   - A periodic flush of the backend keeps the WAL replay short even if snapshots are rare.
//
// When the guard starts to reject writes, the flush and WalPurger run at once.
//
// Threads: add the jobs before the stages start. They run on the `maintenance` thread. The other
// methods are thread-safe, and do no I/O.

#include <string>

#include "server/conditions.h"
#include "server/config.h"
#include "server/extension/extensions.h"
#include "server/space/disk_space_guard.h"
#include "server/space/wal_purger.h"
#include "server/stages/apply_stage.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

class DiskSpace {
 public:
  // The objects pointed to must outlive DiskSpace.
  struct Deps {
    const Config* config = nullptr;
    Env* env = nullptr;
    const Clock* clock = nullptr;
    ReplicatedState* state = nullptr;
    const RaftLoop* raft = nullptr;
    WalStage* wal = nullptr;
    ApplyStage* apply = nullptr;
    LocalSnapshots* snapshots = nullptr;
    const Extensions* extensions = nullptr;
    const Conditions* conditions = nullptr;
  };
  explicit DiskSpace(const Deps& deps);

  void AddPurgers(JobStage& maintenance);
  void AddFlush(JobStage& maintenance);
  void FlushSoon() { flush_job_->RunSoon(); }
  // Returns the error text if this member lacks disk space for writes, or else an empty string.
  std::string Shortage() const;
  // Returns true if the last measurement showed a disk on which writes will soon fail.
  bool NearlyFull() const;

  DiskSpaceGuard& guard() { return guard_; }
  WalPurger& wal_purger() { return wal_purger_; }

 private:
  WalPurger::Needs WalNeeds() const;
  TimePoint PurgeFiles(TimePoint now);
  TimePoint FlushStore(TimePoint now);

  const Deps deps_;
  DiskSpaceGuard guard_;
  WalPurger wal_purger_;
  Job* flush_job_ = nullptr;  // Runs FlushStore. The maintenance stage owns it.
};

}  // namespace kvorum::server
