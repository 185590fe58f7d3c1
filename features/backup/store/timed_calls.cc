#include "features/backup/store/timed_calls.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <optional>
#include <utility>

#include "base/check.h"
#include "base/go/go_duration.h"
#include "base/threads/cond_var.h"

namespace kvorum::backup {

// Guarded by State::mutex.
struct TimedCalls::Call {
  std::function<Status()> work;  // Null once it has started, or its caller has withdrawn it.
  std::optional<Status> result;
};

// Shared with the threads, which may outlive the TimedCalls.
struct TimedCalls::State {
  void Execute(Call& call) {
    std::function<Status()> work;
    {
      absl::MutexLock lock(&mutex);
      work.swap(call.work);
    }
    if (work == nullptr) return;
    // The function is destroyed without the lock, because closing its files may block.
    Status result = std::exchange(work, nullptr)();
    absl::MutexLock lock(&mutex);
    call.result = std::move(result);
    changed.SignalAll();
  }

  void AddReleases(int count) {
    absl::MutexLock lock(&mutex);
    releases += count;
    changed.SignalAll();
  }

  absl::Mutex mutex;
  CondVar changed;
  int releases ABSL_GUARDED_BY(mutex) = 0;  // The number that have not finished.
  Status cancelled ABSL_GUARDED_BY(mutex);  // OK until Cancel.
};

TimedCalls::TimedCalls() : state_(std::make_shared<State>()) {
  threads_.Start(kMaxThreads, {.name = "backup-file", .lifetime = WorkerPool::Lifetime::kDetached});
}

TimedCalls::~TimedCalls() {
  const TimePoint deadline = SystemClock().Now() + kReleaseTimeout;
  absl::MutexLock lock(&state_->mutex);
  while (state_->releases > 0 && state_->changed.WaitUntil(state_->mutex, deadline)) {
  }
}

Status TimedCalls::Run(std::function<Status()> work, Duration timeout) {
  const TimePoint deadline = SystemClock().Now() + timeout;
  RETURN_IF_ERROR(CheckCancelled());
  RETURN_IF_ERROR(threads_.EnsureThread());
  const auto call = std::make_shared<Call>(Call{.work = std::move(work)});
  const bool queued = threads_.Run([state = state_, call] { state->Execute(*call); });
  CHECK(queued);
  std::function<Status()> withdrawn;  // Destroyed after the lock is released.
  absl::MutexLock lock(&state_->mutex);
  while (!call->result && state_->cancelled.ok() &&
         state_->changed.WaitUntil(state_->mutex, deadline)) {
  }
  if (call->result) return *call->result;
  withdrawn.swap(call->work);
  RETURN_IF_ERROR(state_->cancelled);
  return absl::DeadlineExceededError("the file system did not respond within " +
                                     FormatGoDuration(timeout));
}

void TimedCalls::Release(std::shared_ptr<void> owner) {
  state_->AddReleases(1);
  const bool queued = threads_.Run([state = state_, owner = std::move(owner)]() mutable {
    owner.reset();
    state->AddReleases(-1);
  });
  // Without a thread, no call has ever run, so `owner` had no file to close.
  if (!queued) state_->AddReleases(-1);
}

void TimedCalls::Cancel() {
  absl::MutexLock lock(&state_->mutex);
  state_->cancelled = absl::CancelledError("the object store was cancelled");
  state_->changed.SignalAll();
}

Status TimedCalls::CheckCancelled() const {
  absl::MutexLock lock(&state_->mutex);
  return state_->cancelled;
}

}  // namespace kvorum::backup
