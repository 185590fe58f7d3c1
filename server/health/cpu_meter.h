#pragma once
// CpuMeter measures how long work that arrives at an arbitrary time waits for this process to run.
//
// The Raft ticks cannot show that. They have the same period as a container's CPU limit, 100 ms, so
// they always or never meet the throttled phase. The intervals here visit all phases evenly.
//
// It is a job of the `timers` stage, and only that thread may use it.

#include <algorithm>
#include <optional>

#include "server/health/slowness_check.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class CpuMeter final : public Job {
 public:
  TimePoint Step(TimePoint now) override {
    const Duration late = now - due_.value_or(now);
    if (late >= kNotableDelay) dense_until_ = now + kDenseTime;
    const Duration interval = now < dense_until_ ? kDenseInterval : kSparseInterval;
    // The samples that became due during the wait count too.
    const int64_t missed = late / interval;
    total_.count += static_cast<uint64_t>(missed) + 1;
    total_.time += (missed + 1) * std::min(late - missed * interval / 2, kMaxDelay);
    due_ = now - late + (missed + 1) * interval;
    return *due_;
  }

  SlownessCheck::Total total() const { return total_; }

 private:
  // The meter wakes a healthy member only once a second.
  static constexpr Duration kSparseInterval = std::chrono::milliseconds(962);
  static constexpr Duration kDenseInterval = std::chrono::milliseconds(62);
  static constexpr Duration kNotableDelay = std::chrono::milliseconds(25);
  static constexpr Duration kDenseTime = std::chrono::seconds(2);
  static constexpr Duration kMaxDelay = std::chrono::seconds(10);  // Prevents an overflow.

  std::optional<TimePoint> due_;
  TimePoint dense_until_ = TimePoint::min();
  SlownessCheck::Total total_;
};

}  // namespace kvorum::server
