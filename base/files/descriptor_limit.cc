#include "base/files/descriptor_limit.h"

#include <sys/resource.h>

namespace kvorum {

void RaiseDescriptorLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);  // On failure, the old limit remains.
}

}  // namespace kvorum
