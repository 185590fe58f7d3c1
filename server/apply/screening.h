#pragma once
// Screens a request before it enters the Raft log, so that kvorum and every supported release of
// etcd apply it alike. etcd_differences.h and older_requests.h have the rules.
//
// These functions may be called on any thread, and may rewrite the request.

#include "base/raft_entry.h"
#include "base/types.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

// Returns an error if a request of this member's client must fail without being proposed.
// REQUIRES: the header already names the user, if there is one.
Error ScreenClientRequest(etcdserverpb::InternalRaftRequest* request, ReplicatedState& state);

// Returns false, and logs why, if a proposal that the peer `from` has forwarded must be dropped.
// etcd members forward their clients' requests unscreened.
bool ScreenForwardedEntry(MemberId from, LogEntry* entry, ReplicatedState& state);

}  // namespace kvorum::server
