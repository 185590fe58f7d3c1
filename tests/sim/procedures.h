#pragma once
// Procedures ends a run with what an operator does to data directories: an upgrade that is reverted
// to an older copy of member/, and then a snapshot restore or --force-new-cluster. Members crash
// during the starts that follow.
//
// The last two begin a new history, which the checkers cannot follow. This class therefore has its
// own model: every voter must serve exactly the expected keys, apart from those with a lease.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/clients/workload.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class Procedures {
 public:
  // REQUIRES: the faults and clients have stopped, and all members serve.
  Procedures(SimulatedCluster* cluster, Workload* workload);

  // Returns false for runs whose features or quota the model does not cover.
  static bool Supports(const Settings& settings);
  void Run();

 private:
  using Keys = std::map<std::string, std::string>;

  void RevertUpgrade(Node& node);
  void Restore();
  void ForceNewCluster();

  void Halt(Node& node);
  void EndHistory();
  void RestoreOn(Node& node, const std::string& snapshot);
  // Starts halted nodes, crashes them at a few disk operations, and waits until they serve.
  void StartWithCrashes(const std::vector<Node*>& nodes);

  // Repeats the request until it succeeds.
  template <typename Response>
  Response Call(const Node& node, const google::protobuf::Message& request);
  void Write(const Node& node);
  Keys Read(const Node& node);
  void ExpectKeys(const std::vector<Node*>& nodes);
  void Begin(const char* procedure);
  void Await(std::string_view problem, const std::function<bool()>& condition);
  [[noreturn]] void Fail(std::string_view problem);

  SimulatedCluster& cluster_;
  Workload& workload_;
  Scheduler& scheduler_;
  Draw draw_;
  std::vector<Node*> members_;
  std::vector<Node*> voters_;
  const char* procedure_ = "procedures";
  Keys expected_;
  int writes_ = 0;
};

}  // namespace kvorum::sim
