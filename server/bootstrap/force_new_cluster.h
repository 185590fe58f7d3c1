#pragma once
// ForceNewCluster: implements --force-new-cluster, the disaster recovery for a cluster that has
// permanently lost its quorum. The member continues as a single-member cluster with its data,
// member ID and cluster ID. The other members are removed, and their IDs cannot be reused.
//
// The existing Raft log is kept. Configuration changes that remove every other member are appended
// to the WAL, marked as committed without consensus, and later applied like any other entry. That
// WAL write alone creates the new cluster. A crash before its end leaves the old cluster, possibly
// with uncommitted removals, and the start can be repeated. Nothing is written if committed entries
// already leave the member alone. Every start with the flag logs a warning that names the removed
// members.
//
// Entries that are not known to be committed are kept too, because a member can learn of a commit
// later than the client does, and can lose its commit index in a power failure. If only the lost
// members could confirm an entry, its client does not know the outcome either. Both keeping and
// dropping it are then correct, but only keeping all entries never loses an acknowledged write. The
// exception is an uncommitted removal of this member, which is dropped with all later entries.
//
// Follows etcd server/etcdserver/bootstrap.go bootstrapWALFromSnapshot and server/storage/util.go
// CreateConfigChangeEnts, with these differences:
//   - etcd drops the entries that it does not know to be committed, at every start with the flag.
//   - A learner is promoted first. etcd panics because no voter is left.
//   - The start is refused if the backend has applied an entry that differs from the WAL's, or if
//     the cluster has removed this member.
//   - The process refuses the flag while the other voters serve (serving_quorum.h).

#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "server/membership/member_table.h"
#include "wal/wal.h"

namespace kvorum::server {

// The inputs of ForceNewCluster, known once the WAL is read and the backend is open.
struct ForceDeps {
  MemberId self;
  ClusterId cluster;
  raft::EntryId start;    // The snapshot after which the replayed entries begin.
  raft::EntryId applied;  // The last entry that the backend has applied.
  MemberTable members;    // The membership as of `applied`.
  // This member's peer URLs. Used only if the membership does not include it yet.
  std::vector<std::string> peer_urls;
};

// Drops an uncommitted removal of this member, together with all later entries.
Status DropOwnRemoval(MemberId self, Index commit, std::vector<LogEntry>* entries);
// Returns valid changes that leave this member as the only voter. It is added or promoted first, so
// that there is always a voter.
StatusOr<std::vector<raftpb::ConfChange>> ChangesToSingleMember(
    MemberId self, const MemberTable& table, const std::vector<std::string>& peer_urls);

// Appends the changes to `wal`, syncs it, and updates `replay` to match. FailedPrecondition and
// DataLoss are returned before anything is written. After a WAL error, the state is undefined.
// REQUIRES: `wal` is open for writing, `replay` was read from it, and PlanStart has found
// the applied and the committed entries in it.
Status ForceNewCluster(ForceDeps deps, wal::Wal& wal, wal::Replay* replay);

}  // namespace kvorum::server
