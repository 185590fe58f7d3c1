#pragma once
// The values of --audit-log that name a standard stream instead of a file.

#include <unistd.h>

#include <optional>
#include <string_view>

namespace kvorum::audit {

// Returns the descriptor of the stream, or nullopt if `path` names a file.
inline std::optional<int> AuditStreamOf(std::string_view path) {
  for (const std::string_view name :
       {"/dev/stdout", "stdout", "-", "/dev/fd/1", "/proc/self/fd/1"}) {
    if (path == name) return STDOUT_FILENO;
  }
  for (const std::string_view name : {"/dev/stderr", "stderr", "/dev/fd/2", "/proc/self/fd/2"}) {
    if (path == name) return STDERR_FILENO;
  }
  return std::nullopt;
}

}  // namespace kvorum::audit
