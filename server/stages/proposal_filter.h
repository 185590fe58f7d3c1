#pragma once
// ProposalFilter is the leader's side of SentProposals. It announces that this leader accepts
// proposals that are bound to its term, and drops those that it must not append.
//
// The announcement is a nonzero `reject_hint` in appends and heartbeats, where etcd and earlier
// releases neither set nor read that field. It holds for the whole term and for no other, because
// a leader that restarts, possibly as another release, needs a new term to lead again.
//
// Used only by the raft loop.

#include "raft/raft.h"

namespace kvorum::server {

class ProposalFilter {
 public:
  // Returns true if `message` shows that the leader of its term accepts bound proposals.
  static bool Announces(const raft::Message& message);
  // Adds the announcement to an outgoing append or heartbeat.
  void Announce(raft::Message& message) const;
  // Returns false if `message` is a bound proposal that must be dropped.
  bool Admits(const raft::RawNode& node, const raft::Message& message);
};

}  // namespace kvorum::server
