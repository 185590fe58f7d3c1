#pragma once
// Writes log text to file descriptors. The sinks use these functions, and so does code that must
// bypass the logger because the process is about to die.

#include <sys/types.h>

#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::log {

// Opens a file for appending, and creates it and its directory if needed. Errors have Go's text,
// such as "open /x: permission denied".
StatusOr<int> OpenLogFile(const std::string& path, mode_t permissions);

// Predicts the error of OpenLogFile from file types and permissions, without creating anything.
Status CheckLogFile(const std::string& path);

// Writes all of `text`, even if `fd` is non-blocking. A pipe accepts up to 4 KiB atomically, so a
// line of that size is never cut short, even if the process is killed.
Status WriteAll(int fd, std::string_view text);

// Writes as much of `text` as standard error accepts before `deadline`. Bypasses the logger's locks
// and buffers.
void WriteToStderrBefore(TimePoint deadline, std::string_view text);

// Writes as much of `text` as `fd` accepts within a second. Async-signal-safe.
void WriteCrashLineTo(int fd, std::string_view text);

}  // namespace kvorum::log
