// The rules about restore drills. A backup that has never had a drill causes no finding.

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"
#include "features/health/time_text.h"

namespace kvorum::health {
namespace {

constexpr int64_t kMaxVerifiedAgeMilliseconds = 3 * kSecondsPerDay * 1000;

}  // namespace

void DiagnoseDrills(const ClusterView& view, Findings* findings) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return;
  const BackupState backup = ClusterBackupOf(view, *reporter);
  if (const auto& last = backup.last_drill; last && !last->error.empty()) {
    findings->push_back(
        NewFinding("backup-drill-failed", {},
                   StrCat("The restore drill of ", UtcTimeText(last->time),
                          " did not verify the backup: ", QuotedText(last->error), ".")));
  }
  const std::optional<DrillState>& verified = backup.last_verified_drill;
  if (verified && verified->age_milliseconds > kMaxVerifiedAgeMilliseconds) {
    findings->push_back(
        NewFinding("backup-drill-old", {},
                   StrCat("The last verified restore was ",
                          TimeLeftText(verified->age_milliseconds / 1000), " ago.")));
  }
}

}  // namespace kvorum::health
