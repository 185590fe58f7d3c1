#pragma once
// Lowers the CPU priority of background threads.

namespace kvorum {

// Permanently raises the calling thread's nice value by 10, so that it gets about a tenth of a
// contended CPU. To avoid priority inversion, the thread should not hold contended locks.
void LowerThreadPriority();

}  // namespace kvorum
