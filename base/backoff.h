#pragma once
// Backoff computes the exponentially growing delays between the attempts of an operation. It has no
// clock, and the caller does the waiting. Not thread-safe.

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "base/random.h"

namespace kvorum {

// Each delay is twice the previous one plus `increment`, but at least `min` and at most `max`. If
// the bounds conflict, `max` applies. No field may exceed kLongestWait.
//
//   {.min = 1s, .max = 10s}         1, 2, 4, 8, 10, 10, ... seconds
//   {.increment = 1s, .max = 10s}   1, 3, 7, 10, 10, ... seconds
struct BackoffPolicy {
  Duration min{0};
  Duration increment{0};
  Duration max = kLongestWait;
};

class Backoff {
 public:
  // Returns the delay before the next attempt. The policy may differ between calls.
  Duration Next(const BackoffPolicy& policy) {
    const Duration doubled = std::min(2 * delay_, policy.max - policy.increment);
    delay_ = std::min(std::max(doubled + policy.increment, policy.min), policy.max);
    return delay_;
  }
  // Returns to the shortest delay, usually after a success.
  void Reset() { delay_ = Duration::zero(); }

  // Returns the last result of Next, or zero if there was none since Reset.
  Duration delay() const { return delay_; }
  bool active() const { return delay_ > Duration::zero(); }

 private:
  Duration delay_{0};
};

// Returns a random duration in [0, max], so that several processes do not retry in step.
inline Duration Jitter(Duration max) {
  const uint64_t choices = static_cast<uint64_t>(max.count()) + 1;
  return Duration(static_cast<Duration::rep>(NewSystemRandom()->Uniform(choices)));
}

}  // namespace kvorum
