#pragma once
// Decides from one ClusterView whether a member may stop. It does no I/O.

#include <string>

#include "base/status.h"
#include "features/health/cluster_view.h"

namespace kvorum::ctl {

// Returns the member whose name, ID or URL host is `wanted`, if it may stop. Otherwise the error is
// Unavailable if waiting can help, and names the obstacle. With `allow_downtime`, a voter may stop
// in a cluster that is too small to have a quorum without it.
StatusOr<const health::Member*> CheckMayStop(const health::ClusterView& view,
                                             const std::string& wanted, bool allow_downtime);

}  // namespace kvorum::ctl
