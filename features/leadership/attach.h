#pragma once
// --leader-priority: the leader transfers the leadership to a healthy voter with a higher priority.
// transfer_policy.h has the rules, and docs/design/leader-priority.md the reasons. A leader that
// lacks CPU time transfers it too, by the rules of starvation_policy.h.
//
// Every member needs the feature, because a leader with the default priority must yield too.

#include "features/leadership/options.h"
#include "server/extension/host.h"

namespace kvorum::leadership {

// How long a leader that `etcdctl move-leader` has chosen keeps the leadership against priorities.
inline constexpr Duration kChoiceLifetime = std::chrono::minutes(5);

// REQUIRES: the member has peers.
void Attach(const server::ExtensionHost& host, const Options& options);

}  // namespace kvorum::leadership
