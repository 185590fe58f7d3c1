#pragma once
// A one-time event like absl::Notification, with timeouts on the monotonic clock (see cond_var.h).

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <chrono>

#include "base/clock.h"
#include "base/threads/cond_var.h"

namespace kvorum {

// Thread-safe. A waiter may destroy the object as soon as it has seen the notification.
class Notification {
 public:
  // May be called more than once.
  void Notify() {
    absl::MutexLock lock(&mutex_);
    notified_ = true;
    changed_.SignalAll();
  }

  void Wait() const { WaitUntil(TimePoint::max()); }
  // These return true if Notify() has been called, and false on timeout.
  bool WaitUntil(TimePoint deadline) const {
    absl::MutexLock lock(&mutex_);
    while (!notified_ && changed_.WaitUntil(mutex_, deadline)) {
    }
    return notified_;
  }
  bool WaitFor(Duration timeout) const {
    return WaitUntil(std::chrono::steady_clock::now() + std::min(timeout, kLongestWait));
  }

 private:
  mutable absl::Mutex mutex_;
  mutable CondVar changed_;
  bool notified_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum
