#include "cmd/kvorum/restart.h"

#include <sys/auxv.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/log/log_setup.h"
#include "base/strings.h"

namespace kvorum {

// The path by which the program was started keeps the process's name, unless it is gone. The stop
// signals stay blocked, so the new program receives one that arrives meanwhile.
Status Restart(char** argv) {
  log::Flush();
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  if (const auto* const path = reinterpret_cast<const char*>(getauxval(AT_EXECFN)))
    execv(path, argv);
  execv("/proc/self/exe", argv);
  return absl::InternalError(StrCat("cannot restart the program: ", std::strerror(errno)));
}

}  // namespace kvorum
