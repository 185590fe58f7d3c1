#pragma once
// Keeps lines whole when several threads write to standard output or standard error.

#include <string_view>

#include "base/status.h"

namespace kvorum::log {

// Like WriteAll. If `fd` leads to the same pipe, socket, terminal or file as a standard stream, no
// other call of this function writes there in the meantime. Thread-safe.
Status WriteWholeLines(int fd, std::string_view lines);

}  // namespace kvorum::log
