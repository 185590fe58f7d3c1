#pragma once
// Writes a plan to the cluster.
//
// Each transaction compares the mod revisions of all its keys. If one differs, the transaction
// reads the keys instead, and those that are still as they were shown are sent again. Nested
// transactions would save that round trip, but etcd does not count their puts against its quota.

#include "base/status.h"
#include "ctl/restore/cluster.h"
#include "ctl/restore/plan.h"

namespace kvorum::ctl::restore {

// Changes the pending differences whose lease no longer exists to kLeaseExpired.
Status SkipExpiredLeases(Cluster& cluster, Plan* plan);

// Writes the pending differences and updates their states. After an error, some remain pending.
Status ApplyPlan(Cluster& cluster, Plan* plan);

}  // namespace kvorum::ctl::restore
