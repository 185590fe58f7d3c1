#pragma once
// FaultInjector strikes a cluster with random faults, which may overlap.
//
// A fault has a kind, a victim and a moment. About half of the faults strike at once, at the leader
// or at a random node. The others wait until some member reaches a random milestone, such as a vote
// or a received snapshot, and then strike that member. Every fault ends by itself.
//
// Settings also has faults with a fixed rate, such as message loss and torn WAL writes.

#include <functional>
#include <string_view>
#include <vector>

#include "tests/sim/draw.h"
#include "tests/sim/membership_changer.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class FaultInjector {
 public:
  // The arguments must outlive this object.
  FaultInjector(SeededScheduler* scheduler, const Settings* settings, SimulatedCluster* cluster,
                MembershipChanger* membership);

  // Injects faults for Settings::fault_time, and blocks until the last one has ended.
  void Run();

 private:
  using Fault = void (FaultInjector::*)(Node& victim);
  struct Ambush {
    Milestone milestone;
    Fault fault;
    Duration max_delay = std::chrono::milliseconds(50);  // From the milestone to the fault.
  };

  void SetWalTears(const WalTears& tears);
  void InjectOne();
  void OnMilestone(Node& node, Milestone milestone);
  // Returns null if no node leads.
  Node* Leader();
  Node& PickVictim();
  // Returns a random active node other than `node`, or `node` if there is none.
  Node& PickOther(Node& node);
  // Returns the duration of a new fault, and traces the fault.
  Duration Begin(const Node& victim, std::string_view what);
  Node::Ending DrawEnding();
  void CutBothWays(size_t one, size_t other, Duration time);

  void Crash(Node& victim);
  void CutPowerAfterSending(Node& victim);
  void CutLeadersPower(Node& victim);
  void CrashAfterEarlyCommit(Node& victim);
  void CrashAtDiskOperation(Node& victim);
  void CrashInRareProcedure(Node& victim);
  void CutPowerEverywhere(Node& victim);
  void Restart(Node& victim);
  void Pause(Node& victim);
  void StallRaftLoop(Node& victim);
  void Isolate(Node& victim);
  void Split(Node& victim);
  void IsolateLeaderWithFollower(Node& victim);
  void CutOneWay(Node& victim);
  void DegradeNetwork(Node& victim);
  void CongestStream(Node& victim);
  void DelayAcknowledgements(Node& victim);
  void SlowDownDisk(Node& victim);
  void SlowDownTwoDisks(Node& victim);
  void CutPowerBesideSlowDisks(Node& victim);
  void StallBackendReads(Node& victim);
  void FillDisk(Node& victim);
  void FillDisksAtOperation(Node& victim);
  void FailDisk(Node& victim);
  void Corrupt(Node& victim);
  void ChangeMembership(Node& victim);

  SeededScheduler& scheduler_;
  const Settings& settings_;
  SimulatedCluster& cluster_;
  MembershipChanger& membership_;
  Draw draw_;
  std::vector<Fault> enabled_;  // A kind appears as often as its weight in this run.
  std::vector<Ambush> ambushes_;
  bool running_ = false;
  Duration last_fault_ends_{0};
};

}  // namespace kvorum::sim
