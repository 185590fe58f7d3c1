#include "cmd/kvorum/memory_lock.h"

#include <linux/capability.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/strings.h"

namespace kvorum {
namespace {

// Returns true if the process has CAP_IPC_LOCK, which exempts it from RLIMIT_MEMLOCK.
bool MayLockAnyAmount() {
  __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {};
  return syscall(SYS_capget, &header, data) == 0 &&
         (data[CAP_TO_INDEX(CAP_IPC_LOCK)].effective & CAP_TO_MASK(CAP_IPC_LOCK)) != 0;
}

bool HasMemoryLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_MEMLOCK, &limit) != 0 || limit.rlim_max != RLIM_INFINITY) return true;
  limit.rlim_cur = limit.rlim_max;
  return setrlimit(RLIMIT_MEMLOCK, &limit) != 0;
}

}  // namespace

Status LockMemory() {
  if (!MayLockAnyAmount() && HasMemoryLimit()) {
    return absl::FailedPreconditionError(
        "--memory-mlock requires an unlimited locked-memory limit (systemd: LimitMEMLOCK=infinity, "
        "shell: ulimit -l unlimited)");
  }
  if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat("mlock error: ", std::strerror(errno)));
}

}  // namespace kvorum
