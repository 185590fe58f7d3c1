#include "features/backup/store/detached_threads.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <optional>
#include <utility>

#include "base/go/go_duration.h"
#include "base/threads/cond_var.h"
#include "base/threads/start_thread.h"

namespace kvorum::backup {

struct DetachedThreads::Task {
  std::function<Status()> work;
  bool is_cleanup = false;
  std::optional<Status> result;  // Guarded by State::mutex.
};

// Shared with the threads, which may outlive the DetachedThreads.
struct DetachedThreads::State : std::enable_shared_from_this<State> {
  // Queues `task`. Returns an error if there is no thread to run it.
  Status Add(std::shared_ptr<Task> task) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    queue.push_back(std::move(task));
    task_added.SignalAll();
    if (busy + queue.size() <= threads || threads == kMaxThreads) return absl::OkStatus();
    StatusOr<std::thread> thread =
        StartThread("backup-file", [self = shared_from_this()] { self->Loop(); });
    if (!thread.ok()) return threads == 0 ? thread.status() : absl::OkStatus();
    thread->detach();
    ++threads;
    return absl::OkStatus();
  }

  void Loop() {
    while (const std::shared_ptr<Task> task = Take()) {
      // The function is destroyed without the lock, because closing its files may block.
      Status result = std::exchange(task->work, nullptr)();
      absl::MutexLock lock(&mutex);
      task->result = std::move(result);
      --busy;
      if (task->is_cleanup) --cleanups;
      task_ended.SignalAll();
    }
  }

  // Waits for a task. Returns null when the thread should exit.
  std::shared_ptr<Task> Take() {
    absl::MutexLock lock(&mutex);
    while (queue.empty() && !closed) task_added.Wait(mutex);
    if (queue.empty()) return nullptr;
    std::shared_ptr<Task> task = std::move(queue.front());
    queue.pop_front();
    ++busy;
    return task;
  }

  absl::Mutex mutex;
  CondVar task_added;
  CondVar task_ended;
  std::deque<std::shared_ptr<Task>> queue ABSL_GUARDED_BY(mutex);
  size_t threads ABSL_GUARDED_BY(mutex) = 0;
  size_t busy ABSL_GUARDED_BY(mutex) = 0;
  size_t cleanups ABSL_GUARDED_BY(mutex) = 0;  // The tasks of Post that have not finished.
  Status cancelled ABSL_GUARDED_BY(mutex);     // OK until Cancel.
  bool closed ABSL_GUARDED_BY(mutex) = false;
};

DetachedThreads::DetachedThreads() : state_(std::make_shared<State>()) {}

DetachedThreads::~DetachedThreads() {
  const TimePoint deadline = SystemClock().Now() + kCleanupTimeout;
  absl::MutexLock lock(&state_->mutex);
  state_->closed = true;
  state_->task_added.SignalAll();
  while (state_->cleanups > 0 && state_->task_ended.WaitUntil(state_->mutex, deadline)) {
  }
}

Status DetachedThreads::Run(std::function<Status()> work, Duration timeout) {
  const TimePoint deadline = SystemClock().Now() + timeout;
  const auto task = std::make_shared<Task>(Task{.work = std::move(work)});
  absl::MutexLock lock(&state_->mutex);
  RETURN_IF_ERROR(state_->cancelled);
  const Status added = state_->Add(task);
  while (added.ok() && !task->result && state_->cancelled.ok() &&
         state_->task_ended.WaitUntil(state_->mutex, deadline)) {
  }
  if (task->result) return *task->result;
  std::erase(state_->queue, task);
  RETURN_IF_ERROR(added);
  RETURN_IF_ERROR(state_->cancelled);
  return absl::DeadlineExceededError("the file system did not respond within " +
                                     FormatGoDuration(timeout));
}

void DetachedThreads::Post(std::function<void()> cleanup) {
  auto task = std::make_shared<Task>();
  task->is_cleanup = true;
  task->work = [cleanup = std::move(cleanup)] {
    cleanup();
    return absl::OkStatus();
  };
  absl::MutexLock lock(&state_->mutex);
  ++state_->cleanups;
  state_->Add(std::move(task)).IgnoreError();  // The next thread that starts runs the task.
}

void DetachedThreads::Cancel() {
  absl::MutexLock lock(&state_->mutex);
  state_->cancelled = absl::CancelledError("the object store was cancelled");
  state_->task_ended.SignalAll();
}

Status DetachedThreads::CheckCancelled() const {
  absl::MutexLock lock(&state_->mutex);
  return state_->cancelled;
}

}  // namespace kvorum::backup
