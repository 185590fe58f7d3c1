// A member's work of its own accord: the jobs on its timers and in its maintenance, and what
// follows from a new leader, a received snapshot or its own removal.

#include <memory>
#include <utility>

#include "base/check.h"
#include "base/log.h"
#include "base/metrics.h"
#include "server/etcd_server.h"
#include "server/fatal.h"
#include "server/jobs/auto_compactor.h"
#include "server/jobs/downgrade_monitor.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

constexpr Duration kPurgeInterval = std::chrono::seconds(30);
// So that a restart has little to apply again, however slowly a snapshot's count is reached.
constexpr Duration kFlushInterval = std::chrono::seconds(30);
// Cached rows that nobody reads stay for up to twice that. The allocator keeps their pages for ten
// seconds more, and the memory of a list is to be back within thirty.
constexpr Duration kForgetInterval = std::chrono::seconds(7);
constexpr Duration kExpireInterval = std::chrono::seconds(1);
constexpr Duration kRemovedGrace = std::chrono::seconds(1);
// When a member starts, for how long and how often it looks for the others.
constexpr Duration kAdvanceWindow = std::chrono::seconds(5);
constexpr Duration kAdvancePoll = std::chrono::milliseconds(50);

metrics::Gauge& snapshot_in_progress =
    metrics::Default().AddGauge("etcd_server_snapshot_apply_in_progress_total",
                                "1 if the server is applying the incoming snapshot. 0 if none.");

}  // namespace

void EtcdServer::AddJobs() {
  timers_.Add(publisher_);
  timers_.Add(versions_);
  const VersionMonitor::Parts of_members{.membership = &state_->membership(),
                                         .raft = &raft_,
                                         .proposer = &proposer_,
                                         .peers = deps_.peers};
  timers_.Add(std::make_unique<DowngradeMonitor>(of_members, config_.downgrade_check_time));
  timers_.Add(
      [this, until = TimePoint()](TimePoint now) mutable { return AdvanceTicks(now, &until); });
  timers_.Add(delayed_);
  timers_.Add(lease_scheduler_);
  timers_.Add(transfers_);
  // Otherwise the raft loop does it.
  timers_.Add([this](TimePoint now) {
    if (!raft_.active(now)) read_index_.Expire(now);
    return now + kExpireInterval;
  });
  AddAutoCompaction();
  corruption_.AddJobs();
  maintenance_.Add(compactions_);
  maintenance_.Add(defragmenter_);
  maintenance_.Add(downgrade_files_);
  maintenance_.Add([this](TimePoint now) { return PurgeFiles(now); });
  maintenance_.Add(exchange_);
  maintenance_.Add([this](TimePoint now) { return room_.Step(now); });
  maintenance_.Add([this](TimePoint now) {
    state_->store()->ForgetUnread();
    return now + kForgetInterval;
  });
  flush_job_ = &maintenance_.Add([this](TimePoint now) { return FlushStore(now); });
}

void EtcdServer::AddAutoCompaction() {
  const auto retention =
      ParseCompactionRetention(config_.auto_compaction_mode, config_.auto_compaction_retention);
  CHECK(retention.ok()) << retention.status();  // OpenStepped has looked
  auto compactor = AutoCompactor::New(
      *retention, {.revision = [this] { return state_->store()->current_revision(); },
                   .leads = [this] { return raft_.is_leader(); },
                   .compact =
                       [this](Revision revision, OnDone done) {
                         etcdserverpb::InternalRaftRequest request;
                         request.mutable_compaction()->set_revision(revision.value());
                         proposer_.ProposeOwn(std::move(request), std::move(done));
                       }});
  if (compactor != nullptr) timers_.Add(std::move(compactor));
}

// Only now has a new leader everything its predecessors committed, so only now does it know all
// leases.
void EtcdServer::OnTermStarted(Term term) {
  if (!raft_.is_leader() || raft_.term() != term) return;
  state_->lessor().Promote(std::chrono::milliseconds(config_.election_timeout_ms));
  // The loop may have lost the leadership meanwhile, and its demotion come first.
  if (!raft_.is_leader()) state_->lessor().Demote();
  lease_scheduler_.RunSoon();  // which spreads expiries, if there are many leases
  versions_.RunSoon();
}

Status EtcdServer::Install(const raft::Snapshot& snapshot) {
  const Index index = snapshot.metadata.index;
  snapshot_in_progress.Set(1);
  if (exchange_.IsNew(index)) {
    LOG_INFO("applying snapshot", {"current-applied-index", apply_.applied().value()},
             {"incoming-leader-snapshot-index", index.value()},
             {"incoming-leader-snapshot-term", snapshot.metadata.term.value()});
  }
  downgrade_files_.OnReplaced();
  const Status installed = exchange_.Install(index);
  if (absl::IsResourceExhausted(installed) || absl::IsUnavailable(installed)) return installed;
  if (!installed.ok()) {
    Fatal("failed to build the store from a received snapshot", {{"error", installed}});
  }
  peers_.OnMembersReplaced();
  compactions_.RunSoon();
  exchange_.RunSoon();
  snapshot_in_progress.Set(0);
  LOG_INFO("applied snapshot", {"current-applied-index", index.value()},
           {"incoming-leader-snapshot-index", index.value()},
           {"incoming-leader-snapshot-term", snapshot.metadata.term.value()});
  return installed;
}

// The others get time to hear that the change was applied here.
void EtcdServer::OnRemoved() {
  LOG_WARN("server error", {"error", "the member has been permanently removed from the cluster"});
  LOG_WARN("data-dir used by this member must be removed");
  delayed_.After(kRemovedGrace, [this] {
    if (delayed_.closed()) return;  // it stops already
    publisher_.Stop();
    if (deps_.on_end) deps_.on_end();
  });
}

// Members that start together would otherwise be without a leader for longer than need be; but one
// alone, or one of two, would only disturb.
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

TimePoint EtcdServer::PurgeFiles(TimePoint now) {
  Env& env = *deps_.env;
  const DataPaths paths = DataPaths::Of(config_);
  const auto report = [](const StatusOr<std::vector<std::string>>& purged) {
    if (!purged.ok()) {
      LOG_WARN("failed to purge files", {"error", purged.status()});
      return;
    }
    for (const std::string& name : *purged) LOG_INFO("purged", {"path", name});
  };
  report(wal::PurgeSegments(env, paths.wal, config_.max_wals));
  report(wal::snap::PurgeSnapFiles(env, paths.snap, config_.max_snapshots));
  // Databases that raft had no use for, once the store is ahead of them and durable.
  const StatusOr<Index> flushed = state_->store()->backend().FlushedIndex();
  if (flushed.ok()) {
    const Status removed = wal::snap::RemoveSnapDbs(
        env, paths.snap, [&flushed](Index index) { return index <= *flushed; });
    if (!removed.ok()) LOG_WARN("failed to purge files", {"error", removed});
  }
  return now + kPurgeInterval;
}

TimePoint EtcdServer::FlushStore(TimePoint now) {
  const std::shared_ptr<mvcc::Store> store = state_->store().Get();
  mvcc::Backend& backend = store->backend();
  const StatusOr<Index> flushed = backend.FlushedIndex();
  Status status = flushed.status();
  if (flushed.ok() && *flushed < apply_.applied()) status = backend.RequestFlush();
  if (!status.ok()) LOG_WARN("failed to flush the store", {"error", status});
  return now + kFlushInterval;
}

}  // namespace kvorum::server
