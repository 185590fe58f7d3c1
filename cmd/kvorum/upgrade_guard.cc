#include "cmd/kvorum/upgrade_guard.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "base/build_info.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/bootstrap/has_member.h"

namespace kvorum {

UpgradeGuard& UpgradeGuard::Attach(server::EtcdServer& member, const Options& options) {
  const server::ExtensionHost host = member.host();
  UpgradeGuard& guard = host.extensions.Add(std::make_unique<UpgradeGuard>(member, options));
  // An installer that returns to etcd 3.6 needs a cluster at that version.
  if (options.delay_version_upgrade) member.DelayVersionRaise(server::kUpgradeProbation);
  guard.Update(host.deps.clock->Now());
  host.maintenance.Add([&guard](TimePoint now) { return guard.Update(now); });
  return guard;
}

UpgradeGuard::UpgradeGuard(server::EtcdServer& member, const Options& options)
    : member_(member),
      options_(options),
      env_(*member.host().deps.env),
      conditions_(member.host().conditions),
      paths_(server::DataPaths::Of(member.config())),
      start_(CurrentRun()) {}

void UpgradeGuard::RecordStop() {
  if (!options_.expect_rollback) return;
  const Status recorded = server::RecordMemberStart(env_, paths_, CurrentRun()).status();
  if (recorded.ok()) return;
  LOG_WARN("failed to record this stop in the data directory", {"error", recorded});
}

void UpgradeGuard::CollectMetrics(metrics::Samples* samples) const {
  samples->AddGauge("kvorum_upgrade_unguarded",
                    "1 while the marker files that reveal a reverted upgrade cannot be written.",
                    conditions_.HasAny(server::ConditionType::kUpgradeUnguarded) ? 1 : 0);
}

// REQUIRES: the member's stages do not run.
server::MemberStart UpgradeGuard::CurrentRun() const {
  return {.member = member_.member_id(),
          .build = StrCat(kKvorumVersion, " ", kKvorumCommit),
          .is_new = server::PrecedesFirstElection(member_.raft_node().term()),
          .expect_rollback = options_.expect_rollback};
}

TimePoint UpgradeGuard::Update(TimePoint now) {
  if (!probation_end_) {
    // The retry for a new member would remove the evidence that member/ was replaced meanwhile.
    if (!conditions_.HasAny(server::ConditionType::kDirectoryLost)) Report(RecordStart(now));
    return now + kCheckInterval;
  }
  if (*probation_end_ == TimePoint::max()) return TimePoint::max();
  if (now >= *probation_end_) return EndProbation(now);
  // The removal of the bbolt file does not fail if it cannot block etcd afterwards.
  Report(server::UpdateEtcdBlocker(env_, paths_));
  return std::min(now + kCheckInterval, *probation_end_);
}

Status UpgradeGuard::RecordStart(TimePoint now) {
  const StatusOr<bool> upgrading = server::RecordMemberStart(env_, paths_, start_);
  if (!upgrading.ok()) {
    if (options_.expect_rollback) return upgrading.status();
    LOG_WARN("failed to remove obsolete marker files", {"error", upgrading.status()},
             {"next-step", "see docs/kubeadm.md#marker-files"});
  }
  probation_end_ = upgrading.value_or(false) ? now + server::kUpgradeProbation : TimePoint::max();
  return absl::OkStatus();
}

TimePoint UpgradeGuard::EndProbation(TimePoint now) {
  Report(absl::OkStatus());  // Evidence that remains puts no write at risk.
  const Status completed = server::CompleteUpgrade(env_, paths_);
  if (completed.ok()) return TimePoint::max();
  LOG_WARN("failed to remove the record of an upgrade; will retry", {"error", completed});
  return now + server::kUpgradeProbation;
}

void UpgradeGuard::Report(const Status& status) {
  constexpr auto kType = server::ConditionType::kUpgradeUnguarded;
  if (status.ok()) return conditions_.Clear(kType);
  if (!conditions_.HasAny(kType)) {
    LOG_WARN("failed to record this start in the data directory; will retry", {"error", status},
             {"next-step", "see docs/kubeadm.md#marker-files"});
  }
  conditions_.Raise({.type = kType, .detail = StrCat("The error is: ", status.message())});
}

Status CheckNoRollbackInProgress(const server::Config& config, Env& env) {
  if (config.external_bootstrap || config.initial_cluster_state == "existing") {
    return absl::OkStatus();
  }
  const server::DataPaths paths = server::DataPaths::Of(config);
  // Opening the member reports a directory that cannot be read.
  const std::vector<std::string> markers =
      server::ListStaleCopyFiles(env, paths.data).value_or(std::vector<std::string>());
  if (markers.empty() || server::HasMember(config, env)) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat(
      "there is no Raft log in ", paths.wal, ", but a member has recently run in ", paths.data,
      ", so this member does not create a new cluster. A rollback may be ",
      "replacing its data. To create an empty cluster, delete ", absl::StrJoin(markers, " and "),
      " in that directory (see docs/kubeadm.md#marker-files)"));
}

}  // namespace kvorum
