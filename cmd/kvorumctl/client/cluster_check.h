#pragma once
// Checks which cluster an advertised URL leads to, before it receives a password or a token. From
// this host, a URL such as localhost:2379 can lead to another cluster.

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "cmd/kvorumctl/client/cancellation.h"
#include "cmd/kvorumctl/client/connection.h"

namespace kvorum::ctl {

struct ClusterCheck {
  ClusterId cluster;
  // Set if the URL is that of a learner. A learner reveals its cluster only to a user, so any
  // learner passes.
  bool expects_learner = false;
  TimePoint deadline;
  Cancellation* cancellation = nullptr;
};

// Returns OK if the server belongs to the cluster, and Unavailable if it does not. It sends no
// token, and needs no quorum.
Status CheckCluster(Connection& connection, const ClusterCheck& check);

}  // namespace kvorum::ctl
