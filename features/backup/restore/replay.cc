#include "features/backup/restore/replay.h"

#include <algorithm>

#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kEntriesPerProgressReport = 256;

// Fails if the segments contradict the base snapshot, from which `replica` was just loaded.
Status CheckLogMatchesBase(const RestoreRequest& request, const ReplayPlan& plan, MergedLog& log,
                           const Replica& replica) {
  const std::string base = plan.base.Path(request.timeline);
  ASSIGN_OR_RETURN(const MergedLog::Entry* const last, log.Find(replica.index()));
  if (last != nullptr && last->entry.term != replica.term()) {
    return absl::DataLossError(StrCat("conflicting objects: ", base, " and ", *last->object,
                                      " differ in the term of entry ", replica.index().value()));
  }
  // Earlier releases let the time of a base snapshot follow a clock that stepped back.
  if (last != nullptr && plan.point.time && last->time > *plan.point.time + kTimeTolerance) {
    return absl::FailedPreconditionError(
        StrCat("the state at ", TimestampText(*plan.point.time), " is uncertain, because ", base,
               " is dated before its last entry: revisions 2 to ", plan.base.revision.value(),
               " may be before or after that time; choose one with --to-revision"));
  }
  return log.JoinBase(plan.base);
}

// Returns the entry after the replica's last. If its segment is damaged, the error says how far the
// backup is intact, which the names of the objects cannot tell.
StatusOr<const MergedLog::Entry*> NextEntry(MergedLog& log, const Replica& replica) {
  StatusOr<const MergedLog::Entry*> next = log.Require(replica.index() + 1);
  if (!absl::IsDataLoss(next.status())) return next;
  return absl::DataLossError(StrCat(next.status().message(), "; revision ",
                                    replica.store().current_revision().value(),
                                    " is the last one before this error"));
}

}  // namespace

StatusOr<Restored> Replay(const RestoreRequest& request, const ReplayPlan& plan, MergedLog& log,
                          HashChecker& hashes, Replica& replica) {
  const mvcc::Store& store = replica.store();
  RETURN_IF_ERROR(CheckLogMatchesBase(request, plan, log, replica));
  RETURN_IF_ERROR(hashes.Check(store));
  Timestamp time = plan.base.time;
  std::optional<Timestamp> next_time;
  while (replica.index() < plan.last && store.current_revision() != plan.point.revision) {
    if (const uint64_t done = replica.index() - plan.base.index;
        done % kEntriesPerProgressReport == 0) {
      RETURN_IF_ERROR(
          ReportProgress(request, {.phase = RestoreProgress::Phase::kReplay,
                                   .done = done,
                                   .total = std::max(done, plan.expected - plan.base.index)}));
    }
    const Index index = replica.index() + 1;
    ASSIGN_OR_RETURN(const MergedLog::Entry* const next, NextEntry(log, replica));
    if (next == nullptr) {
      return absl::NotFoundError(StrCat("the segment with entry ", index.value(), " of timeline ",
                                        request.timeline, " was deleted during the replay"));
    }
    if (plan.point.time && next->time > *plan.point.time) {
      next_time = next->time;
      break;
    }
    RETURN_IF_ERROR(replica.Apply(next->entry, next->settings),
                    StrCat("cannot apply entry ", index.value(), " of ", *next->object));
    time = std::max(time, next->time);
    RETURN_IF_ERROR(hashes.Check(store));
    if (replica.NeedsSettling()) RETURN_IF_ERROR(replica.Settle());
  }
  RETURN_IF_ERROR(replica.Settle());
  return Restored{.base = plan.base,
                  .index = replica.index(),
                  .revision = store.current_revision(),
                  .time = time,
                  .hashes_checked = hashes.checked(),
                  .next_time = next_time};
}

Status InWorkDirectory(const RestoreRequest& request, const std::function<Status()>& work) {
  Env& env = *request.env;
  RETURN_IF_ERROR(env.CreateDirs(ParentDir(request.work_dir)), "cannot create the work directory");
  RETURN_IF_ERROR(env.CreateDir(request.work_dir), "cannot create the work directory");
  Status result = work();
  if (const Status removed = env.RemoveAll(request.work_dir); !removed.ok()) {
    ReportWarning(request, StrCat("cannot remove the work directory: ", removed.message()));
  }
  return result;
}

}  // namespace kvorum::backup
