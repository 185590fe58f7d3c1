// EtcdServer's background work: the list of its jobs, and the handling of a new leader, a
// received snapshot and this member's removal.

#include <memory>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "server/etcdserver/etcd_server.h"
#include "server/fatal.h"
#include "server/jobs/abstention.h"
#include "server/jobs/cache_sizer.h"
#include "server/jobs/tick_advance.h"

namespace kvorum::server {
namespace {

constexpr Duration kExpireInterval = std::chrono::seconds(1);
constexpr Duration kRemovedGrace = std::chrono::seconds(1);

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
  timers_.Add(std::make_unique<TickAdvance>(config_, state_->membership(), deps_.peers, raft_));
  timers_.Add([this](TimePoint now) { return health_.CheckMemory(now); });
  // Locked pages cannot be returned to the kernel. Under a derived limit, the cache does not
  // borrow either, because other processes may share the cgroup.
  if (deps_.memory->exists() && !config_.memory_mlock && config_.cgroup_memory_bytes == 0) {
    timers_.Add(std::make_unique<CacheSizer>(state_->store(), deps_.memory));
  }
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
  maintenance_.Add(versions_.snap_db());
  space_.AddPurgers(maintenance_);
  maintenance_.Add(exchange_);
  maintenance_.Add(peers_.checkpoint_inbox());
  maintenance_.Add(directory_ids_);
  maintenance_.Add(std::make_unique<Abstention>(*deps_.env, DataPaths::Of(config_).member,
                                                state_->membership(), conditions_, raft_));
  maintenance_.Add(quarantine_);
  maintenance_.Add(space_.guard());
  maintenance_.Add(reads_);
  space_.AddFlush(maintenance_);
}

// A new leader knows all leases only at this point, when it has applied everything that its
// predecessors committed.
void EtcdServer::OnTermStarted(Term term) {
  if (!raft_.is_leader() || raft_.term() != term) return;
  // Raft also turns a refused membership change into an empty entry. A second promotion would let
  // clients renew a lease whose revocation is already in the Raft log.
  if (std::exchange(last_term_led_, term) == term) return;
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
  versions_.snap_db().OnReplaced();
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
  publisher_.OnSnapshotInstalled();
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

}  // namespace kvorum::server
