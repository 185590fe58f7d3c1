#pragma once
// etcd 3.4 writes a new password to the Raft log as plaintext, and each member hashes it when it
// applies the entry. A member that was converted from 3.4 does the same for the entries that etcd
// left unapplied. The salts differ between members, as in etcd; no other entry's result and no
// digest depends on them.

#include "proto/raft_internal.pb.h"

namespace kvorum::server {

// Replaces a plaintext password in `request` with its hash, which takes about 50 ms. Leaves other
// requests unchanged, and also a password that cannot be hashed.
void HashLoggedPassword(etcdserverpb::InternalRaftRequest* request);

}  // namespace kvorum::server
