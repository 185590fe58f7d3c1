#include "server/compaction/periodic_compactor.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

constexpr Duration kIntervalMax = std::chrono::hours(1);
constexpr int kStepsPerInterval = 10;
// Minimum sampling interval, so that a period of a few microseconds does not keep the timers busy.
constexpr Duration kStepMin = std::chrono::milliseconds(1);

Duration SamplingStep(Duration period) {
  return std::max(std::min(period, kIntervalMax) / kStepsPerInterval, kStepMin);
}

}  // namespace

PeriodicCompactor::PeriodicCompactor(Duration period, Deps deps)
    : AutoCompactor(std::move(deps), {.compacted = std::min(period, kIntervalMax),
                                      .failed = SamplingStep(period),
                                      .nothing_expired = Duration::zero()}),
      period_(period),
      step_(SamplingStep(period)) {}

TimePoint PeriodicCompactor::Sample(TimePoint now) {
  if (now >= sample_at_) {
    deps().times->Record(deps().revision());
    sample_at_ = now + step_;
  }
  return sample_at_;
}

std::optional<Revision> PeriodicCompactor::RetentionBoundary(TimePoint now) const {
  return deps().times->LatestExpired(now);
}

void PeriodicCompactor::LogStarting(Revision revision) const {
  LOG_INFO("starting auto periodic compaction", {"revision", revision.value()},
           {"compact-period", period_});
}

void PeriodicCompactor::LogDone(Revision revision, Duration took) const {
  LOG_INFO("completed auto periodic compaction", {"revision", revision.value()},
           {"compact-period", period_}, {"took", took});
}

void PeriodicCompactor::LogFailed(Revision revision, Error error) const {
  LOG_WARN("failed auto periodic compaction", {"revision", revision.value()},
           {"compact-period", period_}, {"retry-interval", step_}, {"error", TextOf(error)});
}

}  // namespace kvorum::server
