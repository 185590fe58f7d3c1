#pragma once
// ClusterPlan: the identity and the initial membership of a member that has no WAL yet. The initial
// members of a new cluster all compute the same plan from their flags. A member that was added to
// an existing cluster fetches its ID from that cluster. Follows etcd
// server/etcdserver/bootstrap.go.

#include <vector>

#include "base/clock.h"
#include "base/net/lookup_host.h"
#include "base/status.h"
#include "server/config.h"
#include "server/member.h"
#include "server/membership/same_urls.h"
#include "server/peer/peers.h"

namespace kvorum::server {

// Returns true for the term of a new or restored member. Every leader has a higher term.
inline bool PrecedesFirstElection(Term term) { return term <= Term(1); }

struct ClusterPlan {
  ClusterId cluster;
  MemberId self;
  std::vector<MemberInfo> members;  // Sorted by ID.
  // True if the cluster already exists, so the membership will come from its Raft log.
  bool joins = false;
};

// The dependencies of PlanCluster. If `peers` is null, no peer is queried and joining fails.
struct PlanDeps {
  Peers* peers = nullptr;
  const Clock* clock = nullptr;
  Resolve resolve = LookUpHost;
};

// Plans a new cluster or a join, according to --initial-cluster-state. Returns InvalidArgument if
// the settings contradict each other, FailedPrecondition if the cluster's response contradicts
// them or --cluster-exists forbids a new cluster, and Unavailable if no peer responds to a join.
// The messages are etcd's. Blocks while it queries the other members.
StatusOr<ClusterPlan> PlanCluster(const Config& config, const PlanDeps& deps);

// Runs the checks of PlanCluster that need neither peers nor DNS. Logs a warning if only DNS could
// show whether the advertised peer URLs match --initial-cluster.
Status CheckInitialCluster(const Config& config);

// Gives each member of `ours` the ID and the learner status of the `existing` member at the same
// peer URLs. Returns FailedPrecondition unless the members pair up unambiguously.
Status AssignExistingIds(std::vector<MemberInfo> existing, const PlanDeps& deps,
                         std::vector<MemberInfo>* ours);

}  // namespace kvorum::server
