#include "server/compaction/auto_compactor.h"

#include <algorithm>
#include <utility>

#include "server/compaction/periodic_compactor.h"
#include "server/compaction/revision_compactor.h"

namespace kvorum::server {

std::unique_ptr<AutoCompactor> AutoCompactor::New(const CompactionRetention& retention, Deps deps) {
  if (retention.off()) return nullptr;
  if (retention.mode == CompactionMode::kRevision) {
    return std::make_unique<RevisionCompactor>(retention.revisions, std::move(deps));
  }
  return std::make_unique<PeriodicCompactor>(retention.period, std::move(deps));
}

TimePoint AutoCompactor::Step(TimePoint now) {
  constexpr Duration kPollInterval = std::chrono::seconds(1);
  const TimePoint next_sample = Sample(now);
  if (in_progress_) {
    if (!finished_.load(std::memory_order_acquire)) return next_sample;  // Or until RunSoon.
    Finish(now);
  }
  if (now >= round_at_ && deps_.leads()) {
    round_at_ = now + pauses_.nothing_expired;
    const std::optional<Revision> boundary = RetentionBoundary(now);
    if (boundary && *boundary > last_compacted_) Start(*boundary, now);
  }
  return std::min(next_sample, now < round_at_ ? round_at_ : now + kPollInterval);
}

void AutoCompactor::Start(Revision revision, TimePoint now) {
  LogStarting(revision);
  in_progress_ = revision;
  started_at_ = now;
  finished_.store(false, std::memory_order_relaxed);
  deps_.compact(revision, [this](Error error) {
    result_ = error;
    finished_.store(true, std::memory_order_release);
    RunSoon();
  });
}

void AutoCompactor::Finish(TimePoint now) {
  const Revision revision = *std::exchange(in_progress_, std::nullopt);
  const bool compacted = result_ == Error::kOk || result_ == Error::kCompacted;
  round_at_ = now + (compacted ? pauses_.compacted : pauses_.failed);
  if (compacted) {
    last_compacted_ = revision;
    LogDone(revision, now - started_at_);
  } else if (result_ != Error::kStopped) {
    LogFailed(revision, result_);
  }
}

}  // namespace kvorum::server
