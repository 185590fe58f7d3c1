#pragma once
// Versioning owns everything that depends on the members' releases, and connects it:
//
//   - Before a member's first proposal, OlderClusterCheck and then FirstProposalGate must pass.
//   - VersionMonitor and DowngradeMonitor maintain the cluster version.
//   - The apply stage fills OlderEntries. OlderClusterCheck and DifferenceReporter evaluate its
//     findings, and have CorruptionChecks compare the members' keys.
//   - SnapDbKeeper stands between LocalSnapshots and the WAL stage, and keeps the data directory
//     usable by etcd.
//
// Threads: add the jobs before the stages start. The headers of the parts give their own rules.

#include "server/config.h"
#include "server/stages/apply_stage.h"
#include "server/state/replicated_state.h"
#include "server/versions/difference_reporter.h"
#include "server/versions/downgrade_monitor.h"
#include "server/versions/first_proposal_gate.h"
#include "server/versions/older_cluster_check.h"
#include "server/versions/snap_db_keeper.h"

namespace kvorum::server {

class Versioning {
 public:
  // The constructor uses only the first four objects and `members.membership`. The others must
  // exist while the stages run.
  struct Deps {
    const Config* config = nullptr;
    Env* env = nullptr;
    const Clock* clock = nullptr;
    ReplicatedState* state = nullptr;
    bool has_peers = false;
    VersionMonitor::Deps members;
    WalStage* wal = nullptr;
    ApplyStage* apply = nullptr;
    LocalSnapshots* snapshots = nullptr;
    CorruptionChecks* corruption = nullptr;
    Conditions* conditions = nullptr;
  };
  explicit Versioning(const Deps& deps);

  // Adds the jobs that follow the members' releases.
  void AddMonitors(JobStage& timers);
  // Returns true once the member may make its first proposal. Thread-safe.
  bool MayPublish() const { return older_cluster_.passed() && gate_.passed(); }

  OlderEntries& older_entries() { return older_entries_; }
  VersionMonitor& monitor() { return monitor_; }
  OlderClusterCheck& older_cluster_check() { return older_cluster_; }
  FirstProposalGate& first_proposal_gate() { return gate_; }
  SnapDbKeeper& snap_db() { return snap_db_; }

 private:
  const Deps deps_;
  OlderEntries older_entries_;
  VersionMonitor monitor_;
  DowngradeMonitor downgrade_monitor_;
  OlderClusterCheck older_cluster_;
  FirstProposalGate gate_;
  DifferenceReporter differences_;
  SnapDbKeeper snap_db_;
};

}  // namespace kvorum::server
