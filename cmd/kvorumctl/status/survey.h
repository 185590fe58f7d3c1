#pragma once
// Collects a ClusterView. The steps are:
//
//   1. Connect to the user's endpoints, and log in.
//   2. Ask each endpoint which member it is, and for the member list. The first one that responds
//      determines the cluster. The list is that of the member with the highest applied index.
//   3. Do the same at the advertised URLs of the members that are still missing. A URL receives the
//      token only after it has named this cluster. This step repeats once, because it can reveal a
//      newer list.
//   4. Reach the remaining members through the relay. It starts while slow URLs are still being
//      dialed, and behind a tunnel, its success ends the wait for them.
//   5. If a member cannot be relayed to, connect to the user's endpoints several more times,
//      because a load balancer may then select that member.
//   6. Read the state of all members again, so that they are compared at nearly the same time.
//
// Each step contacts its endpoints concurrently. Members are identified by the IDs in their
// responses, so tunnels and wrong advertised URLs cannot attribute a state to another member.

#include <map>

#include "base/status.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/client/member_route.h"
#include "cmd/kvorumctl/status/probe.h"
#include "features/health/cluster_view.h"

namespace kvorum::ctl {

using MemberRoutes = std::map<MemberId, MemberRoute>;

// Returns an error if the login is rejected, or if no endpoint reveals anything about a cluster.
// Leaves ClusterView::now unset. If `routes` is not null, it receives the route to each member that
// has a state. Several threads may call `filter` at the same time.
StatusOr<health::ClusterView> SurveyCluster(Client& client, MemberRoutes* routes = nullptr,
                                            const DescribeFilter& filter = nullptr);

}  // namespace kvorum::ctl
