#pragma once
// RoundTrip estimates the distance to the other members from the durations of recent rounds of
// messages. It takes the shortest, because load lengthens a round, whereas distance is a floor.
// Only speed depends on the estimate.

#include <algorithm>
#include <chrono>

#include "base/clock.h"

namespace kvorum::server {

class RoundTrip {
 public:
  // Between the round trip on one host or rack, and that between zones. Below it, saving a round
  // trip is not worth a further message.
  static constexpr Duration kDistant = std::chrono::microseconds(600);
  // A round counts for at least this long, and until two such windows with rounds have ended.
  static constexpr Duration kWindow = std::chrono::seconds(10);

  void Add(TimePoint began, TimePoint ended) {
    if (ended >= window_end_) {
      previous_ = current_;
      current_ = Duration::max();
      window_end_ = ended + kWindow;
    }
    latest_ = ended - began;
    current_ = std::min(current_, latest_);
  }
  // Returns 0 before the first round.
  Duration shortest() const {
    return current_ == Duration::max() ? Duration::zero() : std::min(current_, previous_);
  }
  Duration latest() const { return latest_; }
  bool distant() const { return shortest() >= kDistant; }

 private:
  Duration latest_{0};
  Duration current_ = Duration::max();
  Duration previous_ = Duration::max();
  TimePoint window_end_ = TimePoint::min();
};

}  // namespace kvorum::server
