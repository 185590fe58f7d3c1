#pragma once
// Retrying file operations that failed because the disk is full.
//
// Preallocation does not prevent ENOSPC everywhere: btrfs and ZFS need new blocks for every
// overwrite, and some file systems cannot preallocate at all. A failed write, truncation or rename
// can safely be repeated. A failed sync cannot (base/files/env.h).

#include <functional>

#include "base/status.h"

namespace kvorum::wal {

// Receives the ResourceExhausted error. Blocks until another attempt is worthwhile and returns
// true, or returns false to let the operation fail.
using WaitForSpace = std::function<bool(const Status& error)>;

// Runs `operation`, which must be idempotent. If `wait` is empty, there is only one attempt.
template <typename Operation>
Status RetryWhileFull(const WaitForSpace& wait, Operation operation) {
  for (;;) {
    Status status = operation();
    if (!absl::IsResourceExhausted(status) || !wait || !wait(status)) return status;
  }
}

}  // namespace kvorum::wal
