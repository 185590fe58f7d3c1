#include "base/log/log_descriptor.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <filesystem>

#include "base/go/go_errno.h"
#include "base/strings.h"

namespace kvorum::log {
namespace {

// Writes as much of `text` as `fd` accepts before `deadline`. Async-signal-safe.
void WriteBefore(int fd, TimePoint deadline, std::string_view text) {
  while (!text.empty()) {
    const Duration left = std::max(deadline - std::chrono::steady_clock::now(), Duration::zero());
    const auto left_ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
    pollfd ready = {fd, POLLOUT, 0};
    const int is_ready = poll(&ready, 1, static_cast<int>(left_ms));
    if (is_ready < 0 && errno == EINTR) continue;
    if (is_ready <= 0) return;
    // A writable pipe accepts this much without blocking.
    const ssize_t n = write(fd, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
    if (n <= 0) return;
    text.remove_prefix(static_cast<size_t>(n));
  }
}

}  // namespace

StatusOr<int> OpenLogFile(const std::string& path, mode_t permissions) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  std::error_code ignored;  // open() reports the error.
  if (!folder.empty()) std::filesystem::create_directories(folder, ignored);
  const int fd = open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, permissions);
  if (fd >= 0) return fd;
  return absl::InternalError(StrCat("open ", path, ": ", GoErrno(errno)));
}

Status WriteAll(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = write(fd, text.data(), text.size());
    if (n >= 0) {
      text.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      // Another process that shares the terminal or pipe may have made it non-blocking.
      pollfd ready = {fd, POLLOUT, 0};
      poll(&ready, 1, /*timeout=*/-1);
    } else if (errno != EINTR) {
      return absl::InternalError(StrCat("write: ", GoErrno(errno)));
    }
  }
  return absl::OkStatus();
}

void WriteToStderrBefore(TimePoint deadline, std::string_view text) {
  WriteBefore(STDERR_FILENO, deadline, text);
}

void WriteCrashLineTo(int fd, std::string_view text) {
  WriteBefore(fd, std::chrono::steady_clock::now() + std::chrono::seconds(1), text);
}

}  // namespace kvorum::log
