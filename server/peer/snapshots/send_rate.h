#pragma once
// SendRate limits the total rate of a member's outgoing snapshots (--snapshot-send-rate). Idle time
// earns no credit, so there are no bursts of more than one chunk.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "server/peer/limits.h"

namespace kvorum::server::peer {

class SendRate {
 public:
  static constexpr size_t kMaxChunkBytes = 256 << 10;

  // A rate of 0 is unlimited.
  explicit SendRate(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Returns a chunk size at which every transfer sends at least once per second, because the
  // recipient closes a silent connection.
  size_t chunk_bytes() const {
    if (bytes_per_second_ == 0) return kMaxChunkBytes;
    return std::clamp<uint64_t>(bytes_per_second_ / kMaxOutgoingSnapshots, 1, kMaxChunkBytes);
  }

  // Returns the time at which a chunk of `bytes` may be sent.
  TimePoint Reserve(size_t bytes, TimePoint now) {
    if (bytes_per_second_ == 0) return now;
    const std::chrono::duration<double> takes(static_cast<double>(bytes) /
                                              static_cast<double>(bytes_per_second_));
    absl::MutexLock lock(&mutex_);
    next_ = std::max(next_, now);
    return std::exchange(next_, next_ + std::chrono::duration_cast<Duration>(takes));
  }

 private:
  const uint64_t bytes_per_second_;
  absl::Mutex mutex_;
  TimePoint next_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
