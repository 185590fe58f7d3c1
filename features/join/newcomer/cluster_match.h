#pragma once
// IsOwnCluster decides whether the one cluster that a survey has found is the cluster that this
// member was configured for. Names and tokens are often equal across clusters, and addresses are
// reused, so a response from a listed URL or a request at the member's own URL is no proof.

#include <vector>

#include "base/types.h"
#include "features/join/newcomer/decision.h"
#include "server/member.h"

namespace kvorum::join {

// `members` are the members of `cluster`. Returns true if View::known_cluster is that cluster, if
// the list names all of its other members, or if it has a majority of the listed members. A list
// without another member matches every cluster. A damaged member matches only its known cluster, if
// it has one.
bool IsOwnCluster(const View& view, ClusterId cluster,
                  const std::vector<server::MemberInfo>& members);

}  // namespace kvorum::join
