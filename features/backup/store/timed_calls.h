#pragma once
// TimedCalls limits how long a caller waits for system calls that may never return, such as those
// on a hung NFS mount. The calls run on a pool of detached threads, so each must own everything
// that it uses. Thread-safe.

#include <cstdint>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/worker_pool.h"

namespace kvorum::backup {

class TimedCalls {
 public:
  // Further calls wait for a free thread, which bounds the cost of a hung mount.
  static constexpr size_t kMaxThreads = 8;
  // The destructor waits this long for the objects passed to Release.
  static constexpr Duration kReleaseTimeout = std::chrono::milliseconds(500);

  TimedCalls();
  ~TimedCalls();

  // Runs `work` and returns its result. After DeadlineExceeded or Cancelled, `work` either never
  // starts or continues in the background. Returns ResourceExhausted if no thread can be started.
  Status Run(std::function<Status()> work, Duration timeout);
  // Drops `owner` in the background, even after Cancel, because closing a file may block.
  void Release(std::shared_ptr<void> owner);
  // Makes all current and later calls of Run return Cancelled.
  void Cancel();
  // Returns Cancelled after Cancel, and otherwise OK.
  Status CheckCancelled() const;

 private:
  struct Call;
  struct State;

  const std::shared_ptr<State> state_;
  WorkerPool threads_{/*queue_length=*/SIZE_MAX};
};

}  // namespace kvorum::backup
