// Terms and votes, which every role handles alike.

#include "raft/raft_core.h"

namespace kvorum::raft {
namespace {

bool IsVoteRequest(const Message& m) {
  return m.type == MessageType::kVote || m.type == MessageType::kPreVote;
}

// Returns true for messages that only the leader of their term sends.
bool IsFromLeader(const Message& m) {
  return m.type == MessageType::kApp || m.type == MessageType::kHeartbeat ||
         m.type == MessageType::kSnap;
}

MessageType ResponseTo(MessageType request) {
  return request == MessageType::kVote ? MessageType::kVoteResp : MessageType::kPreVoteResp;
}

}  // namespace

void RaftCore::Step(Message m) {
  if (m.term > term_) {
    if (!AdmitHigherTerm(m)) return;
  } else if (m.term != Term(0) && m.term < term_) {
    RespondToLowerTerm(m);
    return;
  }
  if (m.type == MessageType::kHup) {
    Hup(Campaign::kTimer);
  } else if (IsVoteRequest(m)) {
    HandleVoteRequest(m);
  } else if (IsLeader()) {
    StepLeader(std::move(m));
  } else if (std::holds_alternative<Candidate>(role_)) {
    StepCandidate(std::move(m));
  } else {
    StepFollower(std::move(m));
  }
}

bool RaftCore::AdmitHigherTerm(const Message& m) {
  if (IsVoteRequest(m)) {
    // A removed or partitioned member must not disrupt a leader that is still active.
    const bool in_lease = config_.check_quorum && HasActiveLeader();
    if (in_lease && m.context.view() != kCampaignTransfer) {
      Trace(TraceLevel::kInfo, " ignored ", Name(m.type), " from ", HexId(m.from), " at term ",
            term_.value(), ": lease is not expired (remaining ticks: ",
            config_.election_timeout_ticks - election_elapsed_, ")");
      return false;
    }
  }
  // A pre-vote request and its grant carry a future term, which this member must not adopt.
  if (m.type == MessageType::kPreVote) return true;
  if (m.type == MessageType::kPreVoteResp && !m.reject) return true;
  Trace(TraceLevel::kInfo, " [term: ", term_.value(), "] received a ", Name(m.type),
        " message with higher term from ", HexId(m.from), " [term: ", m.term.value(), "]");
  const bool transfer = RevealsTransfer(m);
  BecomeFollower(m.term, IsFromLeader(m) ? m.from : kNone);
  if (transfer) transfer_ticks_ = config_.election_timeout_ticks;
  return true;
}

// Returns true if `m`, the first message of a higher term, shows that a transfer began the term.
bool RaftCore::RevealsTransfer(const Message& m) const {
  if (m.type == MessageType::kVote) return m.context.view() == kCampaignTransfer;
  if (m.term != term_ + 1) return false;
  if (IsLeader()) return lead().transferee != kNone;
  // A learner receives no vote request, and an append can overtake one. But only a transfer, or a
  // partial partition, replaces a leader that was still active.
  return IsFromLeader(m) && HasActiveLeader();
}

void RaftCore::RespondToLowerTerm(const Message& m) {
  const bool from_old_leader = m.type == MessageType::kHeartbeat || m.type == MessageType::kApp;
  if (from_old_leader && (config_.check_quorum || config_.pre_vote)) {
    // Informs a stale leader of the higher term. Otherwise a member that raised its term during a
    // partition could never rejoin: the others ignore its vote requests during the leader's lease,
    // and it ignores the leader.
    Send({.type = MessageType::kAppResp, .to = m.from});
  } else if (m.type == MessageType::kPreVote) {
    // The rejection carries the current term so that the sender catches up, even in a cluster where
    // some members do not use pre-vote.
    Send({.type = MessageType::kPreVoteResp, .to = m.from, .term = term_, .reject = true});
  }
}

void RaftCore::HandleVoteRequest(const Message& m) {
  const bool pre = m.type == MessageType::kPreVote;
  const bool can_vote =
      vote_ == m.from || (vote_ == kNone && leader() == kNone) || (pre && m.term > term_);
  const bool grant = can_vote && log_.IsUpToDate({.term = m.log_term, .index = m.index});
  const EntryId last = log_.LastEntryId();
  Trace(TraceLevel::kInfo, " [logterm: ", last.term.value(), ", index: ", last.index.value(),
        ", vote: ", HexId(vote_), "] ", grant ? "cast " : "rejected ", Name(m.type),
        grant ? " for " : " from ", HexId(m.from), " [logterm: ", m.log_term.value(),
        ", index: ", m.index.value(), "] at term ", term_.value());
  // A grant carries the requested term, and a rejection carries this member's term.
  Send(
      {.type = ResponseTo(m.type), .to = m.from, .term = grant ? m.term : term_, .reject = !grant});
  if (grant && !pre) {
    election_elapsed_ = 0;
    vote_ = m.from;
  }
}

}  // namespace kvorum::raft
