#include "base/log/log_descriptor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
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

// Returns 0 if `path` can be written or created, and otherwise an errno value.
int WriteAccessError(std::filesystem::path path) {
  if (path.empty()) return ENOENT;
  struct stat file;
  if (stat(path.c_str(), &file) == 0) {
    if (S_ISDIR(file.st_mode)) return EISDIR;
    return access(path.c_str(), W_OK) == 0 ? 0 : errno;
  }
  // The closest existing ancestor must allow new entries.
  int error = errno;
  while (error == ENOENT && path.has_relative_path()) {
    path = path.parent_path();
    error = access(path.empty() ? "." : path.c_str(), W_OK | X_OK) == 0 ? 0 : errno;
  }
  return error;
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

Status CheckLogFile(const std::string& path) {
  const int error = WriteAccessError(path);
  if (error == 0) return absl::OkStatus();
  return absl::InternalError(StrCat("open ", path, ": ", GoErrno(error)));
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
