#pragma once
// Corrects the membership in a backend that was built from an etcd leader's snapshot.
//
// kvorum derives the Raft configuration from the member records. The bbolt files of etcd 3.5 can
// lack promotions, attributes and removals, and 3.6 inherits such records. The snapshot message is
// reliable: its ConfState always, and its v2 store up to cluster version 3.5.

#include "base/status.h"
#include "mvcc/boltfile/import.h"
#include "proto/raft.pb.h"

namespace kvorum::server {

// Makes the members, the ConfState and the cluster version of `imported` agree with `snapshot`.
// Commits and flushes the backend if it changed anything.
Status CorrectMembers(const raftpb::Snapshot& snapshot, mvcc::boltfile::ImportedStore* imported);

}  // namespace kvorum::server
