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

// Groups the members by a text in their backup state, and omits those in which it is empty.
std::map<std::string, std::vector<MemberId>> MembersByBackupText(const ClusterView& view,
                                                                 std::string BackupState::* field) {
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
    findings->push_back(NewFinding(
        "backup-key-mismatch", ids,
        StrCat("The backup keys have a problem on ", MembersText(view, ids), ": ", problem, ".")));
  }
}

void DiagnoseBackupTimelines(const ClusterView& view, Findings* findings) {
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::vanished_timeline)) {
    findings->push_back(
        NewFinding("backup-timeline-vanished", ids,
                   StrCat("The backup's timeline ", name, " has vanished from the target of ",
                          MembersText(view, ids), ".")));
  }
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::forked_timeline)) {
    findings->push_back(
        NewFinding("backup-timeline-forked", ids,
                   StrCat("The backup's timeline ", name,
                          " has writes that this cluster lacks, so the cluster has left it.")));
  }
  for (const auto& [name, ids] : MembersByBackupText(view, &BackupState::newer_timeline)) {
    findings->push_back(
        NewFinding("backup-target-shared", ids,
                   StrCat("Another cluster has started the newer timeline ", name,
                          " in the backup's target, so the latest timeline is not this one's.")));
  }
}

void DiagnoseBackupGap(const ClusterView& view, Findings* findings) {
  const BackupState* worst = nullptr;
  for (const Member& member : view.members) {
    if (!member.state || !member.state->backup || member.state->backup->gap.empty()) continue;
    if (worst == nullptr || member.state->backup->gap_is_recent) worst = &*member.state->backup;
  }
  if (worst == nullptr) return;
  findings->push_back(NewFinding(
      "backup-gap", {},
      StrCat("The backup has a gap, whose revisions cannot be restored: ", QuotedText(worst->gap),
             ".")));
  if (!worst->gap_is_recent) findings->back().severity = Severity::kNotice;
}

void DiagnoseBackupClock(const Member& reporter, Findings* findings) {
  const int64_t ahead = reporter.state->backup->time_ahead_milliseconds;
  if (ahead <= kMaxBackupTimeAheadMilliseconds) return;
  findings->push_back(
      NewFinding("backup-time-ahead", {reporter.id},
                 StrCat("The times in the backup are ", AgeText(ahead), " ahead of member ",
                        NameOf(reporter), ", so new writes can be restored only by revision.")));
}

void DiagnoseBackupErrors(const ClusterView& view, Findings* findings) {
  for (const auto& [error, ids] : MembersByBackupText(view, &BackupState::error)) {
    findings->push_back(
        NewFinding("backup-failing", ids,
                   StrCat("The backup fails on ", MembersText(view, ids), ": ", error, ".")));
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
        NewFinding("backup-partial", without,
                   StrCat("The cluster has a continuous backup, but --backup-url is not set on ",
                          MembersText(view, without), ".")));
  }
  if (timelines.size() < 2) return;
  std::vector<std::string> groups;
  groups.reserve(timelines.size());
  for (const auto& [timeline, ids] : timelines) groups.push_back(MembersText(view, ids));
  findings->push_back(NewFinding(
      "backup-timelines-differ", {},
      StrCat("The members use different backup timelines: ", absl::StrJoin(groups, "; "), ".")));
}

}  // namespace

void DiagnoseBackup(const ClusterView& view, Findings* findings) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return;
  const int64_t age = reporter->state->backup->age_milliseconds;
  if (age > kMaxBackupAgeMilliseconds) {
    findings->push_back(
        NewFinding("backup-behind", {reporter->id},
                   StrCat("The writes of the last ", AgeText(age), " may not be in the backup.")));
  }
  DiagnoseBackupErrors(view, findings);
  DiagnoseBackupKeys(view, findings);
  DiagnoseBackupTimelines(view, findings);
  DiagnoseBackupGap(view, findings);
  DiagnoseBackupClock(*reporter, findings);
  DiagnoseBackupSettings(view, findings);
}

}  // namespace kvorum::health
