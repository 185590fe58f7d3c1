#pragma once
// The advice for a joining member whose --initial-cluster does not match the running cluster.

#include <string>
#include <vector>

#include "server/bootstrap/cluster_plan.h"
#include "server/membership/initial_cluster.h"

namespace kvorum::server {

// Returns the way to join a cluster that has the members `existing`. The text ends with the needed
// --initial-cluster, after any command that must come first. `listed` is the flag's current value.
// It may block on DNS.
std::string JoinAdvice(const Config& config, const InitialCluster& listed,
                       const std::vector<MemberInfo>& existing, const PlanDeps& deps);

}  // namespace kvorum::server
