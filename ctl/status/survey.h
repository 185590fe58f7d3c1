#pragma once
// Collects a ClusterView. The steps are:
//
//   1. Connect to the user's endpoints, and log in.
//   2. Ask each endpoint which member it is, and for the member list. The first one that responds
//      determines the cluster. The list is that of the member with the highest applied index.
//   3. Do the same at the advertised URLs of the members that are still missing. This step repeats
//      once, because it can reveal a newer list.
//   4. Read the state of all members again, so that they are compared at nearly the same time.
//
// Each step contacts its endpoints concurrently. Members are identified by the IDs in their
// responses, so tunnels and wrong advertised URLs cannot attribute a state to another member. The
// survey lasts at most three dial timeouts and six command timeouts.

#include "base/status.h"
#include "ctl/client/client.h"
#include "diagnosis/cluster_view.h"

namespace kvorum::ctl {

// Returns an error if the login is rejected, or if no endpoint reveals anything about a cluster.
// Leaves ClusterView::now unset.
StatusOr<diagnosis::ClusterView> SurveyCluster(Client& client);

}  // namespace kvorum::ctl
