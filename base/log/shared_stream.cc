#include "base/log/shared_stream.h"

#include <sys/stat.h>
#include <unistd.h>

#include <mutex>

#include "base/log/log_descriptor.h"

namespace kvorum::log {
namespace {

bool HaveSameTarget(int fd, int other_fd) {
  if (fd == other_fd) return true;
  struct stat file = {};
  struct stat other = {};
  return fstat(fd, &file) == 0 && fstat(other_fd, &other) == 0 && file.st_dev == other.st_dev &&
         file.st_ino == other.st_ino;
}

}  // namespace

Status WriteWholeLines(int fd, std::string_view lines) {
  // These are never destroyed, because a blocked thread may hold one while the process exits.
  static auto* const stdout_mutex = new std::mutex;
  static auto* const stderr_mutex = new std::mutex;
  std::unique_lock<std::mutex> lock;
  if (HaveSameTarget(fd, STDOUT_FILENO)) {
    lock = std::unique_lock(*stdout_mutex);
  } else if (HaveSameTarget(fd, STDERR_FILENO)) {
    lock = std::unique_lock(*stderr_mutex);
  }
  return WriteAll(fd, lines);
}

}  // namespace kvorum::log
