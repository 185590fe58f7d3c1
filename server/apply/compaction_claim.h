#pragma once
// A Kubernetes API server claims each round of its compaction with a txn on the key
// `compact_rev_key`, and compacts only if that txn succeeds. The txn has this form:
//
//   if version(key) == N then put(key, revision in decimal) else get(key)

#include "proto/raft_internal.pb.h"

namespace kvorum::server {

// Returns true if `request` has exactly that form, so that it adds at most one small record.
bool IsCompactionClaim(const etcdserverpb::InternalRaftRequest& request);

}  // namespace kvorum::server
