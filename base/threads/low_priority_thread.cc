#include "base/threads/low_priority_thread.h"

#include <sys/resource.h>
#include <unistd.h>

namespace kvorum {

void LowerThreadPriority() {
  constexpr int kNicer = 10;  // Relative, since the process may already be niced.
  const auto self = static_cast<id_t>(gettid());  // On Linux, each thread has its own nice value.
  setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + kNicer);
}

}  // namespace kvorum
