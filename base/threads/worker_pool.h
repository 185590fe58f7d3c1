#pragma once
// WorkerPool is the executor for work that blocks or takes long, such as large reads and DNS
// lookups. It has one bounded queue, and rejects new work when that is full. Work that must not
// wait behind other work gets a pool of its own. A pool of one thread runs its work in order.
//
// A pool starts another thread, up to its limit, when work would otherwise wait. If the system
// refuses a thread, the existing threads do the work.
//
// Under a Runtime (runtime.h), the pool has no threads. Each piece of work is a task, for which
// Stop always waits.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/cond_var.h"

namespace kvorum {

class Runtime;

class WorkerPool {
 public:
  static constexpr size_t kQueueLength = 1024;

  enum class Lifetime {
    // The first thread starts in Start, so that the pool works even if the process reaches its
    // thread limit later. Stop joins the threads.
    kJoined,
    // For system calls that may never return, such as those on a hung mount. The first thread
    // starts on demand. Stop does not wait, so the work must own everything that it uses.
    kDetached,
    // Like kDetached, but a thread exits as soon as it finds the queue empty.
    kTransient,
  };
  struct Options {
    // A string literal of at most 15 characters. It is a label value of
    // kvorum_thread_cpu_seconds_total, so it must not change between releases.
    const char* name = "read";
    Lifetime lifetime = Lifetime::kJoined;
    // Lowers the CPU priority, for bulk work that is not latency-sensitive. Such work must not hold
    // contended locks, which would cause priority inversion.
    bool low_priority = false;
  };

  WorkerPool() : WorkerPool(kQueueLength) {}
  explicit WorkerPool(size_t queue_length) : state_(std::make_shared<State>(queue_length)) {}
  ~WorkerPool() { Stop(); }
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  void Start(size_t max_threads) { Start(max_threads, Options()); }
  void Start(size_t max_threads, const Options& options);
  // Starts a thread if the pool is running and has none. Fails as StartThread does.
  Status EnsureThread();
  // Queues `work`. Returns false if the queue is full, if the pool is not running, or if it has no
  // thread and cannot start one.
  [[nodiscard]] bool Run(std::function<void()> work);
  // Rejects further work. The threads finish the queued work and exit. Idempotent.
  void Stop();

  size_t thread_count() const;

 private:
  // Shared with the threads, because detached threads outlive the pool.
  struct State : std::enable_shared_from_this<State> {
    explicit State(size_t length) : queue_length(length) {}

    // Starts threads until `wanted` are free, the limit is reached, or one fails to start.
    void Grow(size_t wanted) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
    Status AddThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
    void Loop(bool low_priority);
    bool RunAsTask(Runtime& runtime, std::function<void()> work)
        ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

    const size_t queue_length;
    absl::Mutex mutex;
    absl::CondVar not_empty;
    CondVar task_ended;  // Used only under a Runtime.
    std::deque<std::function<void()>> queue ABSL_GUARDED_BY(mutex);
    bool running ABSL_GUARDED_BY(mutex) = false;
    size_t max_threads ABSL_GUARDED_BY(mutex) = 0;
    Options options ABSL_GUARDED_BY(mutex);
    std::vector<std::thread> joinable ABSL_GUARDED_BY(mutex);
    size_t threads ABSL_GUARDED_BY(mutex) = 0;
    size_t busy ABSL_GUARDED_BY(mutex) = 0;  // The number of threads that are running work.
    // After a thread has failed to start, a pool that has threads starts no other before this time.
    TimePoint retry_at ABSL_GUARDED_BY(mutex) = TimePoint::min();
  };

  const std::shared_ptr<State> state_;
};

}  // namespace kvorum
