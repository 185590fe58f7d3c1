#pragma once
// DetachedThreads runs system calls that may never return, such as those on a hung NFS mount. A
// caller stops waiting after a timeout or Cancel, and no thread is ever joined. A task must
// therefore own everything that it uses.
//
// Threads start on demand, so that a slow task does not delay others. Thread-safe.

#include <cstddef>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::backup {

class DetachedThreads {
 public:
  // Further tasks wait for a free thread, which bounds the cost of a hung mount.
  static constexpr size_t kMaxThreads = 8;
  // The destructor waits this long for the tasks of Post.
  static constexpr Duration kCleanupTimeout = std::chrono::milliseconds(500);

  DetachedThreads();
  ~DetachedThreads();
  DetachedThreads(const DetachedThreads&) = delete;
  DetachedThreads& operator=(const DetachedThreads&) = delete;

  // Runs `work` and returns its result. After DeadlineExceeded or Cancelled, `work` either never
  // starts or continues in the background. Returns ResourceExhausted if no thread can be started.
  Status Run(std::function<Status()> work, Duration timeout);
  // Runs and destroys `cleanup` in the background, even after Cancel.
  void Post(std::function<void()> cleanup);
  // Makes all current and later calls of Run return Cancelled.
  void Cancel();
  // Returns Cancelled after Cancel, and otherwise OK.
  Status CheckCancelled() const;

 private:
  struct Task;
  struct State;

  const std::shared_ptr<State> state_;
};

}  // namespace kvorum::backup
