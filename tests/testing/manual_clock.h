#pragma once
// A Clock that advances only when the test advances it.

#include <atomic>

#include "base/clock.h"

namespace kvorum {

// Thread-safe. The monotonic and wall clocks start at fixed points and advance together.
class ManualClock : public Clock {
 public:
  TimePoint Now() const override { return TimePoint(kStart + elapsed()); }
  // Returns 2024-01-01T00:00:00Z plus the elapsed time and any jumps.
  WallTime WallNow() const override { return WallTime(kWallStart + elapsed() + wall_offset()); }

  void Advance(Duration by) { elapsed_ns_.fetch_add(by.count()); }
  // Simulates a step of the system clock. Only WallNow is affected.
  void JumpWall(Duration by) { wall_offset_ns_.fetch_add(by.count()); }

 private:
  // Nonzero, so that the start time differs from a zero TimePoint, which means "never".
  static constexpr Duration kStart = std::chrono::hours(1);
  static constexpr Duration kWallStart = std::chrono::seconds(1704067200);

  Duration elapsed() const { return Duration(elapsed_ns_.load()); }
  Duration wall_offset() const { return Duration(wall_offset_ns_.load()); }

  std::atomic<int64_t> elapsed_ns_{0};
  std::atomic<int64_t> wall_offset_ns_{0};
};

}  // namespace kvorum
