// The leader's side of linearizable reads, which begins with the confirmation of its leadership.
//
// A follower sets `reject` in its kReadIndex to request the shortcut, which etcd and earlier
// releases ignore. If the two are a quorum, the leader responds at once. It was in its term when
// the request arrived, and the follower accepts the response only in that term, so no later leader
// had been elected when the read began.

#include <algorithm>

#include "raft/raft_core.h"

namespace kvorum::raft {

bool RaftCore::IsSoleVoter() const {
  return membership_.IsSingleton() && membership_.voters.incoming.Contains(config_.id);
}

bool RaftCore::IsQuorumWith(MemberId id) const {
  return id != config_.id && membership_.voters.Contains(id) &&
         membership_.voters.Result({{config_.id, true}, {id, true}}) == quorum::VoteResult::kWon;
}

bool RaftCore::HasCommittedInTerm() const {
  const std::optional<Term> term = log_.TermAt(log_.committed());
  return term.has_value() && *term == term_;
}

uint64_t RaftCore::NumberHeartbeats() {
  if (!IsLeader() || IsSoleVoter()) return 0;
  const uint64_t number = lead().reads.TakeNumber();
  lead().reads.ReceiveAck(config_.id, number);
  return number;
}

void RaftCore::HandleReadIndex(Message m) {
  if (m.entries.size() != 1) return;
  if (m.entries[0].data.size() > ReadOnly::kMaxContextBytes) return;
  if (!HasCommittedInTerm()) {
    // Until the leader commits in its own term, its commit index may be stale, so the read waits.
    if (lead().pending_read_index.size() < ReadOnly::kMaxWaiting) {
      lead().pending_read_index.push_back(std::move(m));
    }
    return;
  }
  StartRead(std::move(m));
}

void RaftCore::StartRead(Message m) {
  const Index index = MaybeCommittedAnywhere();
  if (IsSoleVoter() || (m.reject && IsQuorumWith(m.from))) {
    RespondToRead(m, index);
    // Otherwise a round follows, so that the read does not depend on the followers' disks.
    if (index == log_.committed()) return;
  }
  ReadOnly& reads = lead().reads;
  if (!reads.Add(index, std::move(m))) return;
  reads.ReceiveAck(config_.id, reads.position());
  BroadcastHeartbeat();
}

void RaftCore::RespondToRead(const Message& request, Index index) {
  if (request.from == kNone || request.from == config_.id) {
    read_states_.push_back({.index = index, .context = request.entries[0].data});
    return;
  }
  Send({.type = MessageType::kReadIndexResp,
        .to = request.from,
        .log_term = index > log_.committed() ? term_ : Term(0),
        .index = index,
        .entries = request.entries});
}

void RaftCore::RespondToConfirmedReads() {
  const auto known = [this](const ReadOnly::Request& read) { return KnowsCommitsBefore(read); };
  for (const ReadOnly::Request& read : lead().reads.Advance(membership_.voters, known)) {
    RespondToRead(read.message, std::min(read.index, log_.committed()));
  }
}

void RaftCore::ReleasePendingReadIndex() {
  if (lead().pending_read_index.empty() || !HasCommittedInTerm()) return;
  std::vector<Message> reads;
  reads.swap(lead().pending_read_index);
  for (Message& m : reads) StartRead(std::move(m));
}

}  // namespace kvorum::raft
