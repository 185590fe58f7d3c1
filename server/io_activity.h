#pragma once
// IoActivity shows other threads whether one thread is inside a disk operation, and whether the
// disk has completed a write since they last checked. It reads no clock, so it is cheap enough for
// each write.
//
// One thread at a time may call the other methods. Any thread may call Read.

#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace kvorum::server {

class IoActivity {
 public:
  struct State {
    uint64_t transitions = 0;  // Changes whenever an operation begins or ends.
    uint64_t writes = 0;       // The number of calls of OnWritten.
    Duration write_time{0};    // The sum of their arguments.

    bool busy() const { return transitions % 2 == 1; }
    bool operator==(const State&) const = default;
  };

  // Starts an operation, and ends the current one if there is one.
  void Begin() { Advance(Read().busy() ? 2 : 1); }
  // Ends the current operation, if there is one.
  void End() { Advance(Read().busy() ? 1 : 0); }
  // Records proof that the disk works. The end of an operation is no proof, because the operation
  // may have had nothing to write.
  void OnWritten(Duration took = Duration::zero()) {
    write_time_.store(Read().write_time + took, std::memory_order_relaxed);
    writes_.store(Read().writes + 1, std::memory_order_relaxed);
  }
  State Read() const {
    return {.transitions = transitions_.load(std::memory_order_relaxed),
            .writes = writes_.load(std::memory_order_relaxed),
            .write_time = write_time_.load(std::memory_order_relaxed)};
  }

 private:
  void Advance(uint64_t by) {
    transitions_.store(Read().transitions + by, std::memory_order_relaxed);
  }

  std::atomic<uint64_t> transitions_ = 0;
  std::atomic<uint64_t> writes_ = 0;
  std::atomic<Duration> write_time_ = Duration::zero();
};

}  // namespace kvorum::server
