#pragma once
// HostFaults strikes a cluster that runs with --auto-join-replace-after, and acts as its
// autoscaling group. It destroys hosts and starts spare nodes in their place, and it cuts off live
// members for so long that they look dead. It also drains members, at times two at once or
// without a spare, and abandons some of those drains.
//
// A host is destroyed only if the cluster can lose it (SimulatedCluster::CanLose).

#include "tests/sim/draw.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class HostFaults {
 public:
  // The arguments must outlive this object.
  HostFaults(const Settings* settings, SimulatedCluster* cluster);

  // Injects faults for Settings::fault_time, and blocks until the last one has ended and every
  // destroyed host has a successor.
  void Run();
  // Returns true if the voters are running and fill the size, and every other node is a learner or
  // has given up its old data and waits.
  bool HasHealed();
  // Stops the nodes that wait.
  void StopNewcomers();

 private:
  void InjectOne();
  void Destroy(Node& victim);
  void MakeLookDead(Node& victim);
  // Repeats the request as `kvorumctl drain` does, and blocks until it succeeds or is abandoned.
  void Drain(Node& victim);
  void StartNewcomer();
  // Gives each node whose list no longer leads to the cluster one live address, as DNS would.
  void RefreshLists();
  std::vector<Node*> LiveVoters();
  bool IsMember(const Node& node) const;
  size_t unused_spares() const { return cluster_.node_count() - next_spare_; }

  const Settings& settings_;
  SimulatedCluster& cluster_;
  Scheduler& scheduler_;
  Draw draw_;
  size_t next_spare_;
  size_t owed_successors_ = 0;
  int running_drains_ = 0;
  Duration last_cut_ends_{0};
};

}  // namespace kvorum::sim
