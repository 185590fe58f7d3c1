#pragma once
// WatchMemory is the watch stage's view of the process's memory limit.
//
// A revision is never split, so its events can need any amount of memory. One delivery, which
// serves many watchers, may use a sixteenth of the limit. Beyond that, it leaves out the watchers
// with a large share of the revision. The stage measures each of them, and serves it alone once its
// response fits. If the response cannot fit, it cancels the watch as compacted at the next
// revision, so that the client reads the keys again. Without a limit, none of this happens.

#include <cstdint>
#include <functional>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::mvcc {

struct WatchMemory {
  // A watcher whose events in a revision are no larger than this is never left out.
  static constexpr int64_t kSmallShareBytes = 64 << 10;
  // A watch is cancelled once the free memory has been too small for its response for this long.
  static constexpr Duration kMaxWait = std::chrono::seconds(10);
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(100);

  int64_t delivery_bytes() const { return limit_bytes == 0 ? INT64_MAX : limit_bytes / 16; }

  // 0 means unlimited. Otherwise both functions must be set. They run on the stage's thread.
  int64_t limit_bytes = 0;
  std::function<int64_t()> free_bytes;
  // Reports a watch that is cancelled because `revision` needs at least `bytes`.
  std::function<void(Revision revision, int64_t bytes)> on_cancel;
};

// Returns the size of the copy that encoding a response makes of a row. api/ shares large rows.
inline int64_t CopiedBytes(size_t row_bytes) {
  return row_bytes < (16 << 10) ? static_cast<int64_t>(row_bytes) : 0;
}

}  // namespace kvorum::mvcc
