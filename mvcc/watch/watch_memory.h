#pragma once
// WatchMemory is the watch stage's view of the process's memory limit.
//
// A revision is never split, so its events can need any amount of memory. One delivery, which
// serves many watchers, may use half of the free memory, and at least a sixteenth of the limit.
// Beyond that, it leaves out the watchers with a large share of the revision. The stage measures
// each of them, and serves it alone once its response fits. If the response cannot fit, it cancels
// the watch as compacted at the next revision, so that the client reads the keys again. Without a
// limit, none of this happens.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/clock.h"
#include "base/types.h"
#include "mvcc/mvcc.h"

namespace kvorum::mvcc {

struct WatchMemory {
  // A watcher whose events in a revision are no larger than this is never left out.
  static constexpr int64_t kSmallShareBytes = 64 << 10;
  // A watch is cancelled once the free memory has been too small for its response for this long.
  static constexpr Duration kMaxWait = std::chrono::seconds(10);
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(100);

  // 0 means unlimited. Otherwise the functions must be set. They run on the stage's thread.
  int64_t limit_bytes = 0;
  std::function<int64_t()> free_bytes;
  // Reports that a watch waits for more free memory.
  std::function<void()> on_wait;
  // Reports a watch that is cancelled because `revision` needs at least `bytes`.
  std::function<void(Revision revision, int64_t bytes)> on_cancel;
};

// The memory of one delivery.
class DeliveryBudget {
 public:
  DeliveryBudget() = default;  // Unlimited.
  // `memory` must outlive this object.
  explicit DeliveryBudget(const WatchMemory* memory) {
    if (memory->limit_bytes == 0) return;
    memory_ = memory;
    bytes_ = memory->limit_bytes / 16;
  }

  void Use(int64_t bytes) { used_ += bytes; }
  // Measuring the free memory costs a system call, so only a large delivery does that, and once.
  bool Exhausted() {
    if (used_ > bytes_ && memory_ != nullptr) {
      bytes_ = std::max(bytes_, std::exchange(memory_, nullptr)->free_bytes() / 2);
    }
    return used_ > bytes_;
  }

 private:
  const WatchMemory* memory_ = nullptr;  // Null if `bytes_` is final.
  int64_t bytes_ = INT64_MAX;
  int64_t used_ = 0;
};

// Returns the size of the copy that encoding a response makes of a row.
inline int64_t CopiedBytes(size_t row_bytes) {
  return row_bytes < kSharedRowBytes ? static_cast<int64_t>(row_bytes) : 0;
}

}  // namespace kvorum::mvcc
