#pragma once
// --cluster-exists: a member without data never founds a cluster. Such a member usually runs on a
// mount point whose volume is missing, and a new cluster would serve an empty key space.
//
// PlanCluster and an external bootstrap enforce the flag. This file has the check that precedes
// every write of a start.

#include "base/files/env.h"
#include "base/status.h"
#include "server/config.h"

namespace kvorum::server {

// Returns FoundingRefused if the flag is set and the start could only found a cluster. Only reads.
Status CheckClusterExists(const Config& config, Env& env);

// Returns the FailedPrecondition error of a member that the flag keeps from founding a cluster.
Status FoundingRefused(const Config& config);

}  // namespace kvorum::server
