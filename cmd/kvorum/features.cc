#include "cmd/kvorum/features.h"

#include <mutex>
#include <utility>

#include "base/log/log.h"
#include "base/net/lookup_host.h"
#include "base/strings.h"
#include "cmd/kvorum/check_config.h"
#include "cmd/kvorum/init_daemon.h"
#include "cmd/kvorum/signals.h"
#include "cmd/kvorum/start_check.h"
#include "cmd/kvorum/upgrade_guard.h"
#include "features/activity/activity_service.h"
#include "features/audit/attach.h"
#include "features/backup/open_target.h"
#include "features/backup/upload/attach.h"
#include "features/backup/upload/files.h"
#include "features/backup/upload/timeline_finder.h"
#include "features/console/console_endpoint.h"
#include "features/join/files.h"
#include "features/join/newcomer/waiting_port.h"
#include "features/join/service/members_service.h"
#include "features/join/service/open_member.h"
#include "features/join/service/service.h"
#include "features/join/service/settings.h"
#include "features/leadership/attach.h"
#include "features/lease_keys/lease_keys_service.h"
#include "features/maintenance/attach.h"
#include "features/prefix_quota/prefix_quota_check.h"
#include "features/recovery/backup_bootstrap.h"
#include "features/recovery/recovery_inbox.h"
#include "features/recovery/survivor_backup.h"
#include "features/traffic/traffic_service.h"
#include "features/usage/usage_service.h"
#include "mvcc/backend/corruption.h"
#include "server/bootstrap/has_member.h"
#include "server/datadir/state_file.h"
#include "server/discovery/find_cluster.h"
#include "server/exit_on_corruption.h"
#include "server/jobs/set_aside.h"
#include "server/stages/job_stage.h"

namespace kvorum {
namespace {

// The next start may not read the damaged block, so it needs a record to replace the member.
void RecordDamageBeforeExit(const server::Config& config, Env* env) {
  const auto record = [config, env](server::DamageKind kind) {
    static std::once_flag once;
    std::call_once(once, [&] {
      const Status status = join::RecordDamage(config, *env, *NewSystemRandom(), kind);
      if (!status.ok()) LOG_WARN("auto-join failed to record the damage", {"error", status});
    });
  };
  server::SetDamageListener(record,
                            "At its next start, --auto-join replaces it and keeps its files");
}

// Lets a supervisor recognize a removed member's directory. The server does not read the file.
server::StateFile RemovalMarker(const server::Config& config, Env& env) {
  return {env, server::DataPaths::Of(config).member, join::kRemovedFile};
}

Status CheckWithoutFiles(const server::Config& config, const flags::Outcome& flags) {
  if (flags.console) RETURN_IF_ERROR(console::CheckAvailable());
  return join::CheckSettings(flags.join, config, flags.discovery);
}

// Refuses `kvorumutl recover-from-backup`, whose operator may have missed an earlier result.
Status HasMemberError(server::Server& member, bool recovered) {
  return absl::FailedPreconditionError(StrCat(
      recovered ? "an earlier run of this command has completed, and " : "",
      "this host runs a member of cluster ", HexId(member.cluster_id()), " at revision ",
      member.revision().value(),
      ". A recovery never replaces data. Check the cluster with `kvorumctl status`. If it has lost "
      "its quorum, use `kvorumutl recover-quorum`. To replace its data, see docs/restore.md",
      recovered ? "#cancel-a-recovery" : ""));
}

}  // namespace

Status CheckFeatureSettings(const server::Config& config, const flags::Outcome& flags) {
  RETURN_IF_ERROR(CheckWithoutFiles(config, flags));
  RETURN_IF_ERROR(backup::OpenBackupTarget(flags.backup, {}).status());
  return CheckAuditLogPath(flags.audit.path);
}

bool IsFinalRemoval(const Status& status) { return join::IsRemovalByOperator(status); }

Features::Features(const flags::Outcome& flags, server::peer::Transport* peers,
                   health::CertificateSource certificates)
    : flags_(flags),
      certificates_(std::move(certificates)),
      relay_(peers),
      recovery_(peers, recovery::NewBackupWitness(flags.backup, *flags.config,
                                                  flags.use_proxy_environment)) {
  if (flags.join.enabled) join_port_.emplace(peers);
}

Status Features::Prepare(const server::Config& config) {
  RETURN_IF_ERROR(CheckWithoutFiles(config, flags_));
  if (flags_.expect_rollback) RETURN_IF_ERROR(CheckNoRollbackInProgress(config, PosixEnv()));
  // A secret that is missing for a moment must not keep a member with data out of its cluster.
  const backup::StoreAccess access = {
      .use_proxy_environment = flags_.use_proxy_environment,
      .defer_local_errors = !flags_.backup.url.empty() && server::HasMember(config, PosixEnv())};
  ASSIGN_OR_RETURN(backup_target_, backup::OpenBackupTarget(flags_.backup, access));
  return absl::OkStatus();
}

Status Features::Recover(const recovery::ConfirmedRecovery& confirmed, const server::Config& config,
                         const server::Dependencies& deps) {
  // These refer to the previous run. Damage now fails the recovery or the start instead.
  mvcc::SetCorruptionHandler(nullptr);
  server::SetDamageListener({}, "");
  return recovery_.Execute(confirmed, config, deps, [&] {
    return backup::LeaveTimeline(*deps.env, server::DataPaths::Of(config),
                                 backup_target_ != nullptr)
               ? absl::OkStatus()
               : absl::InternalError("cannot write member/BACKUP; see the server's log");
  });
}

StatusOr<std::unique_ptr<server::EtcdServer>> Features::OpenMember(
    const server::Config& config, const server::Dependencies& deps,
    const std::function<void()>& release_ports) {
  // The initial corruption check runs after the WAL is rewritten and before backup::Attach. It may
  // fail or wait for the lost members, and the next start may lack --force-new-cluster. A bump
  // must never continue the old timeline either, whose retention would delete the earlier history.
  if (config.force_new_cluster &&
      (config.initial_corrupt_check || config.force_new_cluster_bump_revision > 0) &&
      server::HasMember(config, *deps.env)) {
    backup::LeaveTimeline(*deps.env, server::DataPaths::Of(config), backup_target_ != nullptr);
  }
  server::Config extended = config;
  extended.extension_files = {join::kJoinFiles, backup::kBackupFiles};
  ASSIGN_OR_RETURN(std::unique_ptr<server::EtcdServer> member,
                   join_port_ ? JoinCluster(extended, deps, release_ports)
                              : server::EtcdServer::OpenStepped(extended, deps));
  // This precedes every step that can fail, because etcd's directory is already converted.
  upgrade_guard_ =
      &UpgradeGuard::Attach(*member, {.expect_rollback = flags_.expect_rollback,
                                      .delay_version_upgrade = flags_.delay_version_upgrade});
  if (const Status attached = Attach(host_.emplace(member->host())); !attached.ok()) {
    LOG_ERROR("bootstrap failed", {"error", attached});
    return attached;
  }
  if (join_port_) {
    RecordDamageBeforeExit(config, deps.env);
    // An outdated marker would tell a termination hook that a voter's host may be shut down.
    RemovalMarker(config, *deps.env).Remove().IgnoreError();
  }
  return member;
}

StatusOr<std::unique_ptr<server::EtcdServer>> Features::JoinCluster(
    const server::Config& config, const server::Dependencies& deps,
    const std::function<void()>& release_ports) {
  std::optional<join::WaitingPort> waiting;
  join::Hooks hooks;
  hooks.on_wait = [&](const std::string& reason) {
    if (waiting) return waiting->SetReason(reason);
    release_ports();
    waiting.emplace(config, reason);
  };
  hooks.on_removed = [&] { RemovalMarker(config, *deps.env).TryWrite(""); };
  hooks.on_spare = NotifyInitDaemon;
  hooks.check_start = [&] { return CheckStartAfterWaiting(config, flags_); };
  hooks.resolve = LookUpHost;
  if (!flags_.discovery.domain.empty()) {
    hooks.discover = [&] { return server::discovery::LookUpCluster(flags_.discovery, config); };
  }
  std::optional<recovery::BackupBootstrap> bootstrap;
  if (backup_target_ != nullptr) {
    hooks.backup = &bootstrap.emplace(flags_.backup.bootstrap, backup_target_.get(), deps.env,
                                      deps.clock, config.memory_limit_bytes);
    if (config.initial_cluster_state == "existing") bootstrap->RequireBackup();
  }
  std::optional<recovery::RecoveryInbox> inbox;
  hooks.take_recovery = [&] {
    if (!inbox) inbox.emplace(server::DataPaths::Of(config).member);
    return waiting ? inbox->Take() : nullptr;  // /livez must respond during a recovery.
  };
  hooks.on_recovered = [this](auto request) {
    backup_recovery_ = std::move(request);
    recovered_from_backup_ = true;
  };
  return join::OpenMember(config, deps, flags_.join, &*join_port_, hooks, &join_service_);
}

// The audit log comes first, so that it stops last and records the backup's last snapshot.
Status Features::Attach(const server::ExtensionHost& host) {
  ASSIGN_OR_RETURN(audit_log_, audit::Attach(host, flags_.audit));
  backup::Attach(host, backup_target_.get(), [log = audit_log_](Revision revision) {
    if (log != nullptr) log->RecordBackup(nullptr, revision);
  });
  server::AttachSetAsideReport(host, join_port_ ? join::kJoinFiles : server::DataFiles());
  maintenance::Attach(host);
  leadership::Attach(host, flags_.leadership);
  if (!flags_.prefix_quotas.exact.empty() || !flags_.prefix_quotas.each.empty()) {
    prefix_quotas_ = &host.extensions.Add(
        std::make_unique<prefix_quota::PrefixQuotas>(flags_.prefix_quotas, host.state.store()));
  }
  if (!flags_.prefix_quotas.each.empty()) {
    host.timers.Add([quotas = prefix_quotas_](TimePoint now) { return now + quotas->Survey(); });
  }
  host.extensions.Add(
      std::make_unique<health::IneffectiveSettings>(flags_.doubts, host.conditions));
  return absl::OkStatus();
}

std::unique_ptr<server::LocalRequestListener> Features::ListenForRecovery(
    const std::function<void(recovery::ConfirmedRecovery)>& on_confirmed) {
  recovery_.Attach(host_.value());
  return std::make_unique<server::LocalRequestListener>(
      server::DataPaths::Of(host_->server.config()).member,
      [this, on_confirmed](const auto& request) {
        if (request->command().name == "recover-from-backup") {
          return request->Finish(HasMemberError(host_->server, recovered_from_backup_));
        }
        if (auto confirmed = recovery_.Confirm(request)) on_confirmed(*std::move(confirmed));
      });
}

void Features::Register(api::Registry& registry) {
  const api::ServiceContext& context = registry.context;
  const server::ExtensionHost& host = host_.value();
  audit::Register(registry, audit_log_);
  activity::Register(registry);
  relay_.Register(registry);
  registry.Add(std::make_unique<health::DiagnosticsService>(context, host.extensions, certificates_,
                                                            flags_.setting_report));
  registry.Add(std::make_unique<lease_keys::LeaseKeysService>(context));
  registry.Add(std::make_unique<traffic::TrafficService>(context));
  registry.Add(
      std::make_unique<usage::UsageService>(context, host.state.store(), flags_.prefix_quotas));
  if (join_service_ != nullptr) {
    registry.Add(std::make_unique<join::MembersService>(context, join_service_));
  }
  if (prefix_quotas_ != nullptr) {
    registry.Add(std::make_unique<prefix_quota::PrefixQuotaCheck>(host.server, *prefix_quotas_));
  }
  if (flags_.console) {
    registry.Add(std::make_unique<console::ConsoleEndpoint>(context.server));
  } else {
    registry.Add(std::make_unique<console::DisabledConsole>());
  }
}

void Features::OnServing() {
  relay_.Start();
  if (const auto request = std::exchange(backup_recovery_, nullptr)) {
    request->Say("The cluster serves. Other hosts join by themselves; check `kvorumctl status`.");
    request->Finish(absl::OkStatus());
  }
}

void Features::OnStopSignal() {
  if (join_service_ == nullptr) return;
  // The stop itself follows the delay, and keeps the unit's usual timeout.
  constexpr Duration kStopTimeout = std::chrono::seconds(90);
  const auto on_delay = [&] {
    StopSignals::TakeInterrupt();  // A wrapper such as `timeout` delivers one Ctrl-C twice.
    ExtendStopTimeout(join::kMaxStopDelay + kStopTimeout);
  };
  join_service_->AwaitSafeStop(on_delay, StopSignals::TakeInterrupt);
}

void Features::OnStopped() { upgrade_guard_->RecordStop(); }

Status Features::OnRemoved(const server::Config& config, Env& env) {
  if (RestartsAfterRemoval(flags_)) {
    server::Server& member = host_.value().server;
    return WithContext(
        join::RecordRemoval(config, env, *NewSystemRandom(), member.member_id(), member.Members()),
        "auto-join cannot record the removal of this member");
  }
  if (join_port_) RemovalMarker(config, env).TryWrite("");
  return absl::OkStatus();
}

}  // namespace kvorum
