#pragma once
// VolumeFaults strikes a cluster that runs with --auto-join. It wipes and corrupts data
// directories, starts spare nodes, and leaves all but one member without their volumes for a while.
// It never requests a membership change.
//
// Once a member has started Raft, a volume is destroyed only if a quorum of the voters is running
// and agrees on the membership. Otherwise the cluster would need an operator.

#include "tests/sim/draw.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class VolumeFaults {
 public:
  // The arguments must outlive this object.
  VolumeFaults(const Settings* settings, SimulatedCluster* cluster);

  // Injects faults for Settings::fault_time, and blocks until the last one has ended.
  void Run();

 private:
  // Returns false if it has done nothing.
  bool StrikeBootstrap();
  void InjectOne();
  bool InBootstrap();
  void StartSpare();
  void DetachMajority();

  const Settings& settings_;
  SimulatedCluster& cluster_;
  Scheduler& scheduler_;
  Draw draw_;
  bool has_detached_ = false;
};

}  // namespace kvorum::sim
