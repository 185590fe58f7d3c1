#include "server/etcdserver/etcd_server.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/log/log.h"
#include "base/threads/notification.h"
#include "server/bootstrap/next_step.h"
#include "server/compaction/auto_compactor.h"
#include "server/datadir/directory_ids.h"
#include "server/etcdserver/backend_catch_up.h"
#include "server/exit_on_corruption.h"
#include "server/fatal.h"
#include "server/health/disk_probe.h"
#include "server/jobs/abstention.h"
#include "server/stages/leader_commit.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

// A follower with a slow disk keeps receiving entries for this many appends. Each may be followed
// by a commit notice, and all must fit in peer::kStreamQueueMessages.
constexpr int kInflightMessages = 4096;

void TraceRaft(raft::TraceLevel trace_level, std::string_view text) {
  const log::Level level = trace_level == raft::TraceLevel::kDebug  ? log::Level::kDebug
                           : trace_level == raft::TraceLevel::kInfo ? log::Level::kInfo
                                                                    : log::Level::kWarn;
  if (log::Enabled(level)) log::WriteNamed("raft", level, text, {});
}

StatusOr<RaftLoop::Options> MakeRaft(Recovered& recovered, const Config& config,
                                     const Dependencies& deps) {
  RaftLoop::Options options;
  options.storage = std::move(recovered.storage);
  options.random = deps.new_random();
  raft::Config raft;
  raft.id = recovered.identity.member;
  raft.election_timeout_ticks = static_cast<int>(config.election_ticks());
  raft.pre_vote = config.pre_vote;
  raft.storage = options.storage.get();
  raft.applied = recovered.applied;
  raft.random = options.random.get();
  raft.trace = TraceRaft;
  raft.needs_leader_commit = NeedsLeaderCommit;
  raft.max_uncommitted_bytes = config.log_bounds.uncommitted_bytes;
  raft.max_message_bytes = config.log_bounds.message_bytes;
  raft.max_inflight_messages = kInflightMessages;
  raft.max_inflight_bytes = config.log_bounds.inflight_bytes;
  ASSIGN_OR_RETURN(options.node, raft::RawNode::Create(raft));
  options.clock = deps.clock;
  options.tick_interval = std::chrono::milliseconds(config.heartbeat_interval_ms);
  options.election_timeout_ticks = raft.election_timeout_ticks;
  options.pre_vote = raft.pre_vote;
  options.catchup_entries = config.snapshot_catchup_entries;
  // A low --snapshot-count also shortens the in-memory Raft log.
  options.compact_every = std::min(RaftLoop::kCompactEvery, config.snapshot_count);
  options.log_bounds = config.log_bounds;
  return options;
}

// On a full disk, the WAL has given up its preallocated space so that the backend could open. This
// reserves the space again before other programs use it. It can take all free space even if it
// fails, so it must follow the other writes of a start.
void ReserveTail(uint64_t segment_bytes, wal::Wal& wal) {
  if (wal.tail_bytes() + 1 >= segment_bytes) return;
  const Status reserved = wal.Reserve(segment_bytes - wal.tail_bytes() - 1);
  if (!reserved.ok()) LOG_WARN("not enough disk space to preallocate the WAL", {"error", reserved});
}

// Returns true for a new or restored WAL that has seen no election. After an election, the peers
// may have recorded that the member has no ID. An empty member from an external bootstrap needs
// none, because its member ID is random.
bool NeedsDirectoryId(const Recovered& recovered, const Config& config) {
  if (!PrecedesFirstElection(recovered.written.term)) return false;
  const bool restored = recovered.snapshot_index > Index(0);
  return restored || !config.external_bootstrap;
}

}  // namespace

// ---- Lifecycle ----------------------------------------------------------------------------------

StatusOr<std::unique_ptr<Server>> Server::Open(const Config& config, const Dependencies& deps) {
  return EtcdServer::OpenStepped(config, deps);
}

StatusOr<std::unique_ptr<EtcdServer>> EtcdServer::OpenStepped(const Config& config,
                                                              const Dependencies& deps) {
  bool fresh = false;
  auto server = Recover(config, deps, &fresh);
  if (!server.ok()) {
    LOG_ERROR("bootstrap failed", {"error", server.status()});
    return MarkOwnDamage(server.status());
  }
  // A new member has nothing to compare yet.
  const Status same = fresh ? absl::OkStatus() : (*server)->corruption_.CheckAtStart();
  if (same.ok()) return server;
  LOG_ERROR("checkInitialHashKV failed", {"error", same});
  return same;
}

StatusOr<std::unique_ptr<EtcdServer>> EtcdServer::Recover(const Config& config,
                                                          const Dependencies& deps, bool* fresh) {
  RETURN_IF_ERROR(
      ParseCompactionRetention(config.auto_compaction_mode, config.auto_compaction_retention)
          .status());
  const CatchUp catch_up = std::bind_front(CatchUpBackend, std::cref(config), std::cref(deps));
  ASSIGN_OR_RETURN(Recovered recovered,
                   Bootstrap(config, *deps.env, *deps.clock, deps.peers, catch_up));
  *fresh = recovered.fresh;
  if (deps.peers != nullptr && NeedsDirectoryId(recovered, config)) {
    const DataPaths paths = DataPaths::Of(config);
    RETURN_IF_ERROR(WithNextStep(
        EnsureDirectoryId(*deps.env, paths.member, recovered.identity.member, recovered.fresh,
                          /*is_restored=*/recovered.snapshot_index > Index(0), *deps.new_random()),
        paths));
  }
  ReserveTail(config.log_bounds.segment_bytes, *recovered.wal);
  if (deps.peers != nullptr) {
    RETURN_IF_ERROR(deps.peers->Open(recovered.identity.member, recovered.identity.cluster));
  }
  auto state = ReplicatedState::Open(std::move(recovered.backend), std::move(recovered.membership),
                                     config, *deps.clock, deps.new_random(), deps.memory);
  RETURN_IF_ERROR(WithNextStep(state.status(), DataPaths::Of(config)));
  ASSIGN_OR_RETURN(RaftLoop::Options raft, MakeRaft(recovered, config, deps));
  return std::unique_ptr<EtcdServer>(
      new EtcdServer(config, deps, std::move(recovered), *std::move(state), std::move(raft)));
}

EtcdServer::EtcdServer(const Config& config, const Dependencies& deps, Recovered recovered,
                       std::unique_ptr<ReplicatedState> state, RaftLoop::Options raft)
    : config_(config),
      deps_(deps),
      identity_(recovered.identity),
      recovered_commit_(std::max(recovered.written.commit, recovered.applied)),
      state_(std::move(state)),
      request_ids_(identity_.member, deps.clock->WallNow(), deps.new_random()->Next()),
      digests_(*state_, *raft.storage),
      wait_list_(*deps.clock, /*has_timeline=*/config.tracing.enabled),
      read_index_(config.request_timeout()),
      wal_(std::move(recovered.wal), wal::snap::Snapshotter(*deps.env, DataPaths::Of(config).snap),
           recovered.written, *deps.clock, &state_->wal_progress(), WalOutput(),
           wait_list_.timeline()),
      log_reads_(*deps.env, *deps.clock, DataPaths::Of(config).wal,
                 [this](uint64_t number, std::optional<std::vector<LogEntry>> entries) {
                   raft_.Run([number, entries = std::move(entries)](raft::RawNode& node) mutable {
                     node.OnLogRead(number, std::move(entries));
                   });
                 }),
      raft_(std::move(raft),
            {.wait_list = &wait_list_,
             .read_index = &read_index_,
             .request_ids = &request_ids_,
             .conditions = &conditions_},
            RaftOutput()),
      snapshots_({.entries = config.snapshot_count,
                  .bytes = config.log_bounds.snapshot_bytes,
                  .last = recovered.snapshot_index,
                  .bytes_since_last = recovered.log_bytes},
                 state_->store(), state_->membership(),
                 [this](WalStage::LocalSnapshot own) { versions_.snap_db().Take(std::move(own)); }),
      applier_(*state_, config.quota_backend_bytes, [this] { corruption_.OnDivergentEntry(); }),
      apply_(ApplyOptions(), ApplyOutput()),
      watch_(state_->watches(), *deps.clock),
      timers_(*deps.clock),
      maintenance_(*deps.clock),
      proposer_(ProposerDeps()),
      // Entries have no timestamp, so the token of a replayed login may have expired long ago.
      publisher_(
          config_, identity_.cluster, state_->membership(), proposer_,
          [this] { return versions_.MayPublish(); },
          [this] {
            state_->auth().tokens().InvalidateAll();
            extensions_.observers().Notify(&ApplyObserver::OnCaughtUp);
          }),
      delayed_(*deps.clock),
      leases_(LeaseCallsDeps()),
      members_(MemberCallsDeps()),
      quarantine_(*deps.env, DataPaths::Of(config).member, state_->membership(), conditions_,
                  std::bind_front(&RaftLoop::SetQuarantine, &raft_)),
      directory_ids_(*deps.env, DataPaths::Of(config).member, state_->membership(), conditions_,
                     quarantine_),
      peers_(PeerServiceDeps(std::move(recovered.remotes))),
      transfers_(LeaderTransfersDeps()),
      lease_scheduler_(LeaseSchedulerDeps()),
      corruption_(CorruptionChecksDeps()),
      exchange_(StoreExchangeDeps()) {
  state_->wal_progress().SetSynced(raft_.node().stable_index());
  AddJobs();
  AddIdleMetrics();
  state_->SetFlushListener([this] {
    apply_.OnFlushed();
    compactions_.runner().RunSoon();
  });
}

EtcdServer::~EtcdServer() {
  if (!threads_.empty()) Stop();
  peers_.Stop();
  EndCalls();
  state_->wal_progress().SetHalted(true);
  state_->SetFlushListener({});
  extensions_.Clear();  // They refer to the stages.
}

ExtensionHost EtcdServer::host() {
  return {.extensions = extensions_,
          .timers = timers_,
          .maintenance = maintenance_,
          .server = *this,
          .deps = deps_,
          .state = *state_,
          .raft = raft_,
          .apply = apply_,
          .proposer = proposer_,
          .peers = peers_,
          .peer_view = peer_view_,
          .conditions = conditions_,
          .compactor = compactions_.auto_compactor(),
          .recovered_commit = recovered_commit_,
          .ready = [this] { return ready(); },
          .lacks_space = [this] { return !space_.Shortage().empty(); }};
}

void EtcdServer::EndCalls() {
  publisher_.Stop();
  delayed_.Close();
  wait_list_.Close(Error::kStopped);
  read_index_.Close(Error::kStopped);
  transfers_.Close(Error::kStopped);
  compactions_.Close();
}

WalStage::Output EtcdServer::WalOutput() {
  return {.on_durable = [this](WalStage::Durable done) { raft_.OnDurable(std::move(done)); },
          .on_segments_changed = [this] { space_.wal_purger().RunSoon(); },
          .has_directory_access =
              [this] { return CheckDirectoryAccess(*deps_.env, DataPaths::Of(config_).wal).ok(); }};
}

TimeoutReason::Deps EtcdServer::TimeoutDeps() {
  return {.self = identity_.member,
          .election_timeout = std::chrono::milliseconds(config_.election_timeout_ms),
          .leader = [this] { return raft_.leader(); },
          .members = [this] { return state_->membership().Members(); },
          .active_since =
              [peers = deps_.peers](MemberId id) {
                return peers == nullptr ? std::nullopt : peers->ActiveSince(id);
              }};
}

RaftLoop::Output EtcdServer::RaftOutput() {
  const auto timeout_reason = std::make_shared<TimeoutReason>(TimeoutDeps());
  return {
      .append = [this](WalStage::Append append) { wal_.Push(std::move(append)); },
      .log_congested = [this] { return wal_.congested(); },
      .max_gap_bytes = [this]() -> uint64_t {
        if (config_.apply_after_local_sync) return 0;
        // An applied entry that the WAL cannot store would block the flushes that free space.
        return std::min(config_.log_bounds.inflight_bytes, space_.guard().AssuredWalBytes());
      },
      .apply =
          [this](std::vector<LogEntry> entries) {
            // Only a single voter applies inline. Otherwise the other voters would wait for this
            // member's Raft log while its thread applies an entry.
            const bool sole = raft_.sole_voter_read_point().has_value();
            apply_.Push(std::move(entries), sole ? Wakeup::kMayWait : Wakeup::kNow);
          },
      .disk_full = [this] { return apply_.disk_full() || wal_.waits_for_space(); },
      .space_low = [this] { return space_.guard().low(); },
      .voter_serves =
          [this](Index index) {
            const Duration timeout = std::chrono::milliseconds(config_.election_timeout_ms);
            bool serves = false;
            for (const auto& [id, voter] : VotersAmong(peer_view_.Current())) {
              peer_view_.Poll(id, timeout);
              serves |= ServesBeyond(voter, index, timeout);
            }
            return serves;
          },
      .install = [this](raft::SnapshotPtr snapshot) { apply_.Push(std::move(snapshot)); },
      .send = [this](std::vector<raft::Message> messages) { peers_.Send(std::move(messages)); },
      .read_log = [this](const raft::LogRead& read) { log_reads_.Push(read); },
      .on_leadership =
          [this, timeout_reason](bool leads) {
            if (!leads) state_->lessor().Demote();
            if (leads) timeout_reason->OnElected(deps_.clock->Now());
          },
      .successor =
          [this](const SuccessorNeeds& needs) { return peer_view_.Successor(raft_.node(), needs); },
      .avoids_leadership =
          [this] {
            peer::Report own;
            extensions_.AddToReport(&own);
            return own.priority == 0;
          },
      .timeout_reason = [timeout_reason](TimePoint began) { return timeout_reason->Of(began); },
      .on_lost_log =
          [this](const raft::RawNode& node) {
            RecordLostEntries(*deps_.env, DataPaths::Of(config_).member, node);
          },
  };
}

ApplyStage::Output EtcdServer::ApplyOutput() {
  return {
      .on_conf_change =
          [this](Index index, raftpb::ConfChange change) {
            peers_.OnConfChange(change);
            directory_ids_.RunSoon();
            quarantine_.RunSoon();
            url_check_.RunSoon();
            raft_.OnConfChange(index, std::move(change));
          },
      .on_applied =
          [this](Index index) {
            raft_.OnApplied(index);
            extensions_.observers().Notify(&ApplyObserver::OnBatch, index);
          },
      .on_term_started = [this](Term term) { OnTermStarted(term); },
      .on_term_changed =
          [this](Index index, Term term) {
            const bool leads = raft_.is_leader() && raft_.term() == term;
            extensions_.observers().Notify(&ApplyObserver::OnTermChanged, index, term, leads);
          },
      .on_term_applied = [this](Term term) { raft_.OnTermApplied(term); },
      .on_compaction = [this] { compactions_.runner().RunSoon(); },
      .install = [this](const raft::SnapshotPtr& snapshot) { return Install(*snapshot); },
      .reclaim_space = [this] { space_.guard().ReclaimSpace(); },
      .raise_no_space = [this](const std::vector<uint64_t>& ids) { proposer_.RaiseNoSpace(ids); },
  };
}

bool EtcdServer::WatchShell::Step(Wait wait) {
  const TimePoint now = clock_.Now();
  const StatusOr<TimePoint> next = watches_.Step(now);
  if (!next.ok()) Fatal("failed to read watch events from the backend", {{"error", next.status()}});
  if (*next <= now) return true;
  if (wait == Wait::kYes) watches_.Wait(*next);
  return false;
}

Stage& EtcdServer::stage(size_t id) {
  Stage* const stages[kStages] = {&timers_, &raft_,        &wal_,      &apply_,
                                  &watch_,  &maintenance_, &log_reads_};
  return *stages[id];
}

bool EtcdServer::Step() {
  bool any = false;
  for (size_t id = 0; id < kStages; ++id) any |= StepStage(id);
  return extensions_.Step() || any;
}

void EtcdServer::Start() {
  StartPeers();  // Must precede the first applied configuration change.
  reads_.pool().Start();
  const auto start = [this](StageId id, const char* name) {
    threads_.emplace_back(id, std::make_unique<StageThread>(stage(id), name));
  };
  health_.Start(timers_);
  extensions_.Start();
  start(kTimersStage, "timers");
  start(kMaintenanceStage, "maintenance");
  start(kRaftStage, "raft");
  start(kWalStage, "wal");
  start(kApplyStage, "apply");
  start(kWatchStage, "watch");
  start(kLogReadStage, "log-reads");
}

void EtcdServer::TransferLeadership() {
  const std::string self = HexId(identity_.member);
  const std::string current = HexId(raft_.leader());
  if (!raft_.is_leader()) {
    LOG_INFO("skipped leadership transfer; local server is not leader", {"local-member-id", self},
             {"current-leader-member-id", current});
    return;
  }
  if (state_->membership().conf_state().voters_size() <= 1) {
    LOG_INFO("skipped leadership transfer for single voting member cluster",
             {"local-member-id", self}, {"current-leader-member-id", current});
    return;
  }
  if (peers_.IsMuted()) return;
  if (threads_.empty()) return;  // Without threads, waiting would block the stages.
  const std::optional<MemberId> target = FindSuccessor();
  Error error = target ? Error::kOk : Error::kUnhealthy;
  if (target) {
    Notification done;
    transfers_.Begin(*target, deps_.clock->Now() + config_.request_timeout(),
                     NewInternalWait([&](Error outcome) {
                       error = outcome;
                       done.Notify();
                     }));
    done.Wait();
  }
  if (error != Error::kOk) {
    LOG_WARN("leadership transfer failed", {"local-member-id", self}, {"error", TextOf(error)});
  }
}

void EtcdServer::Stop() {
  if (stopped_.exchange(true)) return;
  TransferLeadership();
  EndCalls();
  peers_.Stop();
  wal_.StopWaitingForSpace();
  // Stops the threads in pipeline order, so that each stage drains its predecessor's output.
  for (const auto& [id, thread] : threads_) {
    thread->Stop();
    if (id == kRaftStage) raft_.Close();
  }
  threads_.clear();
  state_->wal_progress().SetHalted(true);
  health_.Stop();
  reads_.pool().Stop();
  extensions_.Stop();
  state_->lessor().Demote();  // Fails renewals that wait for a revocation.
  // The flush only saves the next start a WAL replay; the data is already durable.
  const Status flushed = state_->store()->backend().Flush();
  if (!flushed.ok()) LOG_WARN("failed to flush the backend", {"error", flushed});
  wal_.Close();
  compactions_.SaveSchedule();
  // This comes last because it can be slow. A kill during it loses only that file.
  versions_.snap_db().WriteAtStop();
}

}  // namespace kvorum::server
