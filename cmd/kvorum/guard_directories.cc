#include "cmd/kvorum/guard_directories.h"

#include <cstdlib>

#include "base/log/log.h"
#include "base/log/log_setup.h"
#include "cmd/kvorum/signals.h"
#include "server/fatal.h"
#include "server/takeover/stale_copy.h"
#include "wal/find_metadata.h"
#include "wal/inspect.h"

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

// A restored WAL has term 1. A locked one is still the member's own, and so has all of its writes.
bool IsCopyOfWal(const std::string& dir, MemberId member) {
  Env& env = PosixEnv();
  const std::optional<wal::Metadata> owner = wal::FindMetadata(env, dir);
  return owner && owner->node == member && wal::HasTermAbove(env, dir, Term(1)) &&
         !wal::IsLocked(env, dir);
}

}  // namespace

std::shared_ptr<server::DirectoryGuard> GuardDirectories(
    const std::shared_ptr<server::MemberDirectories>& directories) {
  std::shared_ptr<server::DirectoryGuard> guard = server::DirectoryGuard::Start(
      {.find_loss = [directories] { return directories->FindLoss(); },
       .has_open_data = [directories] { return directories->HasOpenData(); },
       .exit = ExitAfterLoss});
  server::SetMustStayUp([guard] { return guard->IsFailureDueToLoss(); });
  return guard;
}

void AttachToGuard(server::DirectoryGuard& guard, server::EtcdServer& member,
                   const std::shared_ptr<server::MemberDirectories>& directories,
                   bool expect_rollback) {
  // A fenced member stays up, and may be killed before it can record a replacement at its exit.
  const auto record = [directories, id = member.member_id(), expect_rollback,
                       replaced = std::make_shared<bool>(false)] {
    if (!*replaced) *replaced = RecordReplacedMemberDir(*directories, id, expect_rollback);
  };
  const auto fence = [&member, record](const server::Condition& loss) {
    member.Fence(loss);
    record();
  };
  const auto have_returned = [directories, record] {
    record();
    return directories->HaveReturned();
  };
  const auto unfence = [&member, directories]() -> Status {
    RETURN_IF_ERROR(directories->CheckUnusedByOthers());
    return member.Unfence();
  };
  guard.Attach(
      {.fence = fence,
       .others_serve = [&member](TimePoint lost_at) { return member.OthersServe(lost_at); },
       .have_returned = have_returned,
       .unfence = unfence});
}

bool RecordReplacedMemberDir(server::MemberDirectories& directories, MemberId member,
                             bool expect_rollback) {
  // Without open data, as while --auto-join waits, the replacement has discarded no writes.
  if (!directories.HasOpenData() || !directories.IsMemberDirRecreated()) return false;
  if (!expect_rollback && !IsCopyOfWal(directories.paths().wal, member)) return false;
  const Status recorded = server::RecordStaleCopy(directories.env(), directories.paths());
  // NotFound means that the data directory was deleted too.
  if (!recorded.ok() && !absl::IsNotFound(recorded)) {
    LOG_ERROR("failed to record that the member directory was replaced", {"error", recorded});
  }
  return true;
}

void ExitFenced(server::EtcdServer& member, const StatusOr<int>& signal) {
  // If only the WAL is lost, this saves the last acknowledged writes. A lost WAL may never sync.
  member.state().wal_progress().SetHalted(true);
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
