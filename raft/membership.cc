// Applies configuration changes.

#include "base/check.h"
#include "raft/raft_core.h"

namespace kvorum::raft {

confchange::ProgressLimits RaftCore::limits() const {
  return {.max_inflight_messages = config_.max_inflight_messages,
          .max_inflight_bytes = config_.max_inflight_bytes};
}

confchange::Result RaftCore::Changed(confchange::Result from, const ConfChangeV2& change) const {
  StatusOr<confchange::Result> to =
      confchange::Changer(std::move(from), log_.LastIndex(), limits()).Apply(change);
  // Every member applies a committed change, so a member that cannot apply it has diverged.
  CHECK(to.ok()) << "a committed configuration change cannot be applied: " << to.status().message();
  return *std::move(to);
}

bool RaftCore::CanApply(const ConfChangeV2& change) const {
  return confchange::Changer({.config = membership_, .progress = progress_}, log_.LastIndex(),
                             limits())
      .Apply(change)
      .ok();
}

ConfState RaftCore::ApplyConfChange(Index index, const ConfChangeV2& change) {
  ForgetSuperseded(index);
  if (!superseded_.empty()) {
    // The backend is still applying entries that precede a received snapshot, and needs the
    // configuration at its own index.
    confchange::Result& members = superseded_.front().members;
    members = Changed(std::move(members), change);
    return members.config.ToConfState();
  }
  return SwitchTo(Changed({.config = membership_, .progress = progress_}, change));
}

// Drops the configurations that are obsolete once the backend has reached `index`.
void RaftCore::ForgetSuperseded(Index index) {
  while (!superseded_.empty() && superseded_.front().by < index) superseded_.pop_front();
}

ConfState RaftCore::SwitchTo(confchange::Result to) {
  membership_ = std::move(to.config);
  progress_ = std::move(to.progress);
  Trace(TraceLevel::kInfo, " switched to configuration ", membership_.ToString());
  ConfState state = membership_.ToConfState();
  if (!IsLeader()) return state;

  const tracker::Progress* self = FindProgress(config_.id);
  if (self == nullptr || self->is_learner()) {
    // By default the leader continues without a vote until another member takes over, which keeps
    // the cluster available.
    if (config_.step_down_on_removal) BecomeFollower(term_, kNone);
    return state;
  }
  if (membership_.voters.incoming.empty()) return state;
  // A smaller quorum may already have acknowledged the pending entries and reads.
  if (MaybeCommit()) {
    BroadcastAppend();
  } else {
    for (const auto& [id, pr] : progress_) {
      if (id != config_.id) MaybeSendAppend(id, /*send_if_empty=*/false);
    }
  }
  RespondToConfirmedReads();
  if (lead().transferee != kNone && !membership_.voters.Contains(lead().transferee)) {
    AbortTransfer();
  }
  return state;
}

// Proposes to leave the joint configuration once the change that entered it is applied. Runs after
// every applied batch, because the proposal may be lost, or rejected during a leadership transfer.
void RaftCore::MaybeLeaveJoint() {
  if (!membership_.auto_leave || log_.applied() < lead().pending_conf_index) return;
  Message m{.type = MessageType::kProp, .from = config_.id};
  m.entries.push_back({.type = EntryType::kConfChangeV2});
  if (Propose(std::move(m)) == ProposeResult::kOk) {
    Trace(TraceLevel::kInfo, " initiating automatic transition out of joint configuration ",
          membership_.ToString());
  }
}

}  // namespace kvorum::raft
