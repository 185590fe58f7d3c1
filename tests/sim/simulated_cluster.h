#pragma once
// SimulatedCluster owns the nodes and the network, and acts as the operator who follows membership
// changes: it starts a spare node once it has been added, and retires a node that has been removed.
// With --auto-join it does neither.
//
// Only one instance may exist at a time, because it receives the process's server log and Fatal
// calls, and passes them to the node whose task is running.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/member.h"
#include "tests/sim/cluster.h"
#include "tests/sim/node.h"

namespace kvorum::sim {

class SimulatedCluster final : public Cluster {
 public:
  // The arguments must outlive the cluster.
  SimulatedCluster(SeededScheduler* scheduler, const Settings* settings, Observer* observer);
  ~SimulatedCluster() override;

  Scheduler& scheduler() override { return scheduler_; }
  size_t node_count() const override { return nodes_.size(); }
  void AddListener(Listener* listener) override { listeners_.push_back(listener); }
  int64_t max_drift_ppm() const override { return settings_.max_drift_ppm; }

  // Returns the value of --initial-cluster that lists `nodes`.
  static std::string InitialClusterOf(const std::vector<Node*>& nodes);

  void Start();
  // Freezes members(), and no longer starts or retires nodes.
  void StopFollowingMembership() { follows_ = false; }
  // `listener` is called in the task of the member that has reached the milestone.
  void SetMilestoneListener(std::function<void(Node&, Milestone)> listener) {
    on_milestone_ = std::move(listener);
  }
  // Returns the node of the running task, or null.
  Node* CurrentNode();

  Node& node(size_t number) { return *nodes_[number]; }
  Network& network() { return network_; }
  // Returns the membership at the highest index that any member has applied.
  const std::vector<server::MemberInfo>& members() const { return members_; }
  Node& NodeOf(const server::MemberInfo& member);
  // Returns the nodes that have been started and not retired.
  std::vector<Node*> ActiveNodes();
  // Returns true if the member is serving, and agrees on the membership.
  bool IsIntact(const server::MemberInfo& member);
  // Returns true if a quorum of the voters is intact without `victim`.
  bool CanLose(const Node& victim);
  // Returns one line for each node that has been started.
  std::string Describe() const;

 private:
  void FollowMembership();
  std::string InitialClusterFor(const Node& joiner);

  SeededScheduler& scheduler_;
  const Settings& settings_;
  Network network_;
  std::vector<Listener*> listeners_;
  std::function<void(Node&, Milestone)> on_milestone_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<server::MemberInfo> members_;
  const Node* members_source_ = nullptr;
  Index members_index_;
  bool follows_ = true;
  std::map<size_t, MemberId> ids_;  // The ID of every node that has been in `members_`.
};

}  // namespace kvorum::sim
