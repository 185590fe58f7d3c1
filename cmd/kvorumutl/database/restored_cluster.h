#pragma once
// Builds the initial state of a restored cluster from the flags of `snapshot restore`. The members
// get new IDs, and the Raft log holds only the entries that add them.

#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "cmd/kvorumutl/database/rewrite.h"
#include "proto/raft.pb.h"
#include "server/member.h"

namespace kvorum::utl {

struct ClusterFlags {
  std::string name;
  std::string initial_cluster;
  std::string initial_cluster_token;
  std::string initial_advertise_peer_urls;
};

struct RestoredCluster {
  ClusterId cluster;
  MemberId self;
  std::vector<server::MemberInfo> members;  // Sorted by ID.
  // The Raft log up to the snapshot: one AddNode entry per member.
  std::vector<LogEntry> entries;
  HardState hard_state;
  raftpb::Snapshot snapshot;
  BucketChange member_rows;
};

// Returns InvalidArgument, with etcd's message, if the flags are inconsistent. Resolves host names
// to compare URLs that differ, which may block for 30 seconds.
StatusOr<RestoredCluster> PlanRestoredCluster(const ClusterFlags& flags, const Clock& clock);

// The records of a snapshot's current and removed members, by their IDs in hexadecimal.
using FormerMembers = std::map<std::string, std::string>;

// Returns true if `restored` has the founders, and thus the ID, of the cluster that had `former`.
// A snapshot has no cluster ID, and no URLs of removed members. A removed founder that `restored`
// lacks therefore goes unnoticed, and the result is then true although the ID differs.
bool RepeatsClusterId(const RestoredCluster& restored, const std::string& token,
                      FormerMembers former);

}  // namespace kvorum::utl
