#pragma once
// Runs a program from a threaded process, and collects its standard output.
//
// The program runs in its own session, with the default signal mask and dispositions. It inherits
// the environment but no file descriptor, so it cannot keep a member's ports or locks. Its standard
// input and standard error are /dev/null.

#include <cstddef>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/cancellation.h"

namespace kvorum::backup {

struct ChildLimits {
  Duration timeout;
  size_t max_output_bytes = 0;
};

// Runs `arguments`, whose first element is searched in PATH. Returns the output if the exit code is
// 0, and otherwise FailedPrecondition or Cancelled. At a limit or on cancellation it kills the
// program's process group. Errors contain neither arguments nor output.
StatusOr<std::string> RunChildProcess(std::vector<std::string> arguments, const ChildLimits& limits,
                                      Cancellation& cancellation);

}  // namespace kvorum::backup
