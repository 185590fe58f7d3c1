#pragma once
// A condition variable for absl::Mutex whose deadlines use the monotonic clock.
//
// Abseil 20220623 converts every timeout into a CLOCK_REALTIME deadline, so setting the system
// clock back by an hour extends its waits by an hour. std::condition_variable_any would add a
// second mutex to every wait and signal. tests/tidy bans Abseil's timed waits.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace kvorum {

class CondVar {
 public:
  // Releases `mutex`, blocks until a signal arrives, and locks `mutex` again. Wakeups may be
  // spurious, so the caller must check its condition in a loop.
  void Wait(absl::Mutex& mutex) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    WaitUntil(mutex, TimePoint::max());
  }
  // Like Wait(), but also wakes at `deadline`. Returns false, without releasing `mutex`, if the
  // deadline had already passed. TimePoint::max() means no deadline.
  bool WaitUntil(absl::Mutex& mutex, TimePoint deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  // Wakes all waiters. The condition must have been changed under the mutex, but the caller need
  // not hold it any longer. Without waiters this costs one load.
  void SignalAll() {
    if ((state_.load(std::memory_order_relaxed) & kHasWaiters) != 0) WakeWaiters();
  }

 private:
  static constexpr uint32_t kHasWaiters = 1;

  void WakeWaiters();

  // The futex word: kHasWaiters, and a count of signals in the remaining bits. The mutex provides
  // all memory ordering.
  std::atomic<uint32_t> state_ = 0;
};

}  // namespace kvorum
