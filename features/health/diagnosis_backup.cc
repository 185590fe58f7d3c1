// The rules about the continuous backup.

#include <absl/strings/str_join.h>

#include <map>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"
#include "features/health/time_text.h"

namespace kvorum::health {
namespace {

constexpr int64_t kMaxBackupAgeMilliseconds = 60'000;
constexpr int64_t kMaxBackupTimeAheadMilliseconds = 3'600'000;
constexpr char kBackupBehindPage[] = "docs/backup.md#when-the-backup-is-behind";

// Groups the members by a text in their backup state, and omits those in which it is empty.
std::map<std::string, std::vector<MemberId>> MembersByBackupText(const ClusterView& view,
                                                                 std::string BackupState::*field) {
  std::map<std::string, std::vector<MemberId>> groups;
  for (const Member& member : view.members) {
    if (!member.state || !member.state->backup) continue;
    const BackupState& backup = *member.state->backup;
    // A refusal to upload is also an error, for the sake of older clients.
    if (field == &BackupState::error && backup.error == backup.key_problem) continue;
    if (!(backup.*field).empty()) groups[QuotedText(backup.*field)].push_back(member.id);
  }
  return groups;
}

void DiagnoseBackupKeys(const ClusterView& view, Findings* findings) {
  for (const auto& [problem, ids] : MembersByBackupText(view, &BackupState::key_problem)) {
    findings->push_back(
        {.code = "backup-key-mismatch",
         .members = ids,
         .summary =
             StrCat("The backup keys do not match on ", MembersText(view, ids), ": ", problem, "."),
         .remedy = "Give every member the same --backup-key-file, and restart those whose file "
                   "has changed. A member that lacks the backup's key uploads nothing.",
         .page = "docs/backup.md#encryption"});
  }
}

void DiagnoseBackupTimelines(const ClusterView& view, Findings* findings) {
  constexpr char kPage[] = "docs/backup.md#when-a-timeline-is-lost-or-shared";
  constexpr char kAcknowledge[] =
      " Then delete the directory v1/TIMELINE/notice of the current timeline from the target.";
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::vanished_timeline)) {
    findings->push_back(
        {.code = "backup-timeline-vanished",
         .members = ids,
         .summary = StrCat("The backup's timeline ", name, " has vanished from the target of ",
                           MembersText(view, ids), "."),
         .remedy = StrCat("Check that the target is mounted, that --backup-url is right, and that "
                          "no lifecycle rule deletes objects.",
                          kAcknowledge),
         .page = kPage});
  }
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::forked_timeline)) {
    findings->push_back(
        {.code = "backup-timeline-forked",
         .members = ids,
         .summary = StrCat("The backup's timeline ", name,
                           " has writes that this cluster lacks, so the cluster has left it."),
         .remedy = StrCat("Either a copy of the cluster has used the same --backup-url, or this "
                          "cluster was reverted and has lost those writes. Stop any copy.",
                          kAcknowledge),
         .page = kPage});
  }
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::newer_timeline)) {
    findings->push_back(
        {.code = "backup-target-shared",
         .members = ids,
         .summary = StrCat("Another cluster has started the newer timeline ", name,
                           " in the backup's target, so the latest timeline is not this one's."),
         .remedy = "Give the other cluster its own --backup-url, and move its timeline out of the "
                   "target. Until then, restore only by the name of a timeline.",
         .page = kPage});
  }
}

void DiagnoseBackupClock(const Member& reporter, Findings* findings) {
  const int64_t ahead = reporter.state->backup->time_ahead_milliseconds;
  if (ahead <= kMaxBackupTimeAheadMilliseconds) return;
  findings->push_back(
      {.code = "backup-time-ahead",
       .members = {reporter.id},
       .summary = StrCat("The times in the backup are ", AgeText(ahead), " ahead of member ",
                         NameOf(reporter), ", so new writes can be restored only by revision."),
       .remedy = "Correct the member's clock. If it is right, an earlier clock was ahead: move the "
                 "timeline out of the target, and the cluster starts a new one.",
       .page = "docs/backup.md#clocks"});
}

void DiagnoseBackupErrors(const ClusterView& view, Findings* findings) {
  for (const auto& [error, ids] : MembersByBackupText(view, &BackupState::error)) {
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
         .page = "docs/backup.md#continuous-backup"});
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
       .page = "docs/backup.md#continuous-backup"});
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
  DiagnoseBackupKeys(view, findings);
  DiagnoseBackupTimelines(view, findings);
  DiagnoseBackupClock(*reporter, findings);
  DiagnoseBackupSettings(view, findings);
}

}  // namespace kvorum::health
