#include "server/stages/apply_stall.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

ApplyStall::State ApplyStall::Tick(const raft::RawNode& node, bool wal_stalled,
                                   bool backend_stalled, absl::FunctionRef<bool()> leader_serves) {
  // The clients of a single voter have no other member to use.
  if ((!wal_stalled && !backend_stalled) || (node.config().IsSingleton() && !node.IsLearner())) {
    stall_.reset();
    return State::kNo;
  }
  if (!stall_) stall_ = Stall{.applied = node.applied()};
  Stall& stall = *stall_;
  ++stall.probe_ticks;
  --stall.quorum_ticks;
  const bool advanced = std::exchange(stall.applied, node.applied()) != node.applied();
  const bool lags = node.applied() < std::max(node.committed(), stall.leader_commit);
  stall.lag_ticks = lags && !advanced ? stall.lag_ticks + 1 : 0;
  if (stall.lag_ticks < kLagTicks) return State::kNo;
  if (stall.quorum_ticks <= 0) return State::kAlone;
  // Members with stalled backends still respond to heartbeats, so their quorum proves too little.
  return !backend_stalled || leader_serves() ? State::kQuorumServes : State::kAlone;
}

void ApplyStall::OnProbe(uint64_t id) {
  probe_ = id;
  stall_->probe_ticks = 0;
}

bool ApplyStall::OnResponse(uint64_t id, Index commit) {
  if (probe_ != id) return false;
  probe_.reset();
  if (stall_) {
    stall_->leader_commit = std::max(stall_->leader_commit, commit);
    stall_->quorum_ticks = timeout_ticks_;
  }
  return true;
}

}  // namespace kvorum::server
