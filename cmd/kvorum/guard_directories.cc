#include "cmd/kvorum/guard_directories.h"

#include <cstdlib>

#include "base/log/log.h"
#include "base/log/log_setup.h"
#include "cmd/kvorum/signals.h"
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
       .exit = ExitAfterLoss});
  server::SetMustStayUp([guard] { return guard->IsFailureDueToLoss(); });
  return guard;
}

void AttachToGuard(server::DirectoryGuard& guard, server::EtcdServer& member) {
  const auto fence = [&member](const server::Condition& loss) { member.Fence(loss); };
  guard.Attach({.fence = fence, .others_serve = [&member](TimePoint lost_at) {
                  return member.OthersServe(lost_at);
                }});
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
