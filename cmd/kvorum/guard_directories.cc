#include "cmd/kvorum/guard_directories.h"

#include <cstdlib>

#include "base/build_info.h"
#include "base/log/log.h"
#include "base/log/log_setup.h"
#include "base/strings.h"
#include "cmd/kvorum/signals.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/stale_copy.h"
#include "server/fatal.h"

namespace kvorum {
namespace {

// Fatal would suspend the calling thread instead.
[[noreturn]] void ExitAfterLoss(std::string_view reason, const server::Condition& loss) {
  log::Write(log::Level::kFatal, reason,
             {{"directory", loss.subject},
              {"error", loss.detail},
              {"next-step", "see docs/lost-directory.md"}});
  std::_Exit(EXIT_FAILURE);
}

}  // namespace

std::shared_ptr<server::DirectoryGuard> GuardDirectories(
    const std::shared_ptr<server::MemberDirectories>& directories) {
  std::shared_ptr<server::DirectoryGuard> guard = server::DirectoryGuard::Start(
      {.find_loss = [directories] { return directories->FindLoss(); },
       .has_open_data = [directories] { return directories->HasOpenData(); },
       .exit =
           [directories](std::string_view reason, const server::Condition& loss) {
             RecordReplacedMemberDir(*directories);
             ExitAfterLoss(reason, loss);
           }});
  server::SetMustStayUp([guard] { return guard->IsFailureDueToLoss(); });
  return guard;
}

void AttachToGuard(server::DirectoryGuard& guard, server::EtcdServer& member) {
  const auto fence = [&member](const server::Condition& loss) { member.Fence(loss); };
  guard.Attach({.fence = fence, .others_serve = [&member](TimePoint lost_at) {
                  return member.OthersServe(lost_at);
                }});
}

bool FollowsEtcd(Env& env, const server::DataPaths& paths) {
  return env.Exists(paths.etcd_database()) &&
         !server::HasOwnEtcdDatabase(env, paths).value_or(false);
}

void GuardUpgrade(server::EtcdServer& member, bool follows_etcd) {
  const server::ExtensionHost host = member.host();
  Env& env = *host.deps.env;
  const server::DataPaths paths = server::DataPaths::Of(member.config());
  const StatusOr<bool> upgrading =
      server::RecordMemberStart(env, paths,
                                {.member = member.member_id(),
                                 .build = StrCat(kKvorumVersion, " ", kKvorumCommit),
                                 .is_new = member.raft_node().term() <= Term(1),
                                 .follows_etcd = follows_etcd});
  if (!upgrading.ok()) {
    // The member's data does not depend on the record. On a full disk, the member must start in
    // order to free space.
    LOG_WARN("failed to record this start in the data directory", {"error", upgrading.status()});
  } else if (!*upgrading) {
    return;
  }
  const TimePoint end = host.deps.clock->Now() + server::kUpgradeProbation;
  host.maintenance.Add([&env, paths, end](TimePoint now) {
    if (now < end) return end;
    const Status completed = server::CompleteUpgrade(env, paths);
    if (completed.ok()) return TimePoint::max();
    LOG_WARN("failed to remove the record of an upgrade; will retry", {"error", completed});
    return now + server::kUpgradeProbation;
  });
}

void RecordReplacedMemberDir(server::MemberDirectories& directories) {
  // Without open data, as while --auto-join waits, the replacement has discarded no writes.
  if (!directories.HasOpenData() || !directories.IsMemberDirRecreated()) return;
  const Status recorded = server::RecordStaleCopy(directories.env(), directories.paths());
  // NotFound means that the data directory was deleted too.
  if (recorded.ok() || absl::IsNotFound(recorded)) return;
  LOG_ERROR("failed to record that the member directory was replaced", {"error", recorded});
}

void ExitFenced(server::EtcdServer& member, const StatusOr<int>& signal) {
  // If only the WAL is lost, this saves the last acknowledged writes.
  const Status flushed = member.state().store()->backend().Flush();
  if (!flushed.ok()) LOG_WARN("failed to flush the backend", {"error", flushed});
  if (!signal.ok()) {
    log::Write(log::Level::kFatal, "failed to start", {{"error", signal.status()}});
    std::_Exit(EXIT_FAILURE);
  }
  LOG_WARN("stopping a member that has lost a directory; files that were deleted are now released");
  if (*signal != 0) StopSignals::EndBy(*signal);
  log::Flush();
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace kvorum
