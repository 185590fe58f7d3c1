#pragma once
// History keeps readings of a member's cumulative request counters, and derives the intervals of
// proto/traffic.proto from them.
//
// It keeps every reading of the last 15 minutes, every 6th of the last 3 hours and every 24th of
// the last 12 hours, which is about 900 readings of 300 bytes. Not thread-safe.

#include <array>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/clock.h"
#include "proto/traffic.pb.h"

namespace kvorum::traffic {

// The counts since the start of the process.
struct Reading {
  TimePoint time;
  uint64_t reads = 0;
  uint64_t writes = 0;
  std::vector<uint64_t> latency_counts;  // One count for each bucket.
  std::vector<uint64_t> fsync_counts;
};

class History {
 public:
  // The time between readings.
  static constexpr Duration kStep = std::chrono::seconds(5);
  static constexpr Duration kMaxWindow = std::chrono::hours(12);

  void Add(const Reading& reading);
  // Adds the intervals that end within `window` before `now` to `*response`.
  void Report(TimePoint now, Duration window, kvorumpb::TrafficResponse* response) const;

 private:
  struct Level {
    uint64_t steps;  // The length of an interval.
    Duration span;
    std::deque<Reading> readings;
  };

  uint64_t added_ = 0;
  std::array<Level, 3> levels_ = {Level{1, std::chrono::minutes(15), {}},
                                  Level{6, std::chrono::hours(3), {}}, Level{24, kMaxWindow, {}}};
};

}  // namespace kvorum::traffic
