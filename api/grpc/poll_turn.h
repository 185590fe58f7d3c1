#pragma once
// PollTurn: which of two threads polls an epoll set (the pattern known as Leader/Followers).
//
// The thread that has the turn may leave it, to do something that blocks. The other thread sleeps
// on, and takes the turn only if the set has events meanwhile, or a time has come. Mostly the first
// is back before that, and no thread has been woken at all.
//
// All that a thread does in its turn happens before the next turn. Thread-safe.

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

  // Blocks until this thread has the turn. False: End was called.
  [[nodiscard]] bool Take();
  // The other thread takes over at the next event, or after `patience`. False, and the caller keeps
  // the turn, if that thread is not there or would be needed at once.
  [[nodiscard]] bool Leave(std::optional<Duration> patience);
  // Nobody gets the turn again.
  void End();

 private:
  void WakeOtherOn(uint32_t events) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeOtherAfter(Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int polled_;
  const int timer_;
  const int standby_;  // an epoll set of these two, in which the other thread sleeps

  absl::Mutex mutex_;
  bool taken_ ABSL_GUARDED_BY(mutex_) = false;
  bool other_waits_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::api
