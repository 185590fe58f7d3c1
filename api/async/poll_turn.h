#pragma once
// PollTurn decides which of two threads polls an epoll set (the Leader/Followers pattern).
//
// The thread that has the turn may leave it to do blocking work. The other thread keeps sleeping,
// and takes the turn only if the set has events or a timeout expires. Usually the first thread
// returns before that, and no thread is woken.
//
// Everything that a thread does in its turn happens before the next turn. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <optional>

#include "base/clock.h"

namespace kvorum::api {

class PollTurn {
 public:
  // `polled`, the epoll set, must outlive this.
  explicit PollTurn(int polled);
  ~PollTurn();
  PollTurn(const PollTurn&) = delete;
  PollTurn& operator=(const PollTurn&) = delete;

  // Blocks until this thread has the turn. Returns false after End.
  [[nodiscard]] bool Take();
  // Gives up the turn. The other thread takes over at the next event or after `timeout`. Returns
  // false, and keeps the turn, if that thread is not waiting or events are already pending.
  [[nodiscard]] bool Leave(std::optional<Duration> timeout);
  // Makes all current and future calls of Take return false.
  void End();

 private:
  void WakeOtherOn(uint32_t events) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeOtherAfter(Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int polled_;
  const int timer_;
  const int standby_;  // An epoll set of `polled_` and `timer_`, on which the other thread sleeps.

  absl::Mutex mutex_;
  bool taken_ ABSL_GUARDED_BY(mutex_) = false;
  bool other_waits_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::api
