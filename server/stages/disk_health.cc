#include "server/stages/disk_health.h"

#include <algorithm>

#include "base/check.h"
#include "base/log/log.h"

namespace kvorum::server {

void DiskStall::Begun(size_t writes) { unfinished_ += writes; }

void DiskStall::Finished(size_t writes) {
  CHECK_LE(writes, unfinished_);
  unfinished_ -= writes;
  awaited_ -= std::min(awaited_, writes);
  if (writes > 0) silent_ticks_ = 0;
}

void DiskStall::CommitSyncFinished() {
  syncing_commit_ = false;
  silent_ticks_ = 0;
}

DiskStall::Advice DiskStall::Advance(bool holds_up) {
  silent_ticks_ = unfinished_ > 0 || syncing_commit_ ? silent_ticks_ + 1 : 0;
  if (!stalled() || !holds_up) {
    handing_over_ticks_ = 0;
    return Advice::kNone;
  }
  const int tick = handing_over_ticks_++;
  if (tick == 0) return Advice::kHandOver;
  if (tick < options_.election_timeout_ticks) return Advice::kNone;
  handing_over_ticks_ = 0;
  return Advice::kStepDown;
}

void DiskStall::Report() {
  if (overdue()) {
    if (reported_ticks_ == 0) {
      LOG_WARN("WAL writes have stalled; the disk is overloaded or failing",
               {"took", silent_ticks_ * options_.tick_interval},
               {"expected-duration", options_.election_timeout_ticks * options_.tick_interval},
               {"unfinished-writes", unfinished_ + (syncing_commit_ ? 1 : 0)});
    }
    reported_ticks_ = silent_ticks_;
  } else if (reported_ticks_ > 0) {
    LOG_INFO("WAL writes have resumed after a stall",
             {"took", reported_ticks_ * options_.tick_interval});
    reported_ticks_ = 0;
  }
}

bool DiskStall::HoldsUpCluster(const raft::RawNode& node) const {
  if (node.role() != raft::Role::kLeader) return false;
  if (node.committed() > node.appliable_index()) return true;
  // The followers have applied the change, so a quorum of the former voters may no longer exist.
  if (syncing_commit_) return !node.config().IsSingleton();
  if (!BlocksRaft()) return false;
  size_t others = 0;
  for (const auto& [id, progress] : node.GetStatus().progress) {
    const bool active = progress.recent_active() || progress.was_active();
    if (id != node.id() && !progress.is_learner() && active) ++others;
  }
  return others > node.config().voters.incoming.size() / 2;
}

void DiskStall::Tick(raft::RawNode& node, bool confirmed, const SuccessorChoice& choose) {
  confirmed_ = confirmed;
  const Advice advice = Advance(HoldsUpCluster(node));
  Report();
  node.SetMayCampaign(!stalled() || node.config().IsSingleton());
  if (advice == Advice::kHandOver) {
    const MemberId target = choose({});
    LOG_WARN("transferring leadership because WAL writes have stalled",
             {"local-member-id", HexId(node.id())}, {"transferee-member-id", HexId(target)});
    if (target != raft::kNone) node.TransferLeader(target);
  } else if (advice == Advice::kStepDown) {
    LOG_WARN(
        "stepping down because WAL writes have stalled and the leadership transfer did not "
        "complete",
        {"local-member-id", HexId(node.id())});
    node.StepDown();
  }
}

LeadershipOffers LeadershipOffers::ForFullDisk() {
  return LeadershipOffers(Options{
      .log_message =
          "transferring leadership because there is not enough disk space to apply entries"});
}

LeadershipOffers LeadershipOffers::ForStalledBackend(int election_timeout_ticks) {
  return LeadershipOffers(Options{
      .log_message = "transferring leadership because the disk of the data directory has stalled",
      .awaits_entry = true,
      .pause_ticks = kStallPauseTimeouts * election_timeout_ticks});
}

void LeadershipOffers::Tick(raft::RawNode& node, bool faulty, const SuccessorChoice& choose) {
  if (!faulty) applied_before_fault_ = node.applied();
  const bool idle = options_.awaits_entry && node.committed() == applied_before_fault_;
  if (!faulty || idle || node.role() != raft::Role::kLeader) {
    ticks_to_wait_ = 0;
    return tried_.clear();
  }
  if (ticks_to_wait_ > 0) --ticks_to_wait_;
  // The transferee has an election timeout to take over.
  if (ticks_to_wait_ > 0 || node.transferee() != raft::kNone) return;
  const MemberId target = choose({.except = tried_});
  if (target == raft::kNone) {
    if (!tried_.empty()) ticks_to_wait_ = options_.pause_ticks;
    return tried_.clear();
  }
  LOG_WARN(options_.log_message, {"local-member-id", HexId(node.id())},
           {"transferee-member-id", HexId(target)});
  tried_.push_back(target);
  node.TransferLeader(target);
}

}  // namespace kvorum::server
