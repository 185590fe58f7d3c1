#pragma once
// DrillMonitor reports the restore drills of the member's timeline, which another process runs and
// records in the target. It lists one directory per minute, and reads only the record of a failure.
//
// A backup that has never had a drill has nothing to report. Otherwise these count as failures too:
// a drill that has recorded no result, a result from the future, records that the member may not
// list, and drills that cover only other timelines. While the target is unreachable, the last known
// results stay and grow older. If none are known yet, as after a restart, the failure to list them
// is an error of the backup, because it may hide a failed drill.
//
// Step may block. The other methods are thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/metrics/metrics.h"
#include "features/backup/catalog/drills.h"
#include "features/backup/status.h"
#include "features/backup/target.h"
#include "server/stages/job_stage.h"

namespace kvorum::backup {

class DrillMonitor final : public server::Job {
 public:
  static constexpr Duration kPollInterval = std::chrono::minutes(1);
  // A drill without a result after this time was killed, hangs, or cannot write to the target.
  static constexpr Duration kMaxDrillDuration = std::chrono::hours(6);
  // A result that is further in the future would look recent for too long.
  static constexpr Duration kMaxClockSkew = std::chrono::hours(1);

  // `timeline` returns the member's timeline, or "" if it is unknown. It must be thread-safe.
  // `report` receives the outcome of each poll until the timeline's results are known.
  // `target` and `clock` must outlive this.
  DrillMonitor(const Target& target, const Clock& clock, std::function<std::string()> timeline,
               std::function<void(const Status&)> report)
      : target_(target),
        clock_(clock),
        timeline_(std::move(timeline)),
        report_(std::move(report)) {}

  TimePoint Step(TimePoint now) override;

  // Sets the fields of `status` that concern drills.
  void Describe(BackupStatus* status) const;
  void CollectMetrics(metrics::Samples* samples) const;

 private:
  struct Results {
    std::string timeline;
    std::optional<DrillStatus> last;
    std::optional<DrillStatus> verified;
  };

  StatusOr<Results> Poll(const std::string& timeline);
  // Returns the error of the failed drill `name`, or the reason why its record is unreadable.
  std::string ErrorOf(const std::string& timeline, const DrillName& name);
  // Returns a failure if `timeline` is overdue for its first drill and another one has had drills.
  StatusOr<std::optional<DrillStatus>> FindDrillOfOtherTimeline(const std::string& timeline);

  const Target& target_;
  const Clock& clock_;
  const std::function<std::string()> timeline_;
  const std::function<void(const Status&)> report_;

  // Only Step uses these.
  std::string polled_timeline_;
  TimePoint next_poll_ = TimePoint::min();
  bool known_ = false;  // Whether the results of `polled_timeline_` are known.
  bool poll_failed_ = false;
  bool drill_failed_ = false;
  std::optional<DrillName> read_failure_;  // The record from which `read_error_` comes.
  std::string read_error_;
  TimePoint next_search_ = TimePoint::min();
  std::optional<DrillStatus> other_drill_;  // The result of the last search.

  mutable absl::Mutex mutex_;
  Results results_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::backup
