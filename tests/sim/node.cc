#include "tests/sim/node.h"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/check.h"
#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "cmd/kvorum/upgrade_guard.h"
#include "features/backup/upload/attach.h"
#include "features/join/service/open_member.h"
#include "features/join/service/service.h"
#include "features/leadership/attach.h"
#include "features/maintenance/attach.h"
#include "raft/log.h"
#include "tests/sim/check/commit_checker.h"
#include "tests/sim/check/state_checker.h"
#include "tests/sim/coverage.h"
#include "tests/sim/removal_checker.h"
#include "tests/sim/size_checker.h"
#include "wal/inspect.h"
#include "wal/segment.h"
#include "wal/wal.h"

namespace kvorum::sim {
namespace {

constexpr Duration kMinDowntime = std::chrono::milliseconds(10);
constexpr Duration kMaxDowntime = std::chrono::seconds(5);
constexpr char kTemporaryDataDir[] = "/empty";

CoveragePoint file_corrupted("fault: file corrupted");
CoveragePoint corruption_refused("start refused because of a corrupt file");
CoveragePoint exit_on_io_error("exit after an I/O error");
CoveragePoint clean_shutdown("clean shutdown");
CoveragePoint crash_in_recovery("crash during recovery");
CoveragePoint removed_member_exited("removed member exited");
CoveragePoint drained_member_exited("drained member stayed out");
CoveragePoint member_joined("new member served clients");
CoveragePoint crash_in_procedure("procedure: crash during a start");

class NullObserver final : public Observer {
  void OnStarted(const raft::BasicStatus&) override {}
  void OnOpened(MemberId, uint64_t) override {}
  void OnServing(MemberId, ClusterId) override {}
  void OnStopped(MemberId) override {}
  void OnWalSurvived(MemberId, Index, std::span<const LogEntry>) override {}
  void OnRaftStatus(const raft::BasicStatus&) override {}
  void OnLogState(const LogState&) override {}
  void OnMessageSent(const raft::Message&) override {}
  void OnRowChange(const RowChange&) override {}
  void OnStoreCommit(const StoreCommit&) override {}
};

// A backend shares its table files with the checkpoint from which it was built, as hard links. So
// does the orphaned backend of an interrupted attempt to build it.
bool NamesDamagedFile(const std::string& reason, const std::string& path) {
  const std::string store = absl::StrReplaceAll(path, {{".orphaned/", "/"}});
  const std::string checkpoint = absl::StrReplaceAll(store, {{"/store-", "/checkpoint-"}});
  return reason.contains(path) || reason.contains(store) || reason.contains(checkpoint);
}

}  // namespace

Node::Node(size_t number, Deps deps)
    : number_(number),
      deps_(std::move(deps)),
      scheduler_(*deps_.scheduler),
      draw_(scheduler_.NewRandom()),
      config_(deps_.settings->config),
      disk_(&scheduler_, deps_.settings->disk,
            {.on_change = [this](const RowChange& change) { deps_.observer->OnRowChange(change); },
             .on_commit =
                 [this](const StoreCommit& commit) {
                   // The founders' own entries differ if they have to repeat their bootstrap.
                   if (!deps_.settings->auto_join() ||
                       PositionOf(commit.backend).applied.term > Term(1)) {
                     deps_.observer->OnStoreCommit(commit);
                   }
                   probe_->OnStoreCommit(commit);
                 }}),
      drift_ppm_(draw_.Between(-deps_.settings->max_drift_ppm, deps_.settings->max_drift_ppm)) {
  config_.name = StrCat("n", number);
  config_.initial_advertise_peer_urls = {Network::PeerUrl(number)};
  config_.advertise_client_urls = {StrCat("http://10.0.0.", number + 1, ":2379")};
  join_options_ = deps_.settings->join;
  join_options_.bootstrap = number == 0 && deps_.settings->founders == 1;
}

Node::~Node() = default;

// ---- Starting ----

void Node::SetInitialCluster(std::string initial_cluster, std::string state) {
  config_.initial_cluster = std::move(initial_cluster);
  config_.initial_cluster_state = std::move(state);
}

void Node::Enable() {
  if (std::exchange(enabled_, true)) return;
  scheduler_.world().After(draw_.LogUniform(kMinDowntime, std::chrono::seconds(1)), "start",
                           [this] { Start(); });
}

void Node::Start() {
  start_is_due_ = held_;
  if (retired_ || held_) return;
  if (std::exchange(blocked_by_copy_, false)) RemoveDurably(JoinPath(config_.data_dir, "damaged"));
  if (std::exchange(damage_reported_, false) || (damage_ && corrupt_at_start_)) {
    disk_.WithoutFaults([this](Env& env) { RestoreFile(env, *damage_); });
    scheduler_.Trace(StrCat(name(), ": restored ", damage_->path));
    damage_.reset();
  }
  if (std::exchange(corrupt_at_start_, false)) {
    disk_.WithoutFaults([this](Env& env) {
      damage_ = CorruptFile(env, server::DataPaths::Of(config_).member, draw_);
    });
    if (damage_) {
      file_corrupted.Hit();
      scheduler_.Trace(StrCat("FAULT ", name(), ": corrupted ", damage_->damaged.size(),
                              " bytes at offset ", damage_->offset, " of ", damage_->path));
    }
  }
  if (overrides_.crashing_starts > 0) ArmCrashDuringStart();
  process_ = &scheduler_.NewProcess(name(), drift_ppm_);
  probe_.emplace(&scheduler_, [this](Milestone reached) { deps_.on_milestone(*this, reached); });
  server::Peers* const peers =
      deps_.network->Attach(number_, process_,
                            {.on_sent = [this](const raft::Message& message) { OnSent(message); },
                             .on_received =
                                 [this](const raft::Message& message) {
                                   probe_->OnReceived(message);
                                   if (removal_checker_ != nullptr)
                                     removal_checker_->OnReceived(message);
                                 }});
  process_->Post("main", [this, peers] { RunMember(peers); });
}

void Node::RunMember(server::Peers* peers) {
  scheduler_.Trace("starting");
  const server::Config config = config_;  // SetInitialCluster may run while this task is blocked.
  Clock* const clock = &process_->clock();
  const server::Dependencies deps{.env = &disk_,
                                  .clock = backup_ ? backup_->ClockFor(*this, clock) : clock,
                                  .new_random = [this] { return scheduler_.NewRandom(); },
                                  .peers = peers,
                                  .on_end = [this] { OnRemoved(); }};
  const backup::Target* const target = backup_ ? backup_->OnStart(*this) : nullptr;
  const join::Hooks hooks{.on_removed = [this] { OnStaysOut(); }};
  auto opened = config.external_bootstrap
                    ? join::OpenMember(config, deps, join_options_, Network::JoinPortOf(peers),
                                       hooks, &join_service_)
                    : server::EtcdServer::OpenStepped(config, deps);
  if (!opened.ok()) return OnRefusedToStart(opened.status());
  if (!overrides_.required_refusal.empty()) {
    scheduler_.Fail(StrCat("refusal: ", name(), " started, but it ", overrides_.required_refusal));
  }
  if (const std::optional<bool> flag = overrides_.expect_rollback) {
    upgrade_guard_ = &UpgradeGuard::Attach(**opened, {.expect_rollback = *flag});
  }
  backup_service_ = backup::Attach((*opened)->host(), target);
  maintenance::Attach((*opened)->host());
  if (const std::optional<uint32_t> priority = deps_.settings->priorities[number_]) {
    leadership::Attach((*opened)->host(), {.priority = *priority});
  } else {
    Network::HideReports(peers);
  }
  if (deps_.settings->replaces_hosts()) {
    AttachSizeChecker((*opened)->host(), join_options_.size, &scheduler_);
    removal_checker_ = &(*opened)->host().extensions.Add(std::make_unique<RemovalChecker>(
        (*opened)->host(), join_options_.replace_after, &scheduler_));
  }
  server_ = opened->release();
  OnOpened();
  server_->Start();
  if (!server_->WaitReady() || stopping_) return;
  scheduler_.Trace(StrCat("serving as member ", HexId(server_->member_id())));
  if (config.initial_cluster_state == "existing") member_joined.Hit();
  serving_ = true;
  deps_.observer->OnServing(server_->member_id(), server_->cluster_id());
  for (Cluster::Listener* const listener : *deps_.listeners) {
    listener->OnServing(number_, *server_, *process_);
  }
}

void Node::OnOpened() {
  has_started_raft_ = true;
  join_options_.bootstrap = false;  // An operator requests it only once.
  // Damage that this start has not noticed is repaired, so that it cannot strike at a worse time.
  if (deps_.settings->auto_join()) damage_reported_ = damage_.has_value();
  deps_.observer->OnOpened(server_->member_id(), volumes_lost_ << 8 | number_);
  deps_.observer->OnStarted(server_->raft_node().GetBasicStatus());
}

void Node::OnRemoved() {
  if (deps_.settings->replaces_hosts()) {
    was_removed_ = true;
  } else if (deps_.settings->auto_join()) {
    scheduler_.Fail(StrCat("availability: ", name(), " was removed"));
  } else {
    removed_member_exited.Hit();
    Retire();
  }
  Terminate();
}

// ---- Drains ----

void Node::RequestDrain(MemberId id, const std::function<void(join::DrainState)>& done) {
  if (!serving_) return;
  process_->Post("drain", [this, id, done] {
    if (!stopping_) join_service_->Drain({.member = HexId(id)}, done);
  });
}

// Without a drain, the refused start fails the run.
void Node::OnStaysOut() {
  if (!expects_drain_) return;
  drained_member_exited.Hit();
  Retire();
  End(Ending::kExit, "drained");
}

// ---- Procedures ----

void Node::Release() {
  held_ = false;
  if (std::exchange(start_is_due_, false)) Start();
}

void Node::ArmCrashDuringStart() {
  --overrides_.crashing_starts;
  const std::string path =
      draw_.OneOf<const char*>({"", "", "/wal", "DIRECTORY-IDS", "GENERATION", "upgrade-"});
  disk_.CrashAt(draw_.Between(1, path.empty() ? 60 : 5), path, [this] {
    crash_in_procedure.Hit();
    Crash(draw_.OneOf({Ending::kExit, Ending::kPowerLoss}));
  });
}

void Node::DetachObserver() {
  static NullObserver nobody;
  deps_.observer = &nobody;
}

std::string Node::SaveSnapshot() {
  std::string bytes;
  Notification saved;
  process_->Post("snapshot", [&] {
    const std::unique_ptr<server::DatabaseExport> file = server_->NewDatabaseExport();
    for (bool done = false; !done;) CHECK(file->Plan(&done) == server::Error::kOk);
    CHECK(file->Read(file->bytes(), &bytes) == server::Error::kOk);
    saved.Notify();
  });
  saved.Wait();
  return bytes;
}

// ---- The volume ----

void Node::RemoveDurably(const std::string& dir) {
  disk_.WithoutFaults([&dir](Env& env) {
    CHECK_OK(env.RemoveAll(dir));
    CHECK_OK(env.SyncDir(ParentDir(dir)));
  });
}

void Node::Wipe() {
  scheduler_.Trace(StrCat("FAULT ", name(), ": volume wiped"));
  Crash(Ending::kPowerLoss);
  RemoveDurably(config_.data_dir);
  ++volumes_lost_;
  damage_.reset();
  damage_reported_ = corrupt_at_start_ = blocked_by_copy_ = false;
}

void Node::SetVolumeAttached(bool attached) {
  scheduler_.Trace(StrCat("FAULT ", name(), attached ? ": volume attached" : ": volume detached"));
  Crash(Ending::kPowerLoss);
  RemoveDurably(kTemporaryDataDir);
  config_.data_dir = attached ? deps_.settings->config.data_dir : kTemporaryDataDir;
}

bool Node::Lists(const Node& other) const {
  return config_.initial_cluster.find(Network::PeerUrl(other.number())) != std::string::npos;
}

bool Node::HasWal() {
  const std::string dir = server::DataPaths::Of(config_).wal;
  return disk_.Exists(dir) && wal::Exists(disk_, dir);
}

bool Node::HasWholeWal() {
  return !damage_ &&
         disk_.Exists(JoinPath(server::DataPaths::Of(config_).wal, wal::SegmentName().ToString()));
}

// ---- Ending ----

void Node::OnRefusedToStart(const Status& error) {
  const bool joining = config_.initial_cluster_state == "existing" && !HasWal();
  const std::string reason = StrCat("refused to start: ", error.message());
  const bool lacks_space = disk_.was_full() && absl::IsResourceExhausted(error);
  std::string& required = overrides_.required_refusal;
  if (!required.empty() && reason.find(required) != std::string::npos) {
    required.clear();
    Hold();
  } else if (damage_ && reason.find("already holds a damaged copy") != std::string::npos) {
    blocked_by_copy_ = true;
  } else if (damage_ && NamesDamagedFile(reason, damage_->path)) {
    corruption_refused.Hit();
    damage_reported_ = true;
  } else if (!joining && !disk_.had_error() && !lacks_space) {
    scheduler_.Fail(StrCat("availability: no fault explains that ", name(), " ", reason));
  }
  End(Ending::kExit, reason);
}

void Node::OnFatal(std::string_view msg) {
  // A member checks its files when it starts, so corruption does not explain a later exit.
  if (disk_.had_error()) {
    exit_on_io_error.Hit();
  } else if (msg != join::kBootstrapStalled) {
    scheduler_.Fail(StrCat("availability: no fault explains that ", name(), " exited: ", msg));
  }
  End(Ending::kExit, StrCat("exited: ", msg));
  std::abort();  // End does not return to a task of the member.
}

void Node::Crash(Ending ending) {
  if (process_ == nullptr) return;
  if (server_ == nullptr) {
    crash_in_recovery.Hit();
  } else {
    probe_->OnCrash(server_->raft_node().stable_index(), applied());
  }
  End(ending, ending == Ending::kPowerLoss ? "lost power" : "killed");
}

void Node::Terminate() {
  if (server_ == nullptr) return Crash(Ending::kExit);
  if (std::exchange(stopping_, true)) return;
  process_->Post("main", [this] {
    server_->Stop();
    if (!disk_.was_full()) applied_at_stop_ = applied();
    if (upgrade_guard_ != nullptr && !retired_) upgrade_guard_->RecordStop();
    clean_shutdown.Hit();
    if (was_removed_) {  // After a failure, the next start learns of the removal again.
      (void)join::RecordRemoval(config_, disk_, *scheduler_.NewRandom(), member_id(), Members());
    }
    End(Ending::kExit, "stopped");
  });
}

void Node::Pause(Duration time) {
  if (process_ == nullptr) return;
  process_->Pause(time);
  paused_until_ = std::max(paused_until_, scheduler_.Now() + time);
}

void Node::PauseThread(const char* name, Duration time) {
  if (process_ != nullptr) process_->PauseThread(name, time);
}

void Node::End(Ending ending, std::string_view reason) {
  // After a failed sync, the page cache holds data that will never reach the disk. No program can
  // detect that, so the host is rebooted.
  if (disk_.had_sync_error()) ending = Ending::kPowerLoss;
  last_ending_ = reason;
  scheduler_.Trace(StrCat("DOWN ", name(), " ", reason));
  if (server_ != nullptr) deps_.observer->OnStopped(server_->member_id());
  deps_.network->Detach(number_, /*host_is_up=*/ending == Ending::kExit);
  ending == Ending::kPowerLoss ? disk_.LosePower() : disk_.EndProcess();
  ReportSurvivingWal();
  server_ = nullptr;
  upgrade_guard_ = nullptr;
  removal_checker_ = nullptr;
  stopping_ = was_removed_ = false;
  paused_until_ = Duration(0);
  scheduler_.world().Post(
      "down", [this, was_serving = std::exchange(serving_, false)] { AfterEnd(was_serving); });
  std::exchange(process_, nullptr)->Kill();
}

// A WAL that cannot be read is left to the next start, which must then have a reason to fail.
void Node::ReportSurvivingWal() {
  disk_.WithoutFaults([this](Env& env) {
    const StatusOr<wal::Inspection> log = wal::Inspect(env, server::DataPaths::Of(config_).wal);
    const Index applied = std::exchange(applied_at_stop_, Index(0));
    if (!log.ok()) return;
    const wal::Replay& replay = log->replay;
    if (!damage_ && !replay.entries.empty() && replay.entries.back().index < applied) {
      scheduler_.Fail(StrCat("persistence: ", name(), " stopped without writing what it applied"));
    }
    deps_.observer->OnWalSurvived(replay.metadata.node, replay.hard_state.commit, replay.entries);
  });
}

void Node::AfterEnd(bool was_serving) {
  if (was_serving) {
    for (Cluster::Listener* const listener : *deps_.listeners) listener->OnDown(number_);
  }
  scheduler_.world().After(draw_.LogUniform(kMinDowntime, kMaxDowntime), "start",
                           [this] { Start(); });
}

// ---- Observation ----

void Node::OnLogLine(std::string_view msg) {
  if (msg.starts_with("auto-join found damaged files") && !damage_) {
    scheduler_.Fail(StrCat("availability: ", name(), " replaces itself, but its files are intact"));
  }
  if (msg == "the members' states have diverged" && !overrides_.may_diverge) {
    scheduler_.Fail(StrCat("digests: ", name(), " reports that the members have diverged"));
  }
  if (msg.starts_with("auto-join moved the ")) ++volumes_lost_;
  if (backup_ != nullptr) backup_->OnLogLine(*this, msg);
  probe_->OnLogLine(msg);
}

void Node::OnSent(const raft::Message& message) {
  if (removal_checker_ != nullptr) removal_checker_->OnSent(message);
  ReportRaftState(server_->raft_node().GetBasicStatus());
  deps_.observer->OnMessageSent(message);
  probe_->OnSent(message, server_->raft_node().stable_index());
}

void Node::ReportRaftState(const raft::BasicStatus& status) {
  const raft::RawNode& node = server_->raft_node();
  const auto id_at = [&node](Index index) {
    return raft::EntryId{.term = node.log().TermAt(index).value_or(Term(0)), .index = index};
  };
  deps_.observer->OnRaftStatus(status);
  deps_.observer->OnLogState({.member = status.id,
                              .term = status.hard_state.term,
                              .leads = status.soft_state.role == raft::Role::kLeader,
                              .synced = id_at(node.stable_index()),
                              .committed = id_at(status.hard_state.commit),
                              .voters = node.config().voters.incoming.ids()});
}

void Node::Inspect() {
  if (server_ == nullptr) return;
  const raft::BasicStatus status = server_->raft_node().GetBasicStatus();
  ReportRaftState(status);
  probe_->OnRaftStatus(status);
  if (scheduler_.task_name() == "watch") probe_->OnWatchStats(server_->watchable_store().stats());
}

MemberId Node::member_id() const { return server_ == nullptr ? MemberId(0) : server_->member_id(); }

bool Node::leads() const {
  return server_ != nullptr && server_->raft_node().role() == raft::Role::kLeader;
}

Term Node::term() const { return server_ == nullptr ? Term(0) : server_->raft_node().term(); }

Index Node::applied() const { return server_ == nullptr ? Index(0) : server_->applied(); }

bool Node::has_gap() const {
  return server_ != nullptr && !server_->state().wal_progress().Covers(applied());
}

Revision Node::revision() const { return server_ == nullptr ? Revision(0) : server_->revision(); }

std::shared_ptr<const backup::BackupStatus> Node::backup_status() const {
  if (server_ == nullptr || backup_service_ == nullptr) return nullptr;
  return std::make_shared<backup::BackupStatus>(backup_service_->status());
}

std::vector<server::MemberInfo> Node::Members() const {
  return server_ == nullptr ? std::vector<server::MemberInfo>() : server_->Members();
}

bool Node::HasRemoved(MemberId id) const {
  return server_ != nullptr && server_->state().membership().IsRemoved(id);
}

std::string Node::Describe() const {
  const std::string prefix = StrCat(name(), retired_ ? " (removed)" : "", ": ");
  if (server_ == nullptr) {
    return StrCat(prefix, process_ == nullptr ? "down; " : "starting; ", last_ending_);
  }
  const raft::BasicStatus status = server_->raft_node().GetBasicStatus();
  return StrCat(prefix, stopping_ ? "stopping" : (serving_ ? "serving" : "not ready"),
                " id=", HexId(status.id), " ", raft::Name(status.soft_state.role),
                " term=", status.hard_state.term.value(), " last=", status.last_index.value(),
                " commit=", status.hard_state.commit.value(), " applied=", applied().value(),
                " members=", server_->member_count());
}

}  // namespace kvorum::sim
