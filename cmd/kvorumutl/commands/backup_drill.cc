#include "cmd/kvorumutl/commands/backup_drill.h"

#include <absl/strings/str_join.h>

#include <vector>

#include "base/random.h"
#include "base/strings.h"
#include "cmd/kvorumutl/database/backup_archive.h"
#include "features/backup/catalog/drills.h"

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

}  // namespace

cli::Ending RunDrill(BackupSession& session, const DrillSteps& steps,
                     const cli::Invocation& invocation, const cli::CommandContext& context) {
  Status prepared = session.LoadKeys();
  if (const Status opened = session.OpenStore(); !opened.ok()) return session.Failure(opened);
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
