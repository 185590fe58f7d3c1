#include "features/backup/upload/progress.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::backup {

TimelineState Progress::timeline() const {
  absl::MutexLock lock(&mutex_);
  return timeline_;
}

void Progress::Learn(const TimelineState& learned, bool may_switch) {
  const std::optional<TimePoint> oldest_pending = history_.FirstWriteAfter(timeline().last());
  absl::MutexLock lock(&mutex_);
  if (learned.name != timeline_.name) {
    if (!may_switch) return;
    timeline_ = {.name = learned.name};
    unfilled_gap_.reset();
    report_loss_until_ = TimePoint::min();
    restorable_ = Revision(0);
  }
  if (learned.last() > timeline_.last()) timeline_.tip = learned.tip;
  if (learned.base && (!timeline_.base || learned.base->index >= timeline_.base->index)) {
    timeline_.base = learned.base;
  }
  timeline_.last_missing = std::max(timeline_.last_missing, learned.last_missing);
  if (timeline_.NeedsBase()) {
    if (!unprotected_since_) unprotected_since_ = oldest_pending.value_or(clock_.Now());
    return;
  }
  unprotected_since_.reset();
  restorable_ = std::max({restorable_, timeline_.base->revision,
                          timeline_.tip ? timeline_.tip->revision : Revision(0)});
}

void Progress::ForgetBase(const BaseName& base) {
  absl::MutexLock lock(&mutex_);
  if (timeline_.base != base) return;
  timeline_.base.reset();
  restorable_ = Revision(0);
}

void Progress::SetUnprotectedSince(TimePoint since) {
  absl::MutexLock lock(&mutex_);
  unprotected_since_ = since;
}

void Progress::ReportConflict(const std::string& timeline) {
  absl::MutexLock lock(&mutex_);
  conflicting_timeline_ = timeline;
}

std::string Progress::conflicting_timeline() const {
  absl::MutexLock lock(&mutex_);
  return conflicting_timeline_;
}

void Progress::SetProblems(const BackupProblems& problems) {
  BackupProblems before;
  {
    absl::MutexLock lock(&mutex_);
    before = std::exchange(problems_, problems);
  }
  const auto is_new = [&](std::string BackupProblems::* field) {
    return !(problems.*field).empty() && problems.*field != before.*field;
  };
  if (is_new(&BackupProblems::key)) {
    LOG_WARN("the keys of the backup do not match", {"detail", problems.key});
  }
  if (is_new(&BackupProblems::vanished_timeline)) {
    LOG_WARN("a timeline of the backup has vanished from the target",
             {"timeline", problems.vanished_timeline});
  }
  if (is_new(&BackupProblems::forked_timeline)) {
    LOG_WARN("a timeline of the backup has entries that this cluster lacks, so it was left",
             {"timeline", problems.forked_timeline});
  }
  if (is_new(&BackupProblems::newer_timeline)) {
    LOG_WARN("another cluster has started a newer timeline in the backup target",
             {"timeline", problems.newer_timeline});
  }
}

Index Progress::base_in_progress() const {
  absl::MutexLock lock(&mutex_);
  return base_in_progress_;
}

void Progress::SetBaseInProgress(Index index) {
  absl::MutexLock lock(&mutex_);
  base_in_progress_ = index;
}

bool Progress::uploading() const {
  absl::MutexLock lock(&mutex_);
  return uploading_;
}

void Progress::SetUploading(bool uploading) {
  absl::MutexLock lock(&mutex_);
  uploading_ = uploading;
}

void Progress::BeginFirstCheck() {
  absl::MutexLock lock(&mutex_);
  if (!first_check_due_) first_check_due_ = clock_.Now() + kMaxFirstCheck;
}

void Progress::EndFirstCheck() {
  absl::MutexLock lock(&mutex_);
  first_check_due_ = TimePoint::max();
}

void Progress::Report(Activity activity, const Status& status) {
  if (absl::IsCancelled(status)) return;  // The member is stopping.
  bool changed = false;
  {
    absl::MutexLock lock(&mutex_);
    std::string& error = errors_[static_cast<size_t>(activity)];
    changed = error.empty() != status.ok();
    error = std::string(status.message());
    if (!status.ok() && error.empty()) error = status.ToString();
    if (!status.ok()) ++failures_;
  }
  if (!changed) return;
  constexpr std::array kParts = {"segments",      "base snapshots", "credentials or encryption",
                                 "audit",         "hashes",         "retention",
                                 "restore drills"};
  const char* const part = kParts[static_cast<size_t>(activity)];
  const bool upload = activity < Activity::kAudit;
  if (status.ok()) {
    LOG_INFO(upload ? "the backup has recovered" : "the backup's housekeeping has recovered",
             {"part", part});
  } else {
    LOG_WARN(upload ? "the backup failed; will retry" : "the backup's housekeeping failed",
             {"part", part}, {"error", status});
  }
}

void Progress::Dismiss(Activity activity) {
  absl::MutexLock lock(&mutex_);
  errors_[static_cast<size_t>(activity)].clear();
}

void Progress::CountUpload(uint64_t bytes) {
  absl::MutexLock lock(&mutex_);
  uploaded_bytes_ += bytes;
}

void Progress::CountGap() {
  absl::MutexLock lock(&mutex_);
  ++gaps_;
}

void Progress::CountLoss() {
  absl::MutexLock lock(&mutex_);
  ++gaps_;
  report_loss_until_ = clock_.Now() + kGapIsRecentFor;
}

void Progress::SetUnfilledGap(const std::optional<GapName>& gap) {
  absl::MutexLock lock(&mutex_);
  unfilled_gap_ = gap;
}

std::string Progress::FirstError() const {
  const auto error = std::ranges::find_if(errors_, [](const auto& text) { return !text.empty(); });
  if (error != errors_.end()) return *error;
  if (!first_check_due_ || clock_.Now() < *first_check_due_) return "";
  return StrCat("the first check of the target has not finished within ",
                kMaxFirstCheck / std::chrono::seconds(1), " seconds");
}

BackupStatus Progress::status() const {
  std::optional<TimePoint> since = history_.FirstWriteAfter(timeline().end());
  absl::MutexLock lock(&mutex_);
  if (unprotected_since_) since = unprotected_since_;
  const Timestamp time = TimestampNow(clock_);
  const bool lost = clock_.Now() < report_loss_until_;
  std::string gap;
  if (lost) {
    gap = "objects have disappeared from the target";
  } else if (unfilled_gap_) {
    gap = StrCat("some writes before ", TimestampText(unfilled_gap_->time), " were not uploaded");
  }
  return {.uploading = uploading_,
          .timeline = timeline_.name,
          .revision = restorable_,
          .age = since ? clock_.Now() - *since : Duration::zero(),
          .time_ahead = timeline_.tip ? std::max(timeline_.tip->time, time) - time : Duration(0),
          .problems = problems_,
          .gap = std::move(gap),
          .gap_is_recent = lost || (unfilled_gap_ && time - unfilled_gap_->time < kGapIsRecentFor),
          .error = FirstError()};
}

void Progress::CollectMetrics(metrics::Samples* samples) const {
  using Seconds = std::chrono::duration<double>;
  const BackupStatus now = status();
  samples->AddGauge("kvorum_backup_age_seconds",
                    "The age of the oldest write that is not known to be restorable.",
                    Seconds(now.age).count());
  samples->AddGauge("kvorum_backup_uploading", "1 if this member uploads the backup, else 0.",
                    now.uploading ? 1 : 0);
  samples->AddGauge("kvorum_backup_revision", "The latest revision that is known to be restorable.",
                    static_cast<double>(now.revision.value()));
  samples->AddGauge("kvorum_backup_key_mismatch",
                    "1 if this member lacks the backup's key or finds it unencrypted, else 0.",
                    now.problems.key.empty() ? 0 : 1);
  samples->AddGauge("kvorum_backup_timeline_vanished",
                    "1 if the cluster's previous timeline has vanished from the target, else 0.",
                    now.problems.vanished_timeline.empty() ? 0 : 1);
  samples->AddGauge("kvorum_backup_timeline_forked",
                    "1 if another history has continued the cluster's previous timeline, else 0.",
                    now.problems.forked_timeline.empty() ? 0 : 1);
  samples->AddGauge("kvorum_backup_target_shared",
                    "1 if another cluster has a newer timeline in the target, else 0.",
                    now.problems.newer_timeline.empty() ? 0 : 1);
  samples->AddGauge("kvorum_backup_recent_gap",
                    "1 if the timeline has an unfilled gap from the last hour, else 0.",
                    now.gap_is_recent ? 1 : 0);
  samples->AddGauge("kvorum_backup_time_ahead_seconds",
                    "How far the time of the newest segment is ahead of this member's clock.",
                    Seconds(now.time_ahead).count());
  absl::MutexLock lock(&mutex_);
  samples->AddGauge("kvorum_backup_last_base_timestamp_seconds",
                    "The time of the newest base snapshot, or 0 if none is known.",
                    timeline_.base ? Seconds(timeline_.base->time.time_since_epoch()).count() : 0);
  samples->AddCounter("kvorum_backup_failures_total", "The number of failed backup operations.",
                      static_cast<double>(failures_));
  samples->AddCounter("kvorum_backup_gaps_total",
                      "The number of times that this member found entries missing from the backup.",
                      static_cast<double>(gaps_));
  samples->AddCounter("kvorum_backup_uploaded_bytes_total",
                      "The stored size of the objects that this member uploaded.",
                      static_cast<double>(uploaded_bytes_));
}

}  // namespace kvorum::backup
