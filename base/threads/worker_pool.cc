#include "base/threads/worker_pool.h"

#include <utility>

#include "base/metrics/metrics.h"
#include "base/start_thread.h"
#include "base/threads/low_priority_thread.h"
#include "base/threads/runtime.h"

namespace kvorum {
namespace {

constexpr Duration kThreadRetryDelay = std::chrono::seconds(1);

metrics::Counter& pool_thread_failures_total = metrics::Default().AddCounter(
    "kvorum_pool_thread_start_failures_total",
    "The number of times that a thread pool could not start a thread because of a system limit.");

// A new thread inherits its creator's nice value, and may not lower it without privileges. A
// low-priority worker therefore never grows a pool.
thread_local bool t_low_priority_worker = false;

}  // namespace

void WorkerPool::Start(size_t max_threads, const Options& options) {
  State& state = *state_;
  absl::MutexLock lock(&state.mutex);
  state.running = true;
  state.max_threads = max_threads;
  state.options = options;
  if (Runtime::Get() == nullptr && options.lifetime == Lifetime::kJoined) state.Grow(1);
}

Status WorkerPool::EnsureThread() {
  State& state = *state_;
  absl::MutexLock lock(&state.mutex);
  if (!state.running || state.threads > 0 || Runtime::Get() != nullptr) return absl::OkStatus();
  return state.AddThread();
}

bool WorkerPool::Run(std::function<void()> work) {
  State& state = *state_;
  absl::MutexLock lock(&state.mutex);
  if (!state.running || state.queue.size() >= state.queue_length) return false;
  if (Runtime* const runtime = Runtime::Get()) return state.RunAsTask(*runtime, std::move(work));
  state.Grow(state.queue.size() + 1);
  if (state.threads == 0) return false;
  state.queue.push_back(std::move(work));
  state.not_empty.Signal();
  return true;
}

void WorkerPool::Stop() {
  State& state = *state_;
  std::vector<std::thread> joinable;
  {
    absl::MutexLock lock(&state.mutex);
    state.running = false;
    joinable.swap(state.joinable);
    state.not_empty.SignalAll();
  }
  for (std::thread& thread : joinable) thread.join();
  if (Runtime::Get() == nullptr) return;
  absl::MutexLock lock(&state.mutex);
  while (state.busy > 0) state.task_ended.Wait(state.mutex);
}

size_t WorkerPool::thread_count() const {
  State& state = *state_;
  absl::MutexLock lock(&state.mutex);
  return state.threads;
}

void WorkerPool::State::Grow(size_t wanted) {
  if (t_low_priority_worker) return;
  while (threads < max_threads && threads < busy + wanted) {
    if (threads > 0 && SystemClock().Now() < retry_at) return;
    if (!AddThread().ok()) return;
  }
}

Status WorkerPool::State::AddThread() {
  StatusOr<std::thread> thread = StartThread(
      options.name, [self = shared_from_this(), low = options.low_priority] { self->Loop(low); });
  if (!thread.ok()) {
    pool_thread_failures_total.Add();
    retry_at = SystemClock().Now() + kThreadRetryDelay;
    return thread.status();
  }
  ++threads;
  if (options.lifetime == Lifetime::kJoined) {
    joinable.push_back(*std::move(thread));
  } else {
    thread->detach();
  }
  return absl::OkStatus();
}

void WorkerPool::State::Loop(bool low_priority) {
  t_low_priority_worker = low_priority;
  if (low_priority) LowerThreadPriority();
  for (bool was_busy = false;; was_busy = true) {
    std::function<void()> work;  // Destroyed without the lock, because that may block.
    {
      absl::MutexLock lock(&mutex);
      if (was_busy) --busy;
      while (queue.empty() && running && options.lifetime != Lifetime::kTransient) {
        not_empty.Wait(&mutex);
      }
      if (queue.empty()) {
        --threads;
        return;
      }
      work = std::move(queue.front());
      queue.pop_front();
      ++busy;
    }
    work();
  }
}

bool WorkerPool::State::RunAsTask(Runtime& runtime, std::function<void()> work) {
  if (busy >= queue_length) return false;
  ++busy;
  runtime.Spawn(options.name, [this, work = std::move(work)]() mutable {
    std::exchange(work, nullptr)();
    absl::MutexLock lock(&mutex);
    --busy;
    task_ended.SignalAll();
  });
  return true;
}

}  // namespace kvorum
