#pragma once
// RaftFence takes a member out of every quorum, because nothing that it writes would survive a
// restart. The raft loop consults it for each message and tick.
//
// A fenced member neither votes, campaigns nor acknowledges appends or heartbeats. It still accepts
// the leader's entries and commit index, so that a snapshot of it is as recent as possible, and it
// can still request a read index. A response to that request proves that the leader has a quorum
// without this member.
//
// An outvoted member (health/quarantine.h) does not lead either, and refuses a snapshot, which
// would replace what may be the only copy of some writes. It stays in the quorum while it can store
// the leader's entries, so the states can converge. It is no full substitute for a healthy voter:
// if the leader fails after a commit that only this member has acknowledged, it must not vote for
// the shorter logs, and no leader is elected until the former one returns (docs/corruption.md).

#include <atomic>
#include <vector>

#include "raft/raft.h"
#include "server/stages/successor.h"

namespace kvorum::server {

class RaftFence {
 public:
  // These two methods are thread-safe. To Raft, a fence that is lifted was a loss of messages, and
  // the next tick of DiskStall allows campaigns again.
  void Set(bool raised) { raised_.store(raised); }
  bool raised() const { return raised_.load(); }
  // These three are thread-safe too. See OwnFacts for `ahead`.
  void SetOutvoted(bool outvoted) { outvoted_.store(outvoted); }
  bool outvoted() const { return outvoted_.load(); }
  // Returns true if the member is outvoted and acknowledges neither appends nor heartbeats.
  bool WithholdsAcks(bool ahead) const { return outvoted() && (ahead || refused_snapshot_.load()); }

  // Returns false if an incoming message must be dropped.
  bool Accepts(const raft::Message& message);
  // Removes the outgoing messages that must not be sent.
  void Filter(std::vector<raft::Message>* messages, bool ahead) const;
  // Gives up the leadership and prevents campaigns. The only voter remains the leader, so that it
  // applies its committed entries and serves reads.
  void Enforce(raft::RawNode& node, const SuccessorChoice& choose) const;

 private:
  std::atomic<bool> raised_ = false;
  std::atomic<bool> outvoted_ = false;
  std::atomic<bool> refused_snapshot_ = false;  // Since the member was outvoted.
};

}  // namespace kvorum::server
