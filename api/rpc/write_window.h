#pragma once
// WriteWindow decides how many bytes of writes each client may have inside Raft. The rest of a
// flood waits in front of Raft, where it delays only its own client.
//
// It measures the latency in rounds of two consecutive writes, from the proposal until this member
// has applied it, so a follower also sees the leader's queue.
//   - The target is twice the lowest latency of the current cycle. After each round, the window is
//     what the busiest client had in flight, scaled by the target over the latency.
//   - A cycle begins with a smaller window, so that a queue is not mistaken for a slow disk.
//   - The window never falls below the part of kBaseBytes that other clients do not use.
// A window that is too small does not make a write miss its deadline, because the write first
// becomes urgent (response_budget.h). docs/design/clients.md gives the reasons.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>

#include "api/wire/response_budget.h"
#include "base/clock.h"

namespace kvorum::api {

class WriteWindow {
 public:
  static constexpr int64_t kBaseBytes = 1 << 20;

  // Controls the window of `budget`, which must outlive this object.
  explicit WriteWindow(ResponseBudget* budget);

  // Records a successful write. Call it before `write` is released.
  void OnApplied(const ResponseBudget::Reservation& write, TimePoint proposed, TimePoint now);
  TimePoint last_applied() const { return last_applied_.load(std::memory_order_relaxed); }

  // Returns the time at which a write that has waited since `arrived` becomes urgent. The result
  // changes with the latency, so a waiting write calls this periodically.
  TimePoint UrgentAt(TimePoint arrived, TimePoint deadline) const;

 private:
  struct Round {
    TimePoint first_applied = TimePoint::max();
    int64_t peak_bytes = 0;  // The most that one client had in flight.
    Duration slowest = Duration::zero();
    double bytes = 0;
    double latency = 0;  // A sum of seconds, weighted by bytes.
  };

  void EndRound(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Publish(double window);

  ResponseBudget& budget_;
  std::atomic<TimePoint> last_applied_ = TimePoint::min();
  std::atomic<Duration> latency_ = Duration::zero();  // The highest of this round and the last.
  absl::Mutex mutex_;
  Round round_ ABSL_GUARDED_BY(mutex_);
  TimePoint cycle_begin_ ABSL_GUARDED_BY(mutex_);  // Earlier proposals are not measured.
  double target_ ABSL_GUARDED_BY(mutex_);          // In seconds.
};

}  // namespace kvorum::api
