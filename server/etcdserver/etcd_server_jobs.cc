// EtcdServer's background work: timer and maintenance jobs, and the handling of a new leader, a
// received snapshot and this member's removal.

#include <memory>
#include <utility>

#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "server/etcdserver/etcd_server.h"
#include "server/fatal.h"

namespace kvorum::server {
namespace {

constexpr Duration kExpireInterval = std::chrono::seconds(1);
// A shorter stay at the memory limit is ordinary backpressure.
constexpr Duration kMemoryLimitGrace = std::chrono::seconds(10);
constexpr Duration kMemoryCheckInterval = std::chrono::seconds(1);
constexpr Duration kRemovedGrace = std::chrono::seconds(1);
// How long and how often a starting member checks for connected peers.
constexpr Duration kAdvanceWindow = std::chrono::seconds(5);
constexpr Duration kAdvancePoll = std::chrono::milliseconds(50);

metrics::Gauge& snapshot_in_progress =
    metrics::Default().AddGauge("etcd_server_snapshot_apply_in_progress_total",
                                "1 if the server is applying the incoming snapshot. 0 if none.");

}  // namespace

// Jobs that are due at the same time run in this order.
void EtcdServer::AddJobs() {
  timers_.Add(peer_view_);
  timers_.Add(url_check_);
  timers_.Add(versions_.first_proposal_gate());
  timers_.Add(publisher_);
  versions_.AddMonitors(timers_);
  timers_.Add(
      [this, until = TimePoint()](TimePoint now) mutable { return AdvanceTicks(now, &until); });
  timers_.Add([this, below_at = deps_.clock->Now()](TimePoint now) mutable {
    return ReportMemoryLimit(now, &below_at);
  });
  timers_.Add(delayed_);
  timers_.Add(lease_scheduler_);
  timers_.Add(transfers_);
  timers_.Add(peers_.snapshot_dispatcher());
  // While the raft loop is active, it expires the reads itself.
  timers_.Add([this](TimePoint now) {
    if (!raft_.active(now)) read_index_.Expire(now);
    return now + kExpireInterval;
  });
  compactions_.AddAutoCompaction(timers_, maintenance_);
  corruption_.AddJobs();
  maintenance_.Add(versions_.older_cluster_check());
  compactions_.AddJobs(maintenance_);
  maintenance_.Add(versions_.downgrade_files());
  space_.AddPurgers(maintenance_);
  maintenance_.Add(exchange_);
  maintenance_.Add(peers_.checkpoint_inbox());
  maintenance_.Add(directory_ids_);
  maintenance_.Add(space_.guard());
  maintenance_.Add(reads_);
  space_.AddFlush(maintenance_);
}

// A new leader knows all leases only at this point, when it has applied everything that its
// predecessors committed.
void EtcdServer::OnTermStarted(Term term) {
  if (!raft_.is_leader() || raft_.term() != term) return;
  state_->lessor().Promote(std::chrono::milliseconds(config_.election_timeout_ms));
  // The raft loop may have lost leadership meanwhile, and its Demote may have run before Promote.
  if (!raft_.is_leader()) state_->lessor().Demote();
  lease_scheduler_.RunSoon();  // Spreads out the expiry times if there are many leases.
  versions_.monitor().RunSoon();
  peer_view_.RunSoon();
  extensions_.observers().Notify(&ApplyObserver::OnElected);
}

Status EtcdServer::Install(const raft::Snapshot& snapshot) {
  const Index index = snapshot.metadata.index;
  snapshot_in_progress.Set(1);
  if (exchange_.IsNew(index)) {
    versions_.older_entries().OnSnapshot(snapshot.data.view());
    LOG_INFO("applying snapshot", {"current-applied-index", apply_.applied().value()},
             {"incoming-leader-snapshot-index", index.value()},
             {"incoming-leader-snapshot-term", snapshot.metadata.term.value()});
  }
  versions_.downgrade_files().OnReplaced();
  const Status installed = exchange_.Install(index);
  if (absl::IsResourceExhausted(installed) || absl::IsUnavailable(installed)) return installed;
  if (!installed.ok()) {
    Fatal("failed to build the RocksDB backend from a received snapshot", {{"error", installed}});
  }
  peers_.OnMembersReplaced();
  extensions_.observers().Notify(&ApplyObserver::OnSnapshot, index, snapshot.metadata.term);
  compactions_.runner().RunSoon();
  exchange_.RunSoon();
  directory_ids_.RunSoon();
  snapshot_in_progress.Set(0);
  LOG_INFO("applied snapshot", {"current-applied-index", index.value()},
           {"incoming-leader-snapshot-index", index.value()},
           {"incoming-leader-snapshot-term", snapshot.metadata.term.value()});
  return installed;
}

// Exits after a grace period, so that peers can learn that the change was applied here. The
// writes that were applied together with the removal are still confirmed.
void EtcdServer::OnRemoved() {
  raft_.SetRemoved();
  read_index_.Close(Error::kStopped);
  LOG_WARN("server error", {"error", "the member has been permanently removed from the cluster"});
  LOG_WARN("data-dir used by this member must be removed",
           {"advice",
            "move it aside, and delete it only once the other members are known to have all of its "
            "writes"});
  delayed_.After(kRemovedGrace, [this] {
    if (delayed_.closed()) return;  // The server is already stopping.
    publisher_.Stop();
    if (deps_.on_end) deps_.on_end();
  });
}

// Shortens the leaderless period of members that start together. A member with fewer than two
// connected peers does not fast-forward, because its election would only be disruptive.
TimePoint EtcdServer::AdvanceTicks(TimePoint now, TimePoint* until) {
  if (deps_.peers == nullptr || !config_.initial_election_tick_advance) return TimePoint::max();
  if (*until == TimePoint()) *until = now + kAdvanceWindow;
  int active = 0;
  for (const MemberInfo& member : state_->membership().Members()) {
    if (member.id != identity_.member && deps_.peers->ActiveSince(member.id)) ++active;
  }
  if (active <= 1) return now < *until ? now + kAdvancePoll : TimePoint::max();
  const int ticks = static_cast<int>(config_.election_ticks()) - 2;
  LOG_INFO("initialized peer connections; fast-forwarding election ticks",
           {"local-member-id", HexId(identity_.member)}, {"forward-ticks", ticks},
           {"active-remote-members", active});
  raft_.Run([ticks](raft::RawNode& node) {
    if (node.leader() != raft::kNone) return;
    for (int i = 0; i < ticks; ++i) node.Tick();
  });
  return TimePoint::max();
}

TimePoint EtcdServer::ReportMemoryLimit(TimePoint now, TimePoint* below_at) {
  if (!deps_.memory->exists()) return TimePoint::max();
  if (!deps_.memory->Reached()) {
    *below_at = now;
    conditions_.Clear(ConditionType::kMemoryLimit);
  } else if (now - *below_at >= kMemoryLimitGrace) {
    std::string detail =
        StrCat("The limit is ", HumanBytes(config_.memory_limit_bytes),
               ", and the key index takes ", HumanBytes(state_->store()->index_bytes()), ".");
    if (const int64_t reserved = deps_.memory->reserved(); reserved > 0) {
      detail += StrCat(" The expiry of the largest lease needs ", HumanBytes(reserved), ".");
    }
    conditions_.Raise({.type = ConditionType::kMemoryLimit,
                       .members = {identity_.member},
                       .detail = std::move(detail)});
  }
  return now + kMemoryCheckInterval;
}

}  // namespace kvorum::server
