#pragma once
// Progress is what a member knows of its timeline. The upload jobs share it, and the status and
// the metrics report it.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "base/metrics/metrics.h"
#include "features/backup/format/names.h"
#include "features/backup/status.h"
#include "features/backup/upload/apply_history.h"
#include "server/server.h"

namespace kvorum::backup {

struct TimelineState {
  std::string name;                // Empty until the member has found or started its timeline.
  std::optional<SegmentName> tip;  // The segment with the highest last index.
  std::optional<BaseName> base;    // The newest base snapshot.
  Index last_missing;              // The last entry that is known to be missing, or 0.

  Index last() const { return tip ? tip->last : Index(0); }
  // Returns the last entry that is either uploaded or known to be missing.
  Index end() const { return std::max(last(), last_missing); }
  // Returns true if no chain leads to the tip.
  bool NeedsBase() const { return !base || base->index < last_missing; }
};

class Progress {
 public:
  // kLatent stands for ObjectStore::LatentError.
  enum class Activity { kSegments, kBases, kLatent, kAudit, kHashes, kRetention, kDrills };

  // A member knows nothing of its backup until it has checked the target once. A hung target fails
  // that check only after a minute or more, so the status shows an error after this time.
  static constexpr Duration kMaxFirstCheck = std::chrono::seconds(10);
  // A gap can rarely be repaired, so it alerts only for this long.
  static constexpr Duration kGapIsRecentFor = std::chrono::hours(1);

  // Both must outlive this.
  Progress(const Clock& clock, const ApplyHistory& history) : clock_(clock), history_(history) {}

  TimelineState timeline() const;
  // Adds to what is known of a timeline. Another name replaces the timeline if `may_switch` is set,
  // and is ignored otherwise.
  void Learn(const TimelineState& learned, bool may_switch = false);
  // Records that `base` has disappeared from the target.
  void ForgetBase(const BaseName& base);

  // Records that a write from before this process, at `since`, may not be restorable.
  void SetUnprotectedSince(TimePoint since);

  // The audit reports a timeline whose segments conflict, and SegmentUploader leaves it.
  void ReportConflict(const std::string& timeline);
  std::string conflicting_timeline() const;
  // Replaces the problems, and logs those that are new.
  void SetProblems(const BackupProblems& problems);

  // Segments normally end at a write. They must also reach each base snapshot, which may follow
  // the empty entries of elections.
  Index base_in_progress() const;
  void SetBaseInProgress(Index index);

  bool uploading() const;
  void SetUploading(bool uploading);

  // These mark the first check of the target since the start. Later calls have no effect.
  void BeginFirstCheck();
  void EndFirstCheck();

  // Records the outcome of a step, and logs a new failure or the recovery.
  void Report(Activity activity, const Status& status);
  // Forgets the failure of an activity that this member no longer performs.
  void Dismiss(Activity activity);
  void CountUpload(uint64_t bytes);
  void CountGap();
  // Counts objects that have disappeared from the timeline, and reports them as a recent gap.
  void CountLoss();
  void SetUnfilledGap(const std::optional<GapName>& gap);

  BackupStatus status() const;
  void CollectMetrics(metrics::Samples* samples) const;

 private:
  std::string FirstError() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const ApplyHistory& history_;

  mutable absl::Mutex mutex_;
  TimelineState timeline_ ABSL_GUARDED_BY(mutex_);
  Index base_in_progress_ ABSL_GUARDED_BY(mutex_);
  Revision restorable_ ABSL_GUARDED_BY(mutex_);
  // While the timeline needs a base snapshot, the time of the oldest write that is not restorable.
  std::optional<TimePoint> unprotected_since_ ABSL_GUARDED_BY(mutex_);
  bool uploading_ ABSL_GUARDED_BY(mutex_) = false;
  // Unset before the first check begins, and TimePoint::max() once it has succeeded.
  std::optional<TimePoint> first_check_due_ ABSL_GUARDED_BY(mutex_);
  std::string conflicting_timeline_ ABSL_GUARDED_BY(mutex_);
  BackupProblems problems_ ABSL_GUARDED_BY(mutex_);
  std::array<std::string, 7> errors_ ABSL_GUARDED_BY(mutex_);  // By Activity.
  uint64_t failures_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<GapName> unfilled_gap_ ABSL_GUARDED_BY(mutex_);
  TimePoint report_loss_until_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  uint64_t gaps_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t uploaded_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::backup
