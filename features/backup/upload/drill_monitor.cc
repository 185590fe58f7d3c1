#include "features/backup/upload/drill_monitor.h"

#include <algorithm>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/backup/catalog/catalog.h"

namespace kvorum::backup {
namespace {

// A member without drills searches this many of the newest timelines, at this interval.
constexpr size_t kTimelinesSearchedForDrills = 16;
constexpr Duration kDrillSearchInterval = std::chrono::hours(1);

DrillStatus DrillStatusOf(const DrillName& name, std::string error = "") {
  return {.time = name.time, .revision = name.revision, .error = std::move(error)};
}

// Returns true if the member can list `timeline`, and a drill has written to it.
bool HasDrillDirectory(ObjectStore& store, const std::string& timeline) {
  const std::string path = DrillDirectory(timeline);
  const size_t slash = path.rfind('/');
  const StatusOr<std::vector<ListedObject>> children = store.List(path.substr(0, slash), "");
  return children.ok() &&
         std::ranges::count(*children, path.substr(slash + 1), &ListedObject::name) > 0;
}

}  // namespace

TimePoint DrillMonitor::Step(TimePoint now) {
  const std::string timeline = timeline_();
  if (timeline.empty()) return now + target_.schedule.segment_interval;
  if (std::exchange(polled_timeline_, timeline) != timeline) {
    next_poll_ = next_search_ = now;
    known_ = false;
  }
  if (now < next_poll_) return std::min(next_poll_, now + target_.schedule.check_interval);

  StatusOr<Results> results = Poll(timeline);
  if (!known_) {
    // Poll has found no drill directory in a timeline to which access is denied.
    known_ = results.ok() || absl::IsPermissionDenied(results.status());
    report_(known_ ? absl::OkStatus()
                   : Status(results.status().code(),
                            StrCat("the results of restore drills are unknown: ",
                                   results.status().message())));
  }
  next_poll_ = clock_.Now() + (known_ ? kPollInterval : target_.schedule.check_interval);
  const bool failed_before = std::exchange(poll_failed_, !results.ok());
  if (!results.ok()) {
    if (!failed_before && !absl::IsCancelled(results.status())) {
      LOG_WARN("failed to list the results of restore drills", {"error", results.status()});
    }
    return now;
  }
  const bool failed = results->last && !results->last->error.empty();
  if (!std::exchange(drill_failed_, failed) && failed) {
    LOG_WARN("the last restore drill did not verify the backup", {"timeline", timeline},
             {"error", results->last->error});
  }
  absl::MutexLock lock(&mutex_);
  results_ = *std::move(results);
  return now;
}

StatusOr<DrillMonitor::Results> DrillMonitor::Poll(const std::string& timeline) {
  const StatusOr<DrillHistory> listed = ListDrills(*target_.store, timeline);
  const WallTime now = clock_.WallNow();
  // Denied access to the whole target is a failure of the backup, and says nothing about drills.
  if (absl::IsPermissionDenied(listed.status()) && HasDrillDirectory(*target_.store, timeline)) {
    const std::string error =
        StrCat("this member may not read its records: ", listed.status().message());
    return Results{.timeline = timeline, .last = DrillStatus{.time = now, .error = error}};
  }
  RETURN_IF_ERROR(listed.status());
  const DrillHistory& history = *listed;
  const auto in_future = [now](const DrillName& name) { return name.time > now + kMaxClockSkew; };
  Results results{.timeline = timeline};
  for (const DrillName& name : history.records) {
    if (name.state == DrillName::State::kVerified && !in_future(name)) {
      results.verified = DrillStatusOf(name);
    }
  }
  const std::optional<DrillName>& last = history.last_result;
  if (history.unfinished && std::chrono::abs(now - history.unfinished->time) > kMaxDrillDuration) {
    results.last = DrillStatusOf(*history.unfinished,
                                 "it started but has recorded no result; it was killed, hangs or "
                                 "cannot write to the target");
  } else if (last && last->state == DrillName::State::kFailed) {
    results.last = DrillStatusOf(*last, ErrorOf(timeline, *last));
  } else if (last && in_future(*last)) {
    results.last = DrillStatusOf(*last,
                                 "its result is dated in the future; the clock of its host or of "
                                 "this member is wrong");
  } else if (last) {
    results.last = results.verified;
  } else if (history.records.empty()) {
    ASSIGN_OR_RETURN(results.last, FindDrillOfOtherTimeline(timeline));
  }
  return results;
}

std::string DrillMonitor::ErrorOf(const std::string& timeline, const DrillName& name) {
  if (read_failure_ == name) return read_error_;
  const StatusOr<std::string> error =
      ReadDrillError(*target_.store, target_.keys.Get(), timeline, name);
  if (absl::IsPermissionDenied(error.status())) {
    return StrCat("it failed, and its key file may differ from this member's: ",
                  error.status().message());
  }
  if (!error.ok()) {
    return StrCat("it failed, and its record is unreadable: ", error.status().message());
  }
  read_failure_ = name;
  read_error_ = error->empty() ? "it failed" : *error;
  return read_error_;
}

StatusOr<std::optional<DrillStatus>> DrillMonitor::FindDrillOfOtherTimeline(
    const std::string& timeline) {
  const std::optional<Timestamp> start = TimelineStart(timeline);
  if (!start || std::chrono::abs(clock_.WallNow() - *start) <= kMaxDrillInterval) {
    return std::nullopt;
  }
  if (clock_.Now() < next_search_) return other_drill_;
  ASSIGN_OR_RETURN(std::vector<std::string> others, ListTimelines(*target_.store));
  std::erase(others, timeline);
  std::ranges::reverse(others);
  others.resize(std::min(others.size(), kTimelinesSearchedForDrills));
  std::optional<DrillStatus> found;
  for (const std::string& other : others) {
    ASSIGN_OR_RETURN(const DrillHistory history, ListDrills(*target_.store, other));
    if (history.records.empty()) continue;
    found = DrillStatus{
        .time = history.records.back().time,
        .error = StrCat("it covered timeline ", other,
                        ", and no drill has covered this cluster's timeline ", timeline)};
    break;
  }
  next_search_ = clock_.Now() + kDrillSearchInterval;
  other_drill_ = found;
  return found;
}

void DrillMonitor::Describe(BackupStatus* status) const {
  const std::string timeline = timeline_();
  const WallTime now = clock_.WallNow();
  const auto with_age = [now](std::optional<DrillStatus> drill) {
    if (drill) drill->age = std::max<Duration>(now - drill->time, Duration::zero());
    return drill;
  };
  absl::MutexLock lock(&mutex_);
  if (results_.timeline != timeline) return;
  status->last_drill = with_age(results_.last);
  status->last_verified_drill = with_age(results_.verified);
}

void DrillMonitor::CollectMetrics(metrics::Samples* samples) const {
  using Seconds = std::chrono::duration<double>;
  BackupStatus status;
  Describe(&status);
  const std::optional<DrillStatus>& verified = status.last_verified_drill;
  samples->AddGauge("kvorum_backup_last_verified_timestamp_seconds",
                    "The time of the last restore drill that succeeded, or 0 if none is known.",
                    verified ? Seconds(verified->time.time_since_epoch()).count() : 0);
  samples->AddGauge("kvorum_backup_drill_failed",
                    "1 if the last restore drill did not verify the backup, else 0.",
                    status.last_drill && !status.last_drill->error.empty() ? 1 : 0);
}

}  // namespace kvorum::backup
