// The ways in which a leader steps down voluntarily: a leadership transfer, a failed quorum check,
// or a call to StepDown.

#include <algorithm>
#include <utility>

#include "raft/raft_core.h"

namespace kvorum::raft {

void RaftCore::HandleTransferRequest(const Message& m, const tracker::Progress& pr) {
  if (pr.is_learner()) return;
  const MemberId target = m.from;
  if (lead().transferee == target) return;
  if (lead().transferee != kNone) AbortTransfer();
  if (target == config_.id) return;
  Trace(TraceLevel::kInfo, " [term ", term_.value(), "] starts to transfer leadership to ",
        HexId(target));
  // Restarts the timer, because the transfer is aborted after one election timeout.
  election_elapsed_ = 0;
  lead().transferee = target;
  if (pr.match() == log_.LastIndex()) {
    Send({.type = MessageType::kTimeoutNow, .to = target});
  } else {
    SendAppend(target);
  }
}

void RaftCore::AbortTransfer() {
  Trace(TraceLevel::kInfo, " [term ", term_.value(), "] abort transferring leadership to ",
        HexId(lead().transferee));
  lead().transferee = kNone;
}

MemberId RaftCore::BestTransferee(std::span<const MemberId> but) const {
  if (!IsLeader()) return kNone;
  // A quorum check clears recent_active, so members active in the previous interval also qualify.
  const auto rank = [](const tracker::Progress& pr) {
    return std::pair(pr.recent_active(), pr.match());
  };
  MemberId best = kNone;
  const tracker::Progress* best_pr = nullptr;
  for (MemberId id : membership_.voters.incoming) {
    const tracker::Progress& pr = progress_.at(id);
    if (id == config_.id || !(pr.recent_active() || pr.was_active())) continue;
    if (std::find(but.begin(), but.end(), id) != but.end()) continue;
    if (best_pr != nullptr && rank(pr) <= rank(*best_pr)) continue;
    best = id;
    best_pr = &pr;
  }
  return best;
}

void RaftCore::StepDown() {
  if (!IsLeader() || IsSoleVoter()) return;
  Trace(TraceLevel::kInfo, " stepped down to follower on request");
  BecomeFollower(term_, kNone);
}

void RaftCore::CheckQuorum() {
  if (!tracker::QuorumActive(membership_, progress_)) {
    Trace(TraceLevel::kWarning, " stepped down to follower since quorum is not active");
    BecomeFollower(term_, kNone);
    return;
  }
  for (auto& [id, pr] : progress_) {
    if (id != config_.id) pr.StartActivityInterval();
  }
}

}  // namespace kvorum::raft
