// The rules about the continuous backup.

#include <absl/strings/str_join.h>

#include <map>

#include "base/strings.h"
#include "diagnosis/diagnosis_rules.h"
#include "diagnosis/time_text.h"

namespace kvorum::diagnosis {
namespace {

constexpr int64_t kMaxBackupAgeMilliseconds = 60'000;
constexpr char kBackupBehindPage[] = "docs/continuous-backup.md#when-the-backup-is-behind";

void DiagnoseBackupErrors(const ClusterView& view, Findings* findings) {
  std::map<std::string, std::vector<MemberId>> errors;
  for (const Member& member : view.members) {
    if (!member.state || !member.state->backup || member.state->backup->error.empty()) continue;
    errors[QuotedText(member.state->backup->error)].push_back(member.id);
  }
  for (const auto& [error, ids] : errors) {
    findings->push_back(
        {.code = "backup-failing",
         .members = ids,
         .summary = StrCat("The backup fails on ", MembersText(view, ids), ": ", error, "."),
         .remedy = "Check the target, its free space and the credentials. The members retry by "
                   "themselves.",
         .page = kBackupBehindPage});
  }
}

void DiagnoseBackupSettings(const ClusterView& view, Findings* findings) {
  std::vector<MemberId> without;
  std::map<std::string, std::vector<MemberId>> timelines;
  for (const Member& member : view.members) {
    if (!member.state || member.state->program == Program::kUnknown) continue;
    const std::optional<BackupState>& backup = member.state->backup;
    if (!backup) without.push_back(member.id);
    if (backup && !backup->timeline.empty()) timelines[backup->timeline].push_back(member.id);
  }
  if (!without.empty()) {
    findings->push_back(
        {.code = "backup-partial",
         .members = without,
         .summary = StrCat("The cluster has a continuous backup, but --backup-url is not set on ",
                           MembersText(view, without), "."),
         .remedy = "Run kvorum with the same --backup-url on every member, so that the backup "
                   "continues after any failure.",
         .page = "docs/continuous-backup.md"});
  }
  if (timelines.size() < 2) return;
  std::vector<std::string> groups;
  groups.reserve(timelines.size());
  for (const auto& [timeline, ids] : timelines) groups.push_back(MembersText(view, ids));
  findings->push_back(
      {.code = "backup-timelines-differ",
       .summary =
           StrCat("The members use different backup timelines: ", absl::StrJoin(groups, "; "), "."),
       .remedy = "If this persists, check that --backup-url leads to the same storage on every "
                 "member; a file URL needs a shared volume.",
       .page = "docs/continuous-backup.md"});
}

}  // namespace

void DiagnoseBackup(const ClusterView& view, Findings* findings) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return;
  const int64_t age = reporter->state->backup->age_milliseconds;
  if (age > kMaxBackupAgeMilliseconds) {
    findings->push_back(
        {.code = "backup-behind",
         .members = {reporter->id},
         .summary = StrCat("The writes of the last ", AgeText(age), " may not be in the backup."),
         .remedy = "Check the members' server logs and the target. Until the backup has caught up, "
                   "save snapshots with `etcdctl snapshot save`.",
         .page = kBackupBehindPage});
  }
  DiagnoseBackupErrors(view, findings);
  DiagnoseBackupSettings(view, findings);
}

}  // namespace kvorum::diagnosis
