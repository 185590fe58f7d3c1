#include "server/stages/apply_stall.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

OwnFacts ApplyStall::Tick(const raft::RawNode& node, OwnFacts facts,
                          absl::FunctionRef<bool(Index)> voter_serves) {
  ++probe_ticks_;
  --quorum_ticks_;
  const bool advanced = std::exchange(applied_, node.applied()) != node.applied();
  const bool lags = applied_ < std::max(node.committed(), leader_commit_);
  lag_ticks_ = lags && !advanced ? lag_ticks_ + 1 : 0;
  quiet_ticks_ = advanced ? 0 : quiet_ticks_ + 1;
  if (advanced) ahead_ = false;
  facts.ahead = ahead_;

  const bool outside_quorum = facts.wal_stalled || facts.fenced;
  const bool explained = outside_quorum || facts.backend_stalled || facts.disk_full;
  troubled_ = explained || facts.space_low || lag_ticks_ >= timeout_ticks_;
  facts.blocked = facts.others_serve = false;
  // The clients of a single voter have no other member to use.
  if (node.config().IsSingleton() && !node.IsLearner()) return facts;

  facts.blocked = lag_ticks_ >= (explained ? kLagTicks : kUnexplainedLagTimeouts * timeout_ticks_);
  if (!facts.blocked && !facts.fenced && !facts.disk_full && !facts.space_low) return facts;
  // A leader sends no probes. It has a quorum, but may be the reason why nothing is committed.
  const bool leads = node.role() == raft::Role::kLeader;
  const bool has_quorum = leads ? !facts.blocked && !outside_quorum : quorum_ticks_ > 0;
  facts.others_serve =
      has_quorum && (outside_quorum || voter_serves(facts.blocked ? applied_ : Index(0)));
  return facts;
}

bool ApplyStall::WantsProbe() const {
  if (!troubled_) return quiet_ticks_ >= kIdleProbeTimeouts * timeout_ticks_;
  return !probe_ || probe_ticks_ >= timeout_ticks_;
}

void ApplyStall::OnProbe(uint64_t id) {
  probe_ = id;
  applied_at_probe_ = applied_;
  probe_ticks_ = quiet_ticks_ = 0;
}

bool ApplyStall::OnResponse(uint64_t id, Index commit) {
  if (probe_ != id) return false;
  probe_.reset();
  ahead_ = commit < applied_at_probe_;
  leader_commit_ = std::max(leader_commit_, commit);
  // The response to an idle member's probe may count a member that is about to leave the quorum.
  if (troubled_) quorum_ticks_ = timeout_ticks_;
  return true;
}

}  // namespace kvorum::server
