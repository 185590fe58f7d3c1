#pragma once
// The rules by which `kvorumutl recover-quorum` compares the survivors of a cluster.

#include <string>
#include <vector>

#include "base/status.h"
#include "raft/types.h"
#include "server/member.h"

namespace kvorum::recovery {

// The state that a member reports to its peers.
struct Position {
  ClusterId cluster;
  MemberId id;               // 0 while the server has not opened a member.
  raft::EntryId last;        // The last entry of its Raft log, committed or not.
  bool has_leader = false;   // It leads, or has heard from a leader within an election timeout.
  bool fenced = false;       // It has lost a directory or entries, and does not vote.
  bool quarantined = false;  // Its data is not its cluster's; see server/health/quarantine.h.
  bool recovering = false;   // An operator has confirmed a recovery on it.

  std::string Encode() const;
  static StatusOr<Position> Parse(const std::string& json);
};

struct ComparedMember {
  server::MemberInfo info;
  // The error is Unimplemented if the member runs in this cluster, but cannot tell its position.
  StatusOr<Position> position = absl::UnavailableError("it has no peer URL");

  std::string Name() const;
  std::string Describe() const;
};

// All members of the cluster, beginning with the local one, which has a position.
using Comparison = std::vector<ComparedMember>;

// Returns OK if the local member may continue alone. The error is Unavailable if a leader may not
// have noticed the loss of its quorum yet.
Status Judge(const Comparison& members);

// Fails if the operator's confirmation of `confirmed` does not cover the situation `now`.
Status CheckStillConfirmed(const Comparison& confirmed, const Comparison& now);

}  // namespace kvorum::recovery
