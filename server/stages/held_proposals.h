#pragma once
// HeldProposals: writes and member changes on their way from the raft loop's inbox into the log,
// while there is no leader to take them, or the log cannot keep up.
//
// A proposal leaves in one of three ways: it enters the log, or it is failed in the wait list, as
// its deadline has passed or as it was good for one term's leader only, or there is no room for it.
// Writes keep their order, member changes theirs. Proposals that other members have forwarded wait
// here for a leader, too; their calls are not in this wait list, so they are given up in silence.
//
// Threads: the raft loop's.

#include <cstdint>
#include <deque>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/types.h"
#include "raft/raft.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

struct Proposal {
  uint64_t request_id = 0;  // in the wait list
  TimePoint deadline;
  SharedBytes data;
  // Unless 0: given up with kNotLeader when this member does not lead in this term any more, so
  // that it never reaches another leader.
  Term leads_in{0};
};

struct ConfChangeProposal {
  raftpb::ConfChange change;  // its id is the request's
  TimePoint deadline;
};

struct ForwardedProposal {
  raft::Message message;  // kProp
  TimePoint deadline;
};

// Memory that they take.
int64_t CostOf(const raft::Message& message);
int64_t CostOf(const Proposal& proposal);
int64_t CostOf(const ConfChangeProposal& proposal);

class HeldProposals {
 public:
  // `wait_list` must outlive this. At least one is held, however large.
  HeldProposals(int64_t limit_bytes, WaitList* wait_list)
      : limit_bytes_(limit_bytes), wait_list_(*wait_list) {}

  // Beyond the limit it fails with kTooManyRequests.
  void Hold(Proposal proposal);
  void Hold(ConfChangeProposal proposal);
  void Hold(ForwardedProposal proposal);

  bool empty() const { return writes_.empty() && changes_.empty() && forwarded_.empty(); }
  int64_t bytes() const { return bytes_; }

  // Those whose deadline has passed end with kDeadlineExceeded: not having entered the log, they
  // are as if they had never begun.
  void Expire(TimePoint now);
  // Those that only the leader of another term than the node's may make end with kNotLeader.
  void GiveUpDeposed(const raft::RawNode& node);
  // All writes, and member changes until one is under way: the next one raft would swallow.
  void ProposeTo(raft::RawNode& node);

 private:
  bool TakeRoom(int64_t cost);
  bool TakeRoomOrFail(uint64_t request_id, int64_t cost);
  void ProposeWritesTo(raft::RawNode& node);

  const int64_t limit_bytes_;
  WaitList& wait_list_;
  std::deque<Proposal> writes_;
  std::deque<ConfChangeProposal> changes_;
  std::deque<ForwardedProposal> forwarded_;
  int64_t bytes_ = 0;  // of all
};

}  // namespace kvorum::server
