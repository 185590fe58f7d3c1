#include "server/compaction/compaction_runner.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "server/fatal.h"

namespace kvorum::server {

CompactionRunner::CompactionRunner(const Config& config, ReplicatedState& state, const Clock& clock,
                                   ApplyStage& apply, DiskSpaceGuard& space,
                                   mvcc::Compactor::FinishCheck may_finish)
    : store_(state.store()),
      watches_(state.watches()),
      clock_(clock),
      rest_(config.compaction_sleep_interval),
      compactor_(store_, clock, config.compaction_batch_limit),
      apply_(apply),
      space_(space),
      may_finish_(std::move(may_finish)) {}

TimePoint CompactionRunner::Step(TimePoint now) {
  using Progress = mvcc::Compactor::Progress;
  {
    absl::MutexLock lock(&mutex_);
    if (closed_) return TimePoint::max();  // The remaining work resumes after a restart.
  }
  mvcc::Compactor& compactor = compactor_.Get();
  if (generation_ != compactor_.generation()) {
    generation_ = compactor_.generation();
    paused_until_ = TimePoint();
  }
  if (now < paused_until_) return paused_until_;
  if (watches_.compacted_revision() < store_->compacted_revision()) return now + kRetryInterval;
  const TimePoint began = clock_.Now();
  const StatusOr<Progress> progress = compactor.Step(may_finish_);
  if (absl::IsResourceExhausted(progress.status())) return AwaitFreeSpace(now, progress.status());
  if (mvcc::MayRepeat(progress.status())) return now + kRetryInterval;
  if (!progress.ok())
    Fatal("failed to compact the key-value store", {{"error", progress.status()}});
  if (*progress == Progress::kWaitCommit) apply_.RequestCommit();
  if (*progress == Progress::kWaitCommit && apply_.disk_full()) {
    return AwaitFreeSpace(now,
                          absl::ResourceExhaustedError("not enough disk space to apply entries"));
  }
  if (std::exchange(waits_for_space_, false))
    LOG_INFO("disk space is available again; resuming the compaction");
  Resume([&](Revision revision) { return compactor.Done(revision); });
  switch (*progress) {
    case Progress::kIdle:
      return TimePoint::max();
    case Progress::kMore:
      if (rest_ == Duration::zero() || !compactor.EndedBatch()) return pauses_.After(clock_, began);
      return paused_until_ = clock_.Now() + rest_;
    case Progress::kWaitCommit:
    case Progress::kWaitReaders:
    case Progress::kWaitDurable:
    case Progress::kWaitFiles:
      break;
  }
  return now + kRetryInterval;
}

TimePoint CompactionRunner::AwaitFreeSpace(TimePoint now, const Status& status) {
  if (!std::exchange(waits_for_space_, true)) {
    LOG_WARN("not enough disk space to remove compacted revisions; will retry", {"error", status});
  }
  space_.ReclaimSpace();
  Resume([](Revision) { return true; }, Error::kDiskFull);
  return now + kFullDiskInterval;
}

void CompactionRunner::Resume(const std::function<bool(Revision)>& is_done, Error error) {
  std::vector<Waiter*> done;
  {
    absl::MutexLock lock(&mutex_);
    std::erase_if(waiting_, [&](const Waiting& waiting) {
      if (!is_done(waiting.revision)) return false;
      waiting.waiter->error = error;
      done.push_back(waiting.waiter);
      return true;
    });
  }
  ResumeAll(done);
}

void CompactionRunner::Wait(Waiter* waiter) {
  {
    absl::MutexLock lock(&mutex_);
    if (!closed_) {
      waiting_.push_back({.revision = store_->compacted_revision(), .waiter = waiter});
      waiter = nullptr;
    }
  }
  if (waiter != nullptr) return ResumeOne(waiter, Error::kStopped);
  RunSoon();
}

bool CompactionRunner::Abandon(Waiter* waiter) {
  absl::MutexLock lock(&mutex_);
  return std::erase_if(waiting_, [&](const Waiting& w) { return w.waiter == waiter; }) > 0;
}

void CompactionRunner::Reopen() {
  absl::MutexLock lock(&mutex_);
  closed_ = false;
}

void CompactionRunner::Close(Error error) {
  std::vector<Waiter*> all;
  {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
    for (const Waiting& waiting : std::exchange(waiting_, {})) {
      waiting.waiter->error = error;
      all.push_back(waiting.waiter);
    }
  }
  ResumeAll(all);
}

}  // namespace kvorum::server
