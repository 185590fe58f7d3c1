#pragma once
// ReadPool runs reads that need the disk or take long, and low-priority work such as snapshots.
// Short reads have separate threads, so they never queue behind long ones. Before Start, work runs
// inline, because a manually stepped server has only one thread.
//
// A low CPU priority does not affect the disk, the network or the receiver. So while the other
// pools are in use (for client reads, but also hashes for peers), low-priority work also sleeps
// between its chunks.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>

#include "base/clock.h"
#include "base/threads/cpu_budget.h"
#include "base/threads/worker_pool.h"

namespace kvorum::server {

// Computes how long low-priority work must sleep. Thread-safe.
class LowPriorityPacer {
 public:
  // Clients count as active for this long after a read, which covers the gaps of a paginated read.
  static constexpr Duration kClientGap = std::chrono::milliseconds(50);
  static constexpr int kPauseFactor = 2;
  // Maximum sleep per chunk, even after a disk stall. Shutdown waits for these sleeps.
  static constexpr Duration kMaxSleep = std::chrono::milliseconds(50);

  void OnClientRead(TimePoint now);
  void OnLowPriorityWork(TimePoint begin, TimePoint end);
  TimePoint paused_until() const;

 private:
  mutable absl::Mutex mutex_;
  TimePoint client_until_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  TimePoint paused_until_ ABSL_GUARDED_BY(mutex_);
};

class ReadPool {
 public:
  // Exceeds the number of RPCs that the front end admits, so that its budgets bound the queues.
  static constexpr size_t kQueueLength = 128 << 10;

  // Threads start on demand. `cpus` determines their maximum number.
  void Start(size_t cpus = CpuBudget());
  void Stop();

  // See WorkerPool::Run.
  [[nodiscard]] bool Run(std::function<void()> work);
  [[nodiscard]] bool RunShort(std::function<void()> work);
  [[nodiscard]] bool RunLowPriority(std::function<void()> work);

 private:
  bool RunOn(WorkerPool& pool, std::function<void()> work);

  bool started_ = false;
  LowPriorityPacer pace_;
  WorkerPool urgent_{kQueueLength};
  WorkerPool short_{kQueueLength};
  WorkerPool low_priority_;
};

}  // namespace kvorum::server
