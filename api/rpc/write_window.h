#pragma once
// WriteWindow decides how many bytes of writes each client may have inside Raft. The rest of a
// flood waits in front of Raft, where it delays only its own client.
//
// The window is a rate times a target latency. Both are measured in rounds of two consecutive
// writes, from the proposal until this member has applied it, so a follower also sees the leader's
// queue.
//   - The target is a multiple of the latency of unloaded rounds, in which no client has exceeded
//     kMinBytes. It therefore grows with slow disks and distant members, but not with the queue.
//   - The rate is the throughput of the busiest client. Only a missed target shrinks the window.
//   - A lasting flood has no unloaded rounds, so the window sometimes closes to kMinBytes for one.
// docs/design/clients.md gives the reasons.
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
  static constexpr int64_t kMinBytes = kSmallResponseBytes;

  // Controls the window of `budget`, which must outlive this object.
  explicit WriteWindow(ResponseBudget* budget);

  // Records a successful write. Call it before `write` is released.
  void OnApplied(const ResponseBudget::Reservation& write, TimePoint proposed, TimePoint now);
  TimePoint last_applied() const { return last_applied_.load(std::memory_order_relaxed); }

 private:
  // A round measures the writes that were proposed since its beginning.
  struct Round {
    TimePoint begin;
    TimePoint first_applied = TimePoint::max();
    bool loaded = false;
    int64_t peak_bytes = 0;  // The most that one client had in flight.
    double bytes = 0;
    double latency = 0;    // A sum of seconds, weighted by bytes.
    double tolerable = 0;  // The same for the targets that these latencies justify.
  };

  void EndRound() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  ResponseBudget& budget_;
  std::atomic<TimePoint> last_applied_ = TimePoint::min();
  absl::Mutex mutex_;
  Round round_ ABSL_GUARDED_BY(mutex_);
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;  // The window is closed to kMinBytes.
  double window_ ABSL_GUARDED_BY(mutex_);          // In bytes.
  double target_ ABSL_GUARDED_BY(mutex_);          // The target latency in seconds.
  // The target that the last unloaded round justified. The next one cannot set a higher target.
  double last_tolerable_ ABSL_GUARDED_BY(mutex_);
  double flooded_for_ ABSL_GUARDED_BY(mutex_);  // Seconds of flood since the last unloaded round.
};

}  // namespace kvorum::api
