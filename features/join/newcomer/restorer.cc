#include "features/join/newcomer/restorer.h"

#include <algorithm>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "features/join/newcomer/restored_member.h"

namespace kvorum::join {
namespace {

constexpr Duration kRestoreLogInterval = std::chrono::seconds(10);

}  // namespace

Restorer::Restorer(Deps deps) : deps_(std::move(deps)) {}

Status Restorer::CheckBackup(std::optional<std::string>* origin) {
  const TimePoint began = deps_.clock->Now();
  if (check_error_.ok() || began >= next_check_) {
    check_error_ = DetermineOrigin(origin);
    // A restore that fails late is repeated for at most half of the time.
    const TimePoint now = deps_.clock->Now();
    const Duration pause = deps_.check_interval;
    next_check_ = now + (check_error_.ok() ? pause : std::max<Duration>(pause, now - began));
  }
  return check_error_;
}

// A restored point is confirmed only if a check after the restore still chooses it.
Status Restorer::DetermineOrigin(std::optional<std::string>* origin) {
  ASSIGN_OR_RETURN(const std::string point, deps_.backup->ChoosePoint());
  if (file_ && point != point_) {
    file_.reset();
    RETURN_IF_ERROR(RemoveRestoreFiles(*deps_.env, deps_.paths));
    return absl::AbortedError(StrCat("the backup has changed since this member restored ", point_,
                                     "; another cluster may still write to it"));
  }
  if (!file_ && !point.empty()) return RestoreBackup(*deps_.backup, point);
  *origin = file_ ? file_->origin : "";
  return absl::OkStatus();
}

Status Restorer::RestoreBackup(BackupSource& backup, const std::string& point) {
  RETURN_IF_ERROR(RemoveRestoreFiles(*deps_.env, deps_.paths));
  RETURN_IF_ERROR(CreateDurableDirs(*deps_.env, RestoreDir(deps_.paths)));
  LOG_INFO("auto-join is restoring the backup", {"point", point});
  RETURN_IF_ERROR(deps_.on_restoring(point, /*is_progress=*/false));
  TimePoint next_report = deps_.clock->Now() + kRestoreLogInterval;
  StatusOr<RestoredFile> file =
      backup.Restore(RestoreDir(deps_.paths), [&](const std::string& progress) -> Status {
        if (IsCancelled()) return server::RequestCancelled();
        if (!recovery_ && deps_.was_contacted()) {
          return absl::CancelledError("a member of a cluster has contacted this member");
        }
        if (deps_.clock->Now() < next_report) return absl::OkStatus();
        next_report = deps_.clock->Now() + kRestoreLogInterval;
        if (recovery_) recovery_->request()->Say("Restoring: " + progress);
        return deps_.on_restoring(StrCat(point, ": ", progress), /*is_progress=*/true);
      });
  if (!file.ok()) {
    (void)RemoveRestoreFiles(*deps_.env, deps_.paths);
    return absl::AbortedError(StrCat("cannot restore ", point, ": ", file.status().message()));
  }
  file_ = *std::move(file);
  point_ = point;
  return absl::OkStatus();
}

// ---- Recovery from a total loss -----------------------------------------------------------------

void Restorer::BeginRecovery(const std::shared_ptr<server::LocalRequest>& request, Phase phase) {
  if (deps_.backup == nullptr) {
    return request->Finish(absl::FailedPreconditionError(
        "this server has no --backup-url; to restore a snapshot, see docs/restore.md"));
  }
  if (phase != Phase::kEmpty) {
    return request->Finish(absl::FailedPreconditionError(
        "this host has a WAL, as after a recovery that crashed, and a recovery never replaces one. "
        "If its data is useless, stop the server, move its directories aside, start it, and repeat "
        "the command"));
  }
  if (const Status able = CheckStart(); !able.ok()) return request->Finish(able);
  SetRecovery(Recovery(request, deps_.backup->ForCommand(request->command())));
}

// A founder that exits before it serves leaves a WAL, which blocks the next recovery.
Status Restorer::CheckStart() const {
  return WithContext(deps_.check_start(), "this host could not start the recovered member");
}

bool Restorer::IsCancelled() const {
  return recovery_ && recovery_->request()->state() == server::LocalRequest::State::kCancelled;
}

void Restorer::SetRecovery(std::optional<Recovery> recovery) {
  recovery_ = std::move(recovery);
  file_.reset();
  RemoveRestoreFiles(*deps_.env, deps_.paths).IgnoreError();
  deps_.on_recovering(recovery_.has_value());
}

StatusOr<Duration> Restorer::ContinueRecovery(const Responses& peers, bool is_listed) {
  using Action = Recovery::Action;
  const std::shared_ptr<server::LocalRequest> request = recovery_->request();
  const StatusOr<Action> action = IsCancelled()
                                      ? server::RequestCancelled()
                                      : recovery_->Next(peers, is_listed, file_, *deps_.clock);
  Status status = action.status();
  switch (action.value_or(Action::kSurvey)) {
    case Action::kSurvey:
      break;
    case Action::kRestore:
      request->Say("Restoring the backup, and checking that no cluster writes to it.");
      status = RestoreBackup(recovery_->backup(), recovery_->point());
      break;
    case Action::kWait:
      return Recovery::kQuietTime / 5;
    case Action::kFound:
      status = CheckStart();
      if (status.ok()) status = request->Commit();
      if (!status.ok()) break;
      status = deps_.found_alone(request);
      if (status.ok()) break;
      request->Finish(status);
      return status;  // The next start removes the incomplete files.
  }
  if (!status.ok()) {
    LOG_WARN("auto-join did not recover from the backup", {"error", status});
    SetRecovery(std::nullopt);
    request->Finish(status);
  }
  return Duration::zero();
}

}  // namespace kvorum::join
