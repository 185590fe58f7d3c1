#pragma once
// Cancellation interrupts the waits of all threads that work for one object store. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/cond_var.h"

namespace kvorum::backup {

class Cancellation {
 public:
  void Cancel();
  // Returns Cancelled after Cancel, and otherwise OK.
  Status status() const;
  // Waits for `delay`. Returns Cancelled as soon as Cancel has been called.
  Status Pause(Duration delay);

  // Waits until `done` returns true, until `deadline`, or if `cancellable` until Cancel. `done`
  // runs under a lock, and its result may change only within Update.
  void Await(TimePoint deadline, bool cancellable, const std::function<bool()>& done);
  // Runs `change` under the lock, and wakes the callers of Await.
  void Update(const std::function<void()>& change);

 private:
  mutable absl::Mutex mutex_;
  CondVar changed_;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::backup
