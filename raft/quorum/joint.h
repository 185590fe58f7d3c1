#pragma once
// A joint configuration: two voter sets whose majorities must both agree. When no change is in
// progress, `outgoing` is empty and only `incoming` counts.

#include <string>

#include "raft/quorum/majority.h"

namespace kvorum::raft::quorum {

struct JointConfig {
  MajorityConfig incoming;
  MajorityConfig outgoing;

  bool IsJoint() const { return !outgoing.empty(); }
  bool Contains(MemberId id) const { return incoming.Contains(id) || outgoing.Contains(id); }
  // Returns the union of both sets.
  MajorityConfig Ids() const;

  // Returns the lower of the two sets' committed indexes.
  uint64_t CommittedIndex(AckedFn acked) const;
  // Returns kLost if the vote is lost in either set, and kWon if it is won in both.
  VoteResult Result(const Votes& votes) const;

  // Returns, for example, "(1 2 3)" or "(1 2)&&(1 2 3)".
  std::string ToString() const;

  friend bool operator==(const JointConfig&, const JointConfig&) = default;
};

}  // namespace kvorum::raft::quorum
