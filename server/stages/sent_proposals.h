#pragma once
// SentProposals passes this member's writes to Raft, and remembers them until they are applied,
// so that it can repeat a write that provably cannot commit (docs/design/replication.md).
//
// A remembered write is bound to a term: it is appended in that term, or never. Either this member
// has appended it as the leader, or it has forwarded it in a kProp with a term, which only the
// leader of that term accepts. Terms in a log never decrease. A request that still waits after an
// entry of a later term has been applied is therefore lost, unless a snapshot came in between.
//
// Only a leader that has announced its support (ProposalFilter) receives bound writes. Any other
// leader may forward a write to its successor, so such a write is never repeated.
//
// A broken connection loses a batch within a term. At each tick, a follower therefore queries the
// leader about its pending batches, and sends those again that have not arrived. Safety does not
// depend on the response, because the leader admits each batch only once. The query follows the
// batches on their connection, so a slow link causes no copies, as a timer would.
//
// Used only by the raft loop.

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "base/types.h"
#include "raft/raft.h"
#include "server/stages/held_proposals.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class SentProposals {
 public:
  // At most `limit_bytes` are remembered, or one write of any size. Further writes are proposed
  // only once. `wait_list` must outlive this. `send` passes a message to the leader.
  SentProposals(int64_t limit_bytes, const WaitList* wait_list,
                std::function<void(raft::Message)> send)
      : limit_bytes_(limit_bytes), wait_list_(*wait_list), send_(std::move(send)) {}

  // Appends or forwards `writes`, either all or none. It may move their data.
  raft::ProposeResult Propose(raft::RawNode& node, std::deque<Proposal>& writes);
  // Handles the leader's announcement or loss report, if `message` is one.
  void OnMessage(const raft::RawNode& node, const raft::Message& message);
  // Forgets the writes whose requests have ended, and queries the leader about the others.
  void Tick(const raft::RawNode& node);
  // Forgets all writes, because the leader's snapshot may contain any of them.
  void OnSnapshot();
  // Records that an entry of `term` is applied, and that the wait list has received the results of
  // all entries before it.
  void OnTermApplied(Term term) { applied_term_ = term; }
  // Removes the writes that can no longer commit. Returns those whose requests still wait, in their
  // original order.
  std::vector<Proposal> TakeLost();

  int64_t bytes() const { return bytes_; }

 private:
  struct Write {
    Proposal proposal;
    Term term;
    // The ID of the batch in which it was forwarded, or 0. That is the batch's first request ID, so
    // it is unique across restarts.
    uint64_t batch = 0;
    uint64_t generation = 0;  // All copies of a batch must carry the same; see ProposalFilter.
    uint64_t sent_after = 0;  // The number of queries before its latest transmission.
  };

  bool Fits(int64_t cost) const { return writes_.empty() || bytes_ + cost <= limit_bytes_; }
  bool Waits(const Write& write) const { return wait_list_.HasWaiter(write.proposal.request_id); }
  bool MayBind(const raft::RawNode& node, const std::deque<Proposal>& writes) const;
  void Forward(const raft::RawNode& node, std::deque<Proposal>& writes);
  void QueryLosses(const raft::RawNode& node);
  void Resend(const raft::RawNode& node, const raft::Message& report);
  void Remember(Write write);
  Write PopOldest();

  const int64_t limit_bytes_;
  const WaitList& wait_list_;
  const std::function<void(raft::Message)> send_;
  std::deque<Write> writes_;  // In the order proposed, and thus by term.
  int64_t bytes_ = 0;
  Term applied_term_;
  Term announced_term_;      // The latest term whose leader accepts bound writes.
  uint64_t generation_ = 0;  // The latest that this leader has announced.
  uint64_t queries_ = 0;
};

}  // namespace kvorum::server
