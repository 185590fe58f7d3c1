#pragma once
// ForceNewCluster: --force-new-cluster, for a member whose cluster has lost its quorum for good. It
// goes on alone, with its data, its id and its cluster's id; the others are removed and their ids
// never come back.
//
// The log stays. Behind it are written, committed by decree, changes of the configuration that
// remove every other member; they are applied like any others. So the log alone makes the new
// cluster, durably and at once: a crash before leaves the old one, and the same start makes it
// again. On a member that is alone nothing is left to do. At each start with the flag the log warns
// of it, and names the members that are removed.
//
// Entries not known to be committed count as well: a member hears of a commit later than the client
// whose write it is, and after a power cut may not remember. An entry that only lost members can
// confirm is in doubt for the client, too, so either outcome is right, and only one loses nothing
// acknowledged. The exception is an uncommitted removal of this member, with all behind it.
//
// Follows etcd server/etcdserver/bootstrap.go bootstrapWALFromSnapshot, server/storage/util.go
// CreateConfigChangeEnts. Differs: etcd drops what it does not know to be committed, at each start
// with the flag; a learner is made a voter first, where etcd ends in a panic for want of voters; a
// store that has applied another entry than the log holds, and a member that the cluster has
// removed, are refused.

#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "server/membership/member_table.h"
#include "wal/wal.h"

namespace kvorum::server {

// Facts known when the log has been read and the store been opened.
struct ForceParts {
  MemberId self;
  ClusterId cluster;
  raft::EntryId start;    // the log's entries begin behind it
  raft::EntryId applied;  // by the store
  MemberTable members;    // as of the store
  // Of this member, if the log does not know it.
  std::vector<std::string> peer_urls;
};

// Writes to `wal`, syncs it, and makes `replay` what a reader of it would find now. On an error of
// the log nothing is to be relied on; FailedPrecondition and DataLoss come before anything is
// written. REQUIRES: `wal` is open for writing, `replay` is what was read from it, and
// VerifyDataDirectory has found the applied and the committed entries in it.
Status ForceNewCluster(ForceParts parts, wal::Wal& wal, wal::Replay* replay);

}  // namespace kvorum::server
