#include "features/join/newcomer/joiner.h"

#include <algorithm>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/join/newcomer/restored_member.h"
#include "features/join/protocol/members.h"
#include "features/join/replaced_members.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/nearby_data.h"
#include "server/bootstrap/next_step.h"
#include "server/bootstrap/start_plan.h"
#include "server/peer/topics.h"
#include "server/version.h"

namespace kvorum::join {
namespace {

// These are in election timeouts. Members redial a lost peer within a dial timeout, which is two
// election timeouts by default.
constexpr int kListenTimeouts = 3;
constexpr int kGiveUpTimeouts = 10;
constexpr int kBackupCheckTimeouts = 5;
constexpr int kStartCheckTimeouts = 5;

constexpr Duration kWaitLogInterval = std::chrono::minutes(1);

constexpr char kRemovalByOperator[] =
    "an operator has removed this member from the cluster; move its data directory aside to let it "
    "join again";

metrics::Gauge& WaitingGauge() {
  return metrics::Default().AddGauge("kvorum_auto_join_waiting",
                                     "1 while the member waits to bootstrap or join a cluster.");
}

metrics::Gauge& SpareGauge() {
  return metrics::Default().AddGauge("kvorum_auto_join_spare",
                                     "1 while the member waits only because its cluster is full.");
}

}  // namespace

Joiner::Joiner(Deps deps)
    : deps_(std::move(deps)),
      config_(*deps_.config),
      election_timeout_(ElectionTimeout(config_)),
      directory_(deps_.env, server::DataPaths::Of(config_)),
      responder_(std::make_shared<Responder>(HexSha256(config_.initial_cluster_token))),
      surveyor_({.config = deps_.config,
                 .clock = deps_.clock,
                 .port = deps_.port,
                 .responder = responder_.get(),
                 .discover = deps_.hooks.discover,
                 .resolve = deps_.options.size != 0 ? deps_.hooks.resolve : nullptr,
                 .query_members = deps_.query_members}),
      restorer_(RestorerDeps()) {
  view_.list_has_names = !deps_.hooks.discover;
  view_.expected_size = deps_.options.expect;
  view_.may_found_alone = deps_.options.bootstrap;
  if (deps_.hooks.backup != nullptr) view_.origin.reset();
}

StatusOr<Outcome> Joiner::Run(const Status& damage) {
  RETURN_IF_ERROR(Begin(damage));
  while (!outcome_) {
    ASSIGN_OR_RETURN(const Duration pause, Step());
    if (!outcome_) Notification().WaitUntil(deps_.clock->Now() + pause);
  }
  WaitingGauge().Set(0);
  SpareGauge().Set(0);
  return *outcome_;
}

// ---- The data directory -------------------------------------------------------------------------

Status Joiner::Begin(const Status& damage) {
  damage_ = damage;
  RETURN_IF_ERROR(server::WithNextStep(LoadDirectory(), server::DataPaths::Of(config_)));
  if (outcome_) return absl::OkStatus();
  // The flag would apply to the new WAL, and split this member off as an empty cluster.
  if (config_.force_new_cluster) {
    return absl::FailedPreconditionError(
        StrCat("--force-new-cluster is set, but this member has no data in ",
               server::DataPaths::Of(config_).data,
               ". Pass the flag only to the survivor, and start this member without it"));
  }
  if (!deps_.hooks.discover) {
    ASSIGN_OR_RETURN(view_.list, server::ParseInitialCluster(config_.initial_cluster));
    view_.list_error = "--initial-cluster is empty";
  }
  WaitingGauge().Set(1);
  deps_.port->ServeJoins(
      {.on_request = [responder = responder_](
                         const std::string& request,
                         const auto& respond) { respond(responder->Respond(request)); },
       .on_raft_request = std::bind_front(&Responder::AddOthers, responder_)});
  began_ = deps_.clock->Now();
  return absl::OkStatus();
}

Status Joiner::LoadDirectory() {
  const server::DataPaths paths = server::DataPaths::Of(config_);
  RETURN_IF_ERROR(RemoveRestoreFiles(*deps_.env, paths));
  ASSIGN_OR_RETURN(std::optional<Record> record, directory_.ReadRecord());
  const auto plan = [&] { return server::PlanStart(server::InspectDirectory(*deps_.env, paths)); };
  // The record does not describe a restore that was copied over the member's files.
  if (record && deps_.env->Exists(paths.etcd_database()) &&
      plan().action == server::StartAction::kImport) {
    record.reset();
  }
  if (record) {
    responder_->AddOthers(record->peer_urls);
    view_.known_cluster = record->cluster;
    view_.id_is_inherited = true;
  }
  if (record && record->old_files == OldFiles::kObsolete) {
    record_ = *record;
    return FinishReplacement();
  }
  if (!wal::Exists(*deps_.env, paths.wal)) {
    RETURN_IF_ERROR(plan().refusal);
    if (record) return BecomeEmpty(*record);
    server::WarnOfNearbyData(*deps_.env, paths.data);
    // The directory may be a mount point without its volume. This member confirms no list, so its
    // ID need not be durable until it sends a join request.
    record_is_deferred_ = config_.cluster_exists;
    return BecomeEmpty({.id = NewMemberId(*deps_.random, true)});
  }
  if (record && record->removed_self != MemberId(0) && deps_.options.replaces_dead_members() &&
      !config_.force_new_cluster) {
    if (const wal::Metadata own = directory_.ReadIdentity(); own.node == record->removed_self) {
      BecomeRemoved(*record, own);
      return absl::OkStatus();
    }
  }
  if (!damage_.ok()) {
    return BecomeDamaged({.id = NewMemberId(*deps_.random, true), .old_files = OldFiles::kDamaged});
  }
  if (record && record->old_files != OldFiles::kUsable && !config_.force_new_cluster) {
    return BecomeDamaged(*record);
  }
  return LoadLog(record);
}

Status Joiner::LoadLog(const std::optional<Record>& record) {
  const std::optional<BlankLog> log = directory_.ReadBlankLog();
  // The record is removed before Raft starts, which needs a backend. Without either, the creation
  // of this WAL was interrupted, and nobody has seen it.
  if (log && !log->has_backend && record && record->old_files == OldFiles::kUsable) {
    RETURN_IF_ERROR(log->restored ? directory_.DiscardRestoredLog() : directory_.DiscardBlankLog());
    return BecomeEmpty(*record);
  }
  // A killed process may have removed the record without a sync.
  RETURN_IF_ERROR(directory_.RemoveRecord());
  // A restored founder has data from which --force-new-cluster can make a cluster.
  if (log && !(log->restored && config_.force_new_cluster)) {
    BecomePrepared(*log);
  } else {
    outcome_.emplace();
  }
  return absl::OkStatus();
}

State Joiner::NewState(Phase phase) const {
  return {.phase = phase,
          .name = config_.name,
          .peer_urls = config_.initial_advertise_peer_urls,
          .has_data = phase == Phase::kDamaged,
          .cluster_exists = phase != Phase::kDamaged && config_.cluster_exists,
          .size = deps_.options.size};
}

// The record is written even if it exists, because a killed process may not have synced it.
Status Joiner::BecomeEmpty(Record record) {
  record.old_files = OldFiles::kUsable;
  view_.self = NewState(Phase::kEmpty);
  view_.was_removed = record.removed_self != MemberId(0);
  return Save(record);
}

// Nothing is written until the leader has named the former member. Until then, an operator can
// still repair the files.
Status Joiner::BecomeDamaged(const Record& record) {
  RETURN_IF_ERROR(directory_.CheckNoDamagedCopy());
  const Status cause =
      damage_.ok() ? absl::DataLossError(
                         StrCat(record.old_files == OldFiles::kLostEntries
                                    ? "the WAL lacks entries that this member has acknowledged, as "
                                    : "",
                                "recorded by an earlier run in ", directory_.record_path()))
                   : damage_;
  LOG_WARN("auto-join found damaged files; requesting the removal of this member",
           {"error", cause});
  ReportUnusableFiles(record, directory_.ReadIdentity());
  return absl::OkStatus();
}

void Joiner::BecomeRemoved(const Record& record, const wal::Metadata& identity) {
  LOG_INFO("auto-join is checking whether this removed member may join again",
           {"removed-member-id", HexId(record.removed_self)});
  view_.was_removed = true;
  ReportUnusableFiles(record, identity);
}

void Joiner::ReportUnusableFiles(const Record& record, const wal::Metadata& identity) {
  record_ = record;
  if (identity.cluster != ClusterId(0)) view_.known_cluster = identity.cluster;
  view_.old_id = identity.node;
  view_.self = NewState(Phase::kDamaged);
  view_.self.id = record.id;
  responder_->Publish(view_.self, view_.others);
}

void Joiner::BecomePrepared(const BlankLog& log) {
  has_restored_log_ = log.restored;
  view_.self = NewState(Phase::kPrepared);
  view_.self.id = log.identity.node;
  view_.self.cluster = log.identity.cluster;
  view_.self.members = log.founders;
  responder_->Publish(view_.self, view_.others);
}

// Peers act on an ID only after it is durable.
Status Joiner::Save(const Record& record) {
  if (!record_is_deferred_) RETURN_IF_ERROR(directory_.WriteRecord(record));
  record_ = record;
  view_.self.id = record.id;
  view_.self.confirmed_list.clear();
  responder_->Publish(view_.self, view_.others);
  return absl::OkStatus();
}

Status Joiner::SaveWithNewId(Record record, bool promotable) {
  record.id = NewMemberId(*deps_.random, promotable);
  record.list_digest.clear();
  view_.id_is_inherited = false;
  return Save(record);
}

Status Joiner::AbandonId(const std::string& evidence) {
  if (!evidence.empty()) {
    LOG_WARN("auto-join gave up its member ID; the data directory may be an old copy or a clone",
             {"member-id", HexId(view_.self.id)}, {"detail", evidence});
  }
  if (view_.self.phase != Phase::kPrepared) return SaveWithNewId(record_, IsPromotable(record_.id));
  Record record{.id = NewMemberId(*deps_.random, true), .cluster = view_.self.cluster};
  view_.known_cluster = record.cluster;
  view_.id_is_inherited = false;
  if (has_restored_log_) {  // The backend has data, which is kept.
    record.old_files = OldFiles::kLostEntries;
    RETURN_IF_ERROR(directory_.WriteRecord(record));
    return BecomeDamaged(record);
  }
  RETURN_IF_ERROR(directory_.DiscardBlankLog());
  return BecomeEmpty(record);
}

// The leader has reported that the ID, or the damaged member, was removed.
Status Joiner::HandleRemoval(const State& leader) {
  // A replacement has happened since the survey, and the next survey shows it.
  if (ListsAsReplaced(leader, view_.self.id) || ListsAsReplaced(leader, view_.old_id)) {
    return absl::OkStatus();
  }
  for (const server::MemberInfo& member : leader.members) {
    if (!ShareUrl(member.peer_urls, view_.self.peer_urls)) continue;
    return AbandonId(StrCat("the ID has been replaced by ", Describe(member)));
  }
  if (deps_.hooks.on_removed) deps_.hooks.on_removed();
  return absl::FailedPreconditionError(StrCat(
      "this member ", view_.self.phase == Phase::kDamaged ? "has damaged files, and " : "",
      "has been removed from the cluster; move its data directory aside to let it join again"));
}

Status Joiner::FinishReplacement() {
  Record record = record_;
  record.old_files = OldFiles::kObsolete;
  RETURN_IF_ERROR(directory_.WriteRecord(record));
  const std::string copy = CopyNameOf(record);
  const bool was_replaced = record.removed_self != MemberId(0);
  RETURN_IF_ERROR(directory_.MoveFilesTo(copy), was_replaced
                                                    ? "cannot move the old files aside"
                                                    : "cannot move the damaged files aside");
  if (was_replaced) {
    LOG_WARN("auto-join moved the files of this replaced member aside; it is now a newcomer",
             {"path", directory_.copy_path(copy)},
             {"removed-member-id", HexId(record.removed_self)},
             {"next-step", "delete the copy once you no longer need the old data"});
  } else {
    LOG_WARN("auto-join moved the damaged files aside", {"path", directory_.copy_path(copy)},
             {"removed-member-id", HexId(record.former)},
             {"next-step", "check the disk, and delete the copy once this member has rejoined"});
  }
  view_.old_id = MemberId(0);
  return BecomeEmpty(record);
}

// The files may still be good enough for Raft, and the cluster may need this member's vote.
Status Joiner::GiveUpReplacement() {
  LOG_WARN("auto-join found no leader to replace this member; starting on the damaged files");
  view_.old_id = MemberId(0);
  return LoadLog(std::nullopt);
}

Status Joiner::CreateLog(const server::ClusterPlan& plan, bool restores) {
  std::vector<std::string> members;
  members.reserve(plan.members.size());
  for (const server::MemberInfo& member : plan.members) members.push_back(Describe(member));
  LOG_INFO(
      plan.joins ? "auto-join is joining the cluster" : "auto-join is bootstrapping a new cluster",
      {"cluster-id", HexId(plan.cluster)}, {"local-member-id", HexId(plan.self)},
      {"members", members});
  if (plan.joins) InheritReplacedMembers(plan.cluster);
  if (restores) {
    const RestoredFile& file = *restorer_.file();
    LOG_INFO("auto-join is starting from the backup", {"origin", file.origin});
    RETURN_IF_ERROR(CreateRestoredMember(config_, *deps_.env, *deps_.clock, plan, file));
  } else {
    RETURN_IF_ERROR(RemoveRestoreFiles(*deps_.env, server::DataPaths::Of(config_)));
    RETURN_IF_ERROR(server::CreateMemberLog(config_, *deps_.env, *deps_.clock, plan));
  }
  restorer_.ForgetFile();
  if (deps_.hooks.backup != nullptr) view_.origin.reset();
  RETURN_IF_ERROR(directory_.RemoveRecord());
  BecomePrepared({.identity = {.node = plan.self, .cluster = plan.cluster},
                  .founders = plan.joins ? std::vector<server::MemberInfo>() : plan.members,
                  .restored = restores});
  if (plan.joins) outcome_ = {.has_data = false, .peers = plan.members};
  return absl::OkStatus();
}

void Joiner::InheritReplacedMembers(ClusterId cluster) {
  ReplacedMembers replaced(deps_.env, server::DataPaths::Of(config_));
  for (const auto& [url, response] : view_.responses) {
    if (response.ok() && response->sender.cluster == cluster)
      replaced.Add(response->sender.replaced);
  }
  replaced.Save();
}

StatusOr<Duration> Joiner::Discard() {
  const Record record{.id = NewMemberId(*deps_.random, true)};
  if (has_restored_log_) {
    // The restored data may be deleted only while the backup still exists.
    BackupSource* const backup = deps_.hooks.backup;
    const StatusOr<std::string> point = backup != nullptr ? backup->ChoosePoint() : "";
    if (point.ok() ? point->empty() : !absl::IsAlreadyExists(point.status())) {
      RETURN_IF_ERROR(
          Wait(Reason::kBackupFailed,
               StrCat("the other founders have lost their data, and this member keeps its restored "
                      "copy because it cannot restore it again",
                      point.ok() ? "" : StrCat(" (", point.status().message(), ")"),
                      ". To use the copy, start this member once with --force-new-cluster; to "
                      "discard it, empty the data directory"))
              .status());
      return kBackupCheckTimeouts * election_timeout_;
    }
    RETURN_IF_ERROR(directory_.WriteRecord(record));
  }
  RETURN_IF_ERROR(has_restored_log_ ? directory_.DiscardRestoredLog()
                                    : directory_.DiscardBlankLog());
  LOG_WARN("auto-join discarded a bootstrap that cannot complete",
           {"cluster-id", HexId(view_.self.cluster)});
  view_.id_is_inherited = false;
  RETURN_IF_ERROR(BecomeEmpty(record));
  return Duration::zero();
}

// ---- The backup ---------------------------------------------------------------------------------

Restorer::Deps Joiner::RestorerDeps() {
  const auto on_restoring = [this](const std::string& detail, bool is_progress) {
    if (is_progress) logged_reason_.reset();
    return Wait(Reason::kRestoring, detail).status();
  };
  const auto on_recovering = [this](bool recovering) {
    if (recovering) surveyor_.LookUpSoon();
    view_.origin.reset();
    view_.proposed.clear();
    view_.self.confirmed_list.clear();
    view_.self.recovering = recovering;
    responder_->Publish(view_.self, view_.others);
  };
  return {.paths = server::DataPaths::Of(config_),
          .env = deps_.env,
          .clock = deps_.clock,
          .backup = deps_.hooks.backup,
          .check_interval = kBackupCheckTimeouts * election_timeout_,
          .check_start = deps_.hooks.check_start,
          .on_restoring = on_restoring,
          .was_contacted = [this] { return responder_->others() != view_.others; },
          .on_recovering = on_recovering,
          .found_alone = std::bind_front(&Joiner::FoundAlone, this)};
}

StatusOr<Duration> Joiner::AwaitOrigin() {
  // The liveness probe must succeed while the target does not respond.
  if (!logged_reason_) RETURN_IF_ERROR(Wait(Reason::kStarting, "checking the backup").status());
  const Status checked = restorer_.CheckBackup(&view_.origin);
  if (checked.ok()) return Duration::zero();
  return Wait(absl::IsAlreadyExists(checked) ? Reason::kBackupExists : Reason::kBackupFailed,
              std::string(checked.message()));
}

Status Joiner::FoundAlone(const std::shared_ptr<server::LocalRequest>& request) {
  record_is_deferred_ = false;
  RETURN_IF_ERROR(SaveWithNewId(record_, /*promotable=*/true));
  const std::vector<server::MemberInfo> members = {
      {.id = record_.id, .name = config_.name, .peer_urls = view_.self.peer_urls}};
  const ClusterId cluster = ClusterIdOf(members, /*restored=*/true);
  request->Say(
      StrCat("Starting cluster ", HexId(cluster), " from ", restorer_.file()->origin, "."));
  RETURN_IF_ERROR(
      CreateLog({.cluster = cluster, .self = record_.id, .members = members}, /*restores=*/true));
  outcome_.emplace();
  deps_.hooks.on_recovered(request);
  return absl::OkStatus();
}

// ---- The steps ----------------------------------------------------------------------------------

StatusOr<bool> Joiner::BindToList() {
  const std::string digest =
      HexSha256(StrCat(responder_->token_digest(), ConfirmationText(view_), " ", config_.name));
  if (record_.list_digest == digest) return true;
  if (!record_.list_digest.empty()) {
    RETURN_IF_ERROR(SaveWithNewId(record_, IsPromotable(record_.id)));
    return false;
  }
  Record record = record_;
  record.list_digest = digest;
  RETURN_IF_ERROR(Save(record));
  return true;
}

StatusOr<Duration> Joiner::Step() {
  if (deps_.hooks.take_recovery && !restorer_.recovering()) {
    const std::shared_ptr<server::LocalRequest> request = deps_.hooks.take_recovery();
    if (request != nullptr) restorer_.BeginRecovery(request, view_.self.phase);
  }
  surveyor_.RefreshList(&view_);
  view_.has_listened = deps_.clock->Now() - began_ >= kListenTimeouts * election_timeout_;
  if (!surveyor_.SurveyPeers(obstacle_, &view_)) {
    view_.proposed.clear();
    return Duration::zero();
  }
  if (restorer_.recovering()) {
    Responses peers = view_.responses;
    peers.insert(surveyor_.by_address().begin(), surveyor_.by_address().end());
    return restorer_.ContinueRecovery(peers, surveyor_.is_listed());
  }
  const Decision decision = Decide(view_);
  if (decision.own_cluster != ClusterId(0)) view_.known_cluster = decision.own_cluster;
  view_.proposed.clear();
  // The ID of a founder that resumes a restore must have confirmed the same origin before.
  if (decision.confirms_list || decision.restores) {
    ASSIGN_OR_RETURN(const bool bound, BindToList());
    if (!bound) return Duration::zero();
  }
  view_.self.confirmed_list = decision.confirms_list ? ConfirmationText(view_) : "";
  responder_->Publish(view_.self, view_.others);
  // The backup may change while the member waits for its peers or for other settings.
  if (deps_.hooks.backup != nullptr && decision.kind == Decision::Kind::kWait &&
      decision.reason != Reason::kStarting && restorer_.IsCheckDue()) {
    view_.origin.reset();
  }
  return Act(decision);
}

StatusOr<Duration> Joiner::Act(const Decision& decision) {
  switch (decision.kind) {
    case Decision::Kind::kWait:
      return Wait(decision.reason, decision.detail);
    case Decision::Kind::kAskLeader:
      return AskLeader(decision);
    case Decision::Kind::kPropose:
      view_.proposed = decision.plan.members;
      break;
    case Decision::Kind::kCreate:
      if (deps_.hooks.backup != nullptr && !decision.plan.joins)
        deps_.hooks.backup->RecordBootstrap();
      RETURN_IF_ERROR(CreateLog(decision.plan, decision.restores));
      break;
    case Decision::Kind::kStart:
      outcome_ = {.has_data = false, .peers = decision.plan.members};
      break;
    case Decision::Kind::kDiscard:
      return Discard();
    case Decision::Kind::kCheckBackup:
      return AwaitOrigin();
    case Decision::Kind::kNewId:
      RETURN_IF_ERROR(AbandonId(decision.detail));
      break;
    case Decision::Kind::kReplaced:
      record_.removed_self = view_.old_id;
      record_.cluster = view_.known_cluster;
      record_.peer_urls.assign(view_.others.begin(), view_.others.end());
      RETURN_IF_ERROR(FinishReplacement());
      break;
    case Decision::Kind::kResume:
      LOG_WARN(
          "auto-join found no leader that confirms the removal; starting on the member's files");
      view_.was_removed = false;
      view_.old_id = MemberId(0);
      // A blank log names no peers, so Raft would have nobody to reject this member again.
      RETURN_IF_ERROR(LoadLog(std::nullopt));
      break;
    case Decision::Kind::kStayOut:
      if (deps_.hooks.on_removed) deps_.hooks.on_removed();
      return absl::FailedPreconditionError(kRemovalByOperator);
  }
  return Duration::zero();
}

Status Joiner::CheckCanTakePlace() {
  if (view_.self.phase == Phase::kDamaged) return absl::OkStatus();  // It only requests a removal.
  if (deps_.options.size != 0 || was_spare_) {
    // With less, the member would report a nearly full disk, and the leader would not promote it.
    const uint64_t needed = 2 * config_.log_bounds.segment_bytes;
    const server::DataPaths paths = server::DataPaths::Of(config_);
    const std::string wal = deps_.env->Exists(paths.wal) ? paths.wal : ParentDir(paths.wal);
    for (const std::string& dir : {paths.member, wal}) {
      if (deps_.env->FreeBytes(dir).value_or(needed) >= needed) continue;
      return absl::ResourceExhaustedError(
          StrCat("this member's disk is too full for a voter; free or enlarge the disk of ", dir));
    }
  }
  if (const TimePoint now = deps_.clock->Now(); now >= next_start_check_) {
    start_error_ = deps_.hooks.check_start();
    next_start_check_ = now + kStartCheckTimeouts * election_timeout_;
  }
  return start_error_;
}

// A member over its quota raises NOSPACE for the whole cluster. If the leader's quota is no higher,
// the member changes nothing by that, and the cluster may need it.
std::string Joiner::CheckQuota(const std::string& leader_url) {
  const int64_t own = server::EffectiveQuotaBytes(config_.quota_backend_bytes);
  if (own < 0 || view_.self.phase == Phase::kDamaged) return "";
  server::peer::Response<server::peer::SpaceReport> space;
  // One lost response must not admit the member, and a leader that never reports must not block it.
  constexpr int kAttempts = 3;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    Notification done;
    deps_.port->FetchSpace(leader_url, SurveyTimeout(config_), [&](const auto& json) {
      space = server::peer::ParseSpace(json);
      done.Notify();
    });
    done.Wait();
    if (space.error == server::Error::kOk) break;
  }
  const TimePoint now = deps_.clock->Now();
  if (space.error == server::Error::kOk) {
    leader_space_ = space.value;
    leader_space_expiry_ = now + MaxJoinerSilence(config_);
  }
  const int64_t quota = leader_space_.quota_bytes;
  if (now >= leader_space_expiry_ || own >= leader_space_.size_bytes) return "";
  if (quota > 0 && own >= quota) return "";
  return StrCat("this member's quota of ", HumanBytes(own), " is below the database's size of ",
                HumanBytes(leader_space_.size_bytes),
                ", so it would stop all writes; restart it with the leader's "
                "--quota-backend-bytes=",
                quota);
}

StatusOr<Duration> Joiner::AskLeader(const Decision& decision) {
  // Any join request may make this member the learner. The surveys report the obstacle instead.
  if (const Status able = CheckCanTakePlace(); !able.ok()) {
    return Wait(absl::IsResourceExhausted(able) ? Reason::kRefused : Reason::kCannotStart,
                std::string(able.message()));
  }
  if (const std::string problem = CheckQuota(decision.leader_url); !problem.empty()) {
    return Wait(Reason::kQuotaTooLow, problem);
  }
  if (std::exchange(record_is_deferred_, false)) RETURN_IF_ERROR(Save(record_));
  const Request request{.sender = view_.self,
                        .token_digest = responder_->token_digest(),
                        .join = true,
                        .cluster = decision.plan.cluster,
                        .former = record_.former,
                        .max_learners = config_.max_learners,
                        .server_version = server::kServerVersion,
                        .obstacle = obstacle_};
  const StatusOr<Response> response =
      SurveyAndWait(*deps_.port, {decision.leader_url}, request, config_.request_timeout())
          .begin()
          ->second;
  if (!response.ok()) {
    return Wait(Reason::kNoLeader, StrCat("the leader at ", decision.leader_url,
                                          " has not responded: ", response.status().message()));
  }
  const Verdict& verdict = response->verdict;
  const bool damaged = view_.self.phase == Phase::kDamaged;
  Record record = record_;
  switch (verdict.kind) {
    case Verdict::Kind::kWait:
      if (verdict.reason != Reason::kClusterFull) return Wait(verdict.reason, verdict.detail);
      responder_->KeepOnly(response->sender.members);
      return WaitAsSpare(verdict.detail);
    case Verdict::Kind::kConfirmFormer: {
      record.former = verdict.member.id;
      record.cluster = request.cluster;
      record.peer_urls.assign(view_.others.begin(), view_.others.end());
      const bool promotable = !IsPermanentLearner(verdict.member);
      RETURN_IF_ERROR(IsPromotable(record.id) == promotable ? Save(record)
                                                            : SaveWithNewId(record, promotable));
      break;
    }
    case Verdict::Kind::kRemoved:
      if (damaged && record.former != MemberId(0)) RETURN_IF_ERROR(FinishReplacement());
      break;
    case Verdict::Kind::kNotAMember:
      RETURN_IF_ERROR(HandleRemoval(response->sender));
      break;
    case Verdict::Kind::kAssigned:
      if (damaged) break;
      RETURN_IF_ERROR(CreateLog({.cluster = request.cluster,
                                 .self = verdict.member.id,
                                 .members = response->sender.members,
                                 .joins = true}));
      break;
  }
  return election_timeout_ / 10;
}

StatusOr<Duration> Joiner::WaitAsSpare(const std::string& detail) {
  StatusOr<Duration> pause = Wait(Reason::kClusterFull, detail);
  if (!std::exchange(was_spare_, true) && deps_.hooks.on_spare) deps_.hooks.on_spare();
  return pause;
}

StatusOr<Duration> Joiner::Wait(Reason reason, const std::string& detail) {
  const TimePoint now = deps_.clock->Now();
  if (view_.self.phase == Phase::kDamaged && record_.former == MemberId(0) &&
      record_.old_files != OldFiles::kLostEntries && !view_.was_removed &&
      now - began_ >= kGiveUpTimeouts * election_timeout_) {
    if (damage_.ok()) {
      RETURN_IF_ERROR(GiveUpReplacement());
      return Duration::zero();
    }
    if (view_.responses.empty()) return damage_;  // There is no other member.
  }
  SpareGauge().Set(reason == Reason::kClusterFull ? 1 : 0);
  if (logged_reason_ != reason) reason_since_ = now;
  const bool is_election =
      reason == Reason::kNoLeader && now - reason_since_ < MaxJoinerSilence(config_);
  obstacle_ = is_election ? "" : ObstacleText(reason, detail);
  if (logged_reason_ != reason || now >= next_log_) {
    const std::string_view next_step = NextStep(reason);
    if (next_step.empty()) {
      LOG_INFO("auto-join is waiting", {"reason", NameOf(reason)}, {"detail", detail});
    } else {
      LOG_WARN("auto-join is waiting", {"reason", NameOf(reason)}, {"detail", detail},
               {"next-step", next_step});
    }
    logged_reason_ = reason;
    next_log_ = now + kWaitLogInterval;
  }
  if (deps_.hooks.on_wait) deps_.hooks.on_wait(StrCat(NameOf(reason), ": ", detail));
  return election_timeout_ / 2;
}

bool IsRemovalByOperator(const Status& status) { return status.message() == kRemovalByOperator; }

Status RecordRemoval(const server::Config& config, Env& env, Random& random, MemberId id,
                     const std::vector<server::MemberInfo>& members) {
  Record record{.id = NewMemberId(random, true), .removed_self = id};
  for (const server::MemberInfo& member : members) {
    record.peer_urls.insert(record.peer_urls.end(), member.peer_urls.begin(),
                            member.peer_urls.end());
  }
  return Directory(&env, server::DataPaths::Of(config)).WriteRecord(record);
}

Status RecordDamage(const server::Config& config, Env& env, Random& random,
                    server::DamageKind kind) {
  return Directory(&env, server::DataPaths::Of(config))
      .WriteRecord({.id = NewMemberId(random, true),
                    .old_files = kind == server::DamageKind::kLostEntries ? OldFiles::kLostEntries
                                                                          : OldFiles::kDamaged});
}

}  // namespace kvorum::join
