#pragma once
// Rate-limits repeated log lines. It admits the first 100 equal lines of each second, and then
// every 100th. It is lock-free and follows zap's sampler, including that messages whose hashes
// collide share a counter.

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/clock.h"

namespace kvorum::log {

class Sampler {
 public:
  static constexpr uint64_t kFirst = 100;
  static constexpr uint64_t kThereafter = 100;
  static constexpr Duration kTick = std::chrono::seconds(1);

  // Returns true if a line with this level and message should be written.
  bool Admit(int level, std::string_view msg, TimePoint now) {
    Counter& counter = counters_[Hash(level, msg) % counters_.size()];
    const uint64_t n = counter.Increment(now.time_since_epoch().count());
    return n <= kFirst || (n - kFirst) % kThereafter == 0;
  }
  // Starts a new interval for every line.
  void Reset() {
    for (Counter& counter : counters_) counter.tick_end_ns.store(0, std::memory_order_relaxed);
  }

 private:
  struct Counter {
    // Returns the number of lines in the current interval, including this one. The first line after
    // an interval ends starts the next. Threads that race there may miscount a line, which is
    // harmless.
    uint64_t Increment(int64_t now_ns) {
      int64_t end = tick_end_ns.load(std::memory_order_relaxed);
      if (now_ns <= end) return count.fetch_add(1, std::memory_order_relaxed) + 1;
      count.store(1, std::memory_order_relaxed);
      if (tick_end_ns.compare_exchange_strong(end, now_ns + kTick.count(),
                                              std::memory_order_relaxed)) {
        return 1;
      }
      return count.fetch_add(1, std::memory_order_relaxed) + 1;
    }

    std::atomic<int64_t> tick_end_ns{0};
    std::atomic<uint64_t> count{0};
  };

  static size_t Hash(int level, std::string_view msg) {
    return std::hash<std::string_view>()(msg) + static_cast<size_t>(level) * 0x9e3779b97f4a7c15u;
  }

  std::array<Counter, 4096> counters_;
};

}  // namespace kvorum::log
