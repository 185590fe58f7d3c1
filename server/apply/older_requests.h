#pragma once
// Recognizes the requests that etcd 3.4 to 3.7.0 can apply although kvorum rejects them
// (server/membership/etcd_releases.h), and keeps them out of the Raft log where that is possible.
// etcd_differences.h does the same for etcd 3.7.4.
//
// No function here changes kvorum's result for an entry. They may be called on any thread.

#include <optional>

#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/membership/etcd_releases.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

// Returns why some older release would have applied `request`, which has just failed with `error`.
std::optional<ReleaseDifference> FindReleaseDifference(
    const etcdserverpb::InternalRaftRequest& request, Error error, ReplicatedState& state);

struct Screening {
  Error error = Error::kOk;  // If not kOk, the request must fail without being proposed.
  bool rewritten = false;
};

// Prepares `request` for a cluster at version 3.5 or 3.6, and does nothing in other clusters. A txn
// that kvorum would reject is rewritten so that every release rejects it with the same error.
// REQUIRES: the header already names the user, if there is one.
Screening ScreenForOlderEtcd(etcdserverpb::InternalRaftRequest* request, ReplicatedState& state);

// Older releases replace a member's learner flag with that of an update. In a cluster at version
// 3.5 or 3.6, this sets the flag in the update of a learner. Returns true if `change` changed.
bool KeepLearnerFlag(const Membership& membership, raftpb::ConfChange* change);

}  // namespace kvorum::server
