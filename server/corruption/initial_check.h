#pragma once
// InitialCheck: compares this member's data with its peers' before it serves clients. Run it only
// for a member that already had a WAL; a new member has yet to receive its data.
//
// The check fails if a peer has the same compact revision but a different hash at this member's
// revision. A peer that is unreachable, lags behind or has compacted that revision is logged and
// skipped. Follows etcd server/etcdserver/corrupt.go InitialCheck, but queries peers in parallel.

#include "base/clock.h"
#include "base/status.h"
#include "mvcc/store/store.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"

namespace kvorum::server {

// Returns DataLoss with etcd's message if the data differs from a peer's, or the store's error if
// the store cannot be read completely. `peers` must be open but not started, or null if there are
// no peers. `timeout` applies to each peer URL. Blocks while it hashes the store and then queries
// all peers, each on its own thread.
Status InitialCheck(const mvcc::Store& store, const Membership& membership, Peers* peers,
                    Duration timeout);

}  // namespace kvorum::server
