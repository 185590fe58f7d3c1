#include "server/jobs/lease_scheduler.h"

#include <utility>

#include "base/log/log.h"
#include "server/metrics.h"

namespace kvorum::server {

TimePoint LeaseScheduler::Step(TimePoint now) {
  deps_.lessor->SettlePromotion();
  if (now >= next_scan_) {
    next_scan_ = now + kLeaseExpiryScanInterval;
    Scan(now);
  }
  ProposeRevokes();
  ProposeCheckpoints();
  return next_scan_;
}

void LeaseScheduler::Scan(TimePoint now) {
  // Read first, before any state that a later term could change.
  const Term term = deps_.raft->term();
  if (!deps_.lessor->primary()) return;
  if (!deps_.raft->is_leader() || !deps_.raft->active(now)) {
    if (deps_.lessor->size() > 0) {
      LOG_WARN("Ignore the lease revoking request because current member isn't a leader",
               {"local-member-id", HexId(deps_.self)});
    }
    return;
  }
  if (term != std::exchange(term_, term)) expired_.clear();
  checkpoint_entries_left_ = kCheckpointEntriesPerScan;
  if (!expired_.empty()) return;  // Earlier revocations are still queued.
  const std::vector<LeaseId> expired = deps_.lessor->TakeExpired();
  expired_.assign(expired.begin(), expired.end());
}

void LeaseScheduler::ProposeRevokes() {
  while (!expired_.empty() && revokes_under_way_.load() < kMaxPendingRevokes) {
    const LeaseId id = expired_.front();
    expired_.pop_front();
    revokes_under_way_.fetch_add(1);
    etcdserverpb::InternalRaftRequest request;
    request.mutable_lease_revoke()->set_id(id.value());
    deps_.proposer->ProposeAsLeader(term_, std::move(request), [this, id](Error error) {
      OnRevoked(id, error);
      revokes_under_way_.fetch_sub(1);
      RunSoon();
    });
  }
}

void LeaseScheduler::OnRevoked(LeaseId id, Error error) {
  if (error == Error::kOk) leases_expired_total.Add();
  if (error == Error::kOk || error == Error::kStopped || error == Error::kNotLeader) return;
  LOG_WARN("failed to revoke lease", {"lease-id", HexId(id.value())}, {"error", TextOf(error)});
}

void LeaseScheduler::ProposeCheckpoints() {
  if (checkpoint_entries_left_ == 0 || checkpoint_under_way_.load()) return;
  const std::vector<RemainingTtl> rests = deps_.lessor->TakeCheckpoints();
  if (rests.empty()) {
    checkpoint_entries_left_ = 0;
    return;
  }
  --checkpoint_entries_left_;
  etcdserverpb::InternalRaftRequest request;
  for (const RemainingTtl& rest : rests) {
    auto* const checkpoint = request.mutable_lease_checkpoint()->add_checkpoints();
    checkpoint->set_id(rest.id.value());
    checkpoint->set_remaining_ttl(rest.remaining_seconds);
  }
  checkpoint_under_way_.store(true);
  // The lessor schedules the next checkpoint whether or not this one succeeds.
  deps_.proposer->ProposeAsLeader(term_, std::move(request), [this](Error) {
    checkpoint_under_way_.store(false);
    RunSoon();
  });
}

}  // namespace kvorum::server
