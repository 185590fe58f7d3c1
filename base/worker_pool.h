#pragma once
// WorkerPool: a few threads for reads that need the disk or take long. Work waits in one queue;
// when that is full, new work is refused rather than delayed without bound.
//
// One with kYielding gives way to everything else where processors are short: for what reads much
// and nobody waits for. Such work must hold no lock that others want: they would have to wait for
// its turn.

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

  enum class Urgency { kClient, kYielding };
  void Start(size_t threads, Urgency urgency = Urgency::kClient);
  // False, with nothing done, when the queue is full or the pool does not run.
  [[nodiscard]] bool Run(std::function<void()> work);
  // Finishes what is queued. Idempotent.
  void Stop();

 private:
  void Loop(Urgency urgency);

  const size_t queue_length_ = kQueueLength;
  absl::Mutex mutex_;
  absl::CondVar not_empty_;
  std::deque<std::function<void()>> queue_ ABSL_GUARDED_BY(mutex_);
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace kvorum
