#include "server/jobs/auto_compactor.h"

#include <utility>

#include "server/jobs/periodic_compactor.h"
#include "server/jobs/revision_compactor.h"

namespace kvorum::server {

std::unique_ptr<AutoCompactor> AutoCompactor::New(const CompactionRetention& retention, Deps deps) {
  if (retention.off()) return nullptr;
  if (retention.mode == CompactionMode::kRevision) {
    return std::make_unique<RevisionCompactor>(retention.revisions, std::move(deps));
  }
  return std::make_unique<PeriodicCompactor>(retention.period, std::move(deps));
}

TimePoint AutoCompactor::Step(TimePoint now) {
  if (in_progress_) {
    if (!finished_.load(std::memory_order_acquire)) return TimePoint::max();  // Until RunSoon.
    Finish(now);
    wait_until_ = BeginWait(now);
  }
  if (!wait_until_) wait_until_ = BeginWait(now);
  if (now < *wait_until_) return *wait_until_;
  std::optional<Revision> revision;
  if (deps_.leads()) revision = Choose(now);
  if (revision) {
    Start(*revision, now);
    return TimePoint::max();
  }
  wait_until_ = BeginWait(now);
  return *wait_until_;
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
  if (result_ == Error::kOk || result_ == Error::kCompacted) {
    OnDone(revision, now, now - started_at_);
  } else if (result_ != Error::kStopped) {
    LogFailed(revision, result_);
  }
}

}  // namespace kvorum::server
