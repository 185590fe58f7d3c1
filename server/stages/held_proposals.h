#pragma once
// HeldProposals buffers writes and membership changes between the raft loop's inbox and the Raft
// log, while there is no leader or the log cannot keep up.
//
// A proposal is either passed to Raft or failed in the wait list. It fails if its deadline passes,
// if it was valid only for the leader of one term, or if the buffer is full. Writes keep their
// order, and so do membership changes. Proposals forwarded by other members also wait here for a
// leader. They are not in this member's wait list, so they are dropped silently.
//
// Used only by the raft loop.

#include <cstdint>
#include <deque>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/types.h"
#include "raft/raft.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class SentProposals;

struct Proposal {
  uint64_t request_id = 0;  // The request's ID in the wait list.
  TimePoint deadline;
  SharedBytes data;
  // If not 0, the proposal fails with kNotLeader once this member is no longer the leader of this
  // term, so that it never reaches another leader.
  Term required_leader_term{0};
  // If false, the proposal is not repeated after a loss, because it depends on its neighbors.
  bool repeatable = true;
};

struct ConfChangeProposal {
  raftpb::ConfChange change;  // Its `id` is the request ID.
  TimePoint deadline;
  std::vector<MemberId> expected_voters;  // See MemberChange.
};

struct ForwardedProposal {
  raft::Message message;  // Always of type kProp.
  TimePoint deadline;
};

// These return the memory that their argument uses, in bytes.
int64_t CostOf(const raft::Message& message);
int64_t CostOf(const Proposal& proposal);
int64_t CostOf(const ConfChangeProposal& proposal);

class HeldProposals {
 public:
  // Both pointers must outlive this. An empty buffer accepts a proposal of any size.
  HeldProposals(int64_t limit_bytes, WaitList* wait_list, SentProposals* pending)
      : limit_bytes_(limit_bytes), wait_list_(*wait_list), pending_(*pending) {}

  // Buffers the proposal, or fails it with kTooManyRequests if that would exceed the limit.
  void Hold(Proposal proposal);
  void Hold(ConfChangeProposal proposal);
  void Hold(ForwardedProposal proposal);
  // Buffers the writes that an earlier leader has lost, ahead of all others. They may exceed the
  // limit, because SentProposals has its own.
  void HoldLost();

  bool empty() const { return writes_.empty() && changes_.empty() && forwarded_.empty(); }
  int64_t bytes() const { return bytes_; }

  // Fails expired proposals with kDeadlineExceeded. They are in no Raft log that can commit, so
  // they are certain to have no effect.
  void Expire(TimePoint now);
  // Fails proposals with kNotLeader if `node` is not the leader in `required_leader_term`.
  void GiveUpDeposed(const raft::RawNode& node);
  // Fails the writes whose clients have gone. These could overwrite a retry at another member.
  void GiveUpCancelled();
  // Proposes all writes, and membership changes until one is pending, because Raft would silently
  // drop a second one.
  void ProposeTo(raft::RawNode& node);

 private:
  bool TryReserve(int64_t cost);
  bool ReserveOrFail(uint64_t request_id, int64_t cost);
  template <typename Queue, typename Predicate>
  void FailIf(Queue& queue, Error error, Predicate fails);
  void ProposeWritesTo(raft::RawNode& node);

  const int64_t limit_bytes_;
  WaitList& wait_list_;
  SentProposals& pending_;
  std::deque<Proposal> writes_;
  std::deque<ConfChangeProposal> changes_;
  std::deque<ForwardedProposal> forwarded_;
  int64_t bytes_ = 0;  // Total size of the three queues.
};

}  // namespace kvorum::server
