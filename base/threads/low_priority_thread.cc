#include "base/threads/low_priority_thread.h"

#include <sys/resource.h>

#include "base/threads/thread_id.h"

namespace kvorum {

void LowerThreadPriority() {
  constexpr int kNicer = 10;  // Relative, since the process may already be niced.
  // On Linux, each thread has its own nice value.
  const auto self = static_cast<id_t>(KernelThreadId());
  setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + kNicer);
}

}  // namespace kvorum
