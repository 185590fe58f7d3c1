#pragma once
// Compactions owns everything that removes old revisions of keys, and connects it:
//
//   - AutoCompactor proposes compactions, if the configuration enables it. In periodic mode, it
//     shares its RevisionTimes with ScheduleKeeper, which saves them and adds the peers'.
//   - CompactionRunner carries out the applied compactions.
//   - Defragmenter reclaims their disk space, with the runner's compactor.
//
// Threads: add the jobs before the stages start, and call SaveSchedule after they have stopped. The
// other methods are thread-safe.

#include <functional>
#include <memory>
#include <string>

#include "server/calls/proposer.h"
#include "server/compaction/auto_compactor.h"
#include "server/compaction/compaction_runner.h"
#include "server/compaction/defragmenter.h"
#include "server/compaction/schedule_keeper.h"
#include "server/space/disk_space.h"

namespace kvorum::server {

class Compactions {
 public:
  // The objects pointed to must outlive Compactions.
  struct Deps {
    const Config* config = nullptr;
    Env* env = nullptr;
    const Clock* clock = nullptr;
    ClusterId cluster;
    ReplicatedState* state = nullptr;
    const RaftLoop* raft = nullptr;
    ApplyStage* apply = nullptr;
    Proposer* proposer = nullptr;
    Peers* peers = nullptr;  // Null if there are no other members.
    DiskSpace* space = nullptr;
    std::function<bool()> ready;  // Returns true once the member has caught up.
    mvcc::Compactor::FinishCheck may_finish;
    std::function<void()> on_defragmented;
  };
  explicit Compactions(Deps deps);

  // REQUIRES: ParseCompactionRetention accepts the configuration.
  void AddAutoCompaction(JobStage& timers, JobStage& maintenance);
  // Adds the runner and the defragmenter, and requests the defragmentation at startup, if any.
  void AddJobs(JobStage& maintenance);
  // Fails all waiters with kStopped, and rejects new ones until Reopen.
  void Close();
  void Reopen();
  // See ScheduleKeeper::Finish and ScheduleKeeper::Report.
  void SaveSchedule();
  std::string ReportSchedule() const { return schedule_ == nullptr ? "" : schedule_->Report(); }

  CompactionRunner& runner() { return runner_; }
  Defragmenter& defragmenter() { return defragmenter_; }
  const AutoCompactor* auto_compactor() const { return auto_compactor_.get(); }

 private:
  const Deps deps_;
  CompactionRunner runner_;
  Defragmenter defragmenter_;
  std::unique_ptr<AutoCompactor> auto_compactor_;  // Null if auto-compaction is off.
  std::unique_ptr<ScheduleKeeper> schedule_;       // Null unless it is periodic.
};

}  // namespace kvorum::server
