#pragma once
// WorkerPool is a thread pool for work that blocks on the disk or takes long, such as large reads.
// It has one bounded queue, and rejects new work when that is full.
//
// A pool started with Priority::kLow runs at low CPU priority, for bulk work that is not
// latency-sensitive. Such work must not hold contended locks, which would cause priority inversion.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <functional>
#include <thread>
#include <vector>

namespace kvorum {

class WorkerPool {
 public:
  static constexpr size_t kQueueLength = 1024;

  WorkerPool() = default;
  explicit WorkerPool(size_t queue_length) : queue_length_(queue_length) {}
  ~WorkerPool() { Stop(); }
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  enum class Priority { kClient, kLow };
  void Start(size_t threads, Priority priority = Priority::kClient);
  // Queues `work`. Returns false if the queue is full or the pool is not running.
  [[nodiscard]] bool Run(std::function<void()> work);
  // Finishes the queued work and joins the threads. Idempotent.
  void Stop();

 private:
  void Loop(Priority priority);

  const size_t queue_length_ = kQueueLength;
  absl::Mutex mutex_;
  absl::CondVar not_empty_;
  std::deque<std::function<void()>> queue_ ABSL_GUARDED_BY(mutex_);
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace kvorum
