#pragma once
// An injectable source of time. Stages receive a Clock so that simulations can control time.
// `raft/` uses no clock, only ticks.

#include <chrono>

namespace kvorum {

using Duration = std::chrono::nanoseconds;
// A monotonic time, which is comparable only within one process.
using TimePoint = std::chrono::time_point<std::chrono::steady_clock, Duration>;
using WallTime = std::chrono::time_point<std::chrono::system_clock, Duration>;

// The cap for user-supplied durations. Some users write the maximum duration to mean "never", which
// would overflow when added to the current time. A century does not.
inline constexpr Duration kLongestWait = std::chrono::hours(24 * 365 * 100);

// Implementations are thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual TimePoint Now() const = 0;
  virtual WallTime WallNow() const = 0;
};

// Returns the real clock, which is never destroyed.
Clock& SystemClock();

}  // namespace kvorum
