#include "cmd/kvorumutl/commands/backup_drill.h"

#include <absl/strings/str_join.h>

#include <vector>

#include "base/random.h"
#include "base/strings.h"
#include "cmd/kvorumutl/database/backup_archive.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/catalog/drills.h"
#include "features/backup/format/layout.h"

namespace kvorum::utl {
namespace {

using backup::DrillName;

backup::Timestamp DrillTime(const cli::CommandContext& context) {
  return std::chrono::floor<std::chrono::milliseconds>(context.clock->WallNow());
}

// Adds a record with the state and the revision of `name`, and deletes old records.
Status RecordDrill(BackupSession& session, const std::string& timeline, DrillName name,
                   const Status& outcome, const cli::CommandContext& context) {
  name.time = DrillTime(context);
  name.random = NewSystemRandom()->Next();
  RETURN_IF_ERROR(backup::AppendDrillRecord(session.store(), session.keys(), timeline, name,
                                            ToStd(outcome.message())));
  const Status pruned = backup::PruneDrillRecords(session.store(), timeline);
  if (!pruned.ok()) {
    *context.err << "Warning: cannot delete old records of drills: " << pruned.message() << "\n";
  }
  return absl::OkStatus();
}

// Fails if the key file predates a rotation, as on a retired host. The failure of such a drill says
// nothing about the backup, so the members must not report it.
Status CheckKeysAreCurrent(BackupSession& session) {
  const auto changes = backup::ListKeyChanges(session.store());
  if (!changes.ok()) return absl::OkStatus();  // The drill reports a failing target.
  const auto change = changes->find(session.keys().FirstId());
  if (change == changes->end() || session.keys().Has(change->second)) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat(
      "the key file lacks key ", change->second, ", which has superseded key ", change->first,
      " according to ", backup::kKeyChangeDirectory, ", so no drill was recorded; install the ",
      "members' key file, or disable the drill on a retired host"));
}

}  // namespace

cli::Ending RunDrill(BackupSession& session, const DrillSteps& steps,
                     const cli::Invocation& invocation, const cli::CommandContext& context) {
  Status prepared = session.LoadKeys();
  if (const Status opened = session.OpenStore(); !opened.ok()) return session.Failure(opened);
  if (const Status keys = CheckKeysAreCurrent(session); !keys.ok()) return session.Failure(keys);
  const std::string& wanted = invocation.flags.Text("timeline");
  const StatusOr<std::vector<std::string>> timelines =
      wanted.empty() ? backup::TimelinesToDrill(session.store(), DrillTime(context))
                     : SelectTimelines(session.store(), wanted);
  if (!timelines.ok()) return session.Failure(timelines.status());
  if (timelines->empty()) {
    return session.Failure(absl::NotFoundError("there is no backup at this URL"));
  }
  if (prepared.ok()) prepared = session.CreateTemporaryDir(DefaultScratchDir(*context.env));

  std::vector<std::string> errors;
  for (const std::string& timeline : *timelines) {
    const Status started =
        RecordDrill(session, timeline, {.state = DrillName::State::kStarted}, {}, context);
    if (!started.ok()) {
      *context.err << "Warning: cannot record the start of the drill: " << started.message()
                   << "\n";
    }
    const StatusOr<backup::Verified> verified = prepared.ok() ? steps.verify(timeline) : prepared;
    if (InterruptWatcher::received() != 0) return session.Failure(absl::CancelledError(""));
    DrillName result{.state = DrillName::State::kFailed};
    if (verified.ok()) {
      result = {.revision = verified->end.revision, .state = DrillName::State::kVerified};
    } else {
      errors.push_back(StrCat("timeline ", timeline, ": ", verified.status().message()));
    }
    const Status recorded = RecordDrill(session, timeline, result, verified.status(), context);
    if (!recorded.ok()) {
      errors.push_back(
          StrCat("cannot record the result for timeline ", timeline, ": ", recorded.message()));
    }
    if (!verified.ok()) continue;
    if (cli::Ending printed = steps.print(timeline, *verified); printed.code != 0) return printed;
  }
  if (errors.empty()) return {};
  return session.Failure(absl::AbortedError(absl::StrJoin(errors, "; ")));
}

}  // namespace kvorum::utl
