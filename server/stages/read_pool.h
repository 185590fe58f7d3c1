#pragma once
// ReadPool: the threads on which reads run that need the disk or take long, and others that give
// way to everything else. Until Start, work runs at once: a server whose stages are stepped has one
// thread. Short reads have separate threads, so that they never wait behind long ones.
//
// Niceness does not reach the disk, the network or whoever takes the bytes. So while other work
// comes here (clients' reads, but also hashes for peers), yielding work rests between its pieces.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>

#include "base/clock.h"
#include "base/worker_pool.h"

namespace kvorum::server {

// When yielding work may go on. Thread-safe.
class YieldingPace {
 public:
  // A client that reads page after page counts as reading between two of them.
  static constexpr Duration kClientGap = std::chrono::milliseconds(50);
  static constexpr int kRestFactor = 2;
  // After one piece, however long the disk stood still. A stop waits for rests.
  static constexpr Duration kLongestRest = std::chrono::milliseconds(50);

  void OnClientRead(TimePoint now);
  void OnYieldingWork(TimePoint begin, TimePoint end);
  TimePoint rest_until() const;

 private:
  mutable absl::Mutex mutex_;
  TimePoint client_until_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  TimePoint rest_until_ ABSL_GUARDED_BY(mutex_);
};

class ReadPool {
 public:
  // Exceeds the number of RPCs that the front end admits, so that its budgets bound the queues.
  static constexpr size_t kQueueLength = 128 << 10;

  void Start();
  void Stop();

  // See WorkerPool::Run.
  [[nodiscard]] bool Run(std::function<void()> work);
  [[nodiscard]] bool RunShort(std::function<void()> work);
  [[nodiscard]] bool RunYielding(std::function<void()> work);

 private:
  bool RunOn(WorkerPool& pool, std::function<void()> work);

  bool started_ = false;
  YieldingPace pace_;
  WorkerPool urgent_{kQueueLength};
  WorkerPool short_{kQueueLength};
  WorkerPool yielding_;
};

}  // namespace kvorum::server
