#pragma once
// Selects the requests that no follower may commit before the leader (docs/design/round-trips.md).

#include "base/raft_entry.h"

namespace kvorum::server {

// Returns true for a lease's revocation and for auth requests. The leader renews leases and
// authorizes watches without a read index, and an etcd member does not wait for the login that has
// issued a token.
bool NeedsLeaderCommit(const LogEntry& entry);

}  // namespace kvorum::server
