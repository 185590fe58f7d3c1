#pragma once
// Implements --memory-mlock, which prevents swapping so that the server never waits for a
// swapped-out page. Memory usage then stays at its peak, because locked pages are not returned to
// the kernel.

#include "base/status.h"

namespace kvorum {

// Locks all current and future pages, each when it is first accessed. Returns FailedPrecondition if
// RLIMIT_MEMLOCK limits the process, because allocations would fail at that limit.
Status LockMemory();

}  // namespace kvorum
