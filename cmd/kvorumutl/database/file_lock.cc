#include "cmd/kvorumutl/database/file_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <thread>

#include "base/strings.h"

namespace kvorum::utl {
namespace {

Status Failed(std::string_view operation, const std::string& path, int error) {
  const std::string text =
      StrCat(operation, " ", path, ": ", std::generic_category().message(error));
  return error == ENOENT ? absl::NotFoundError(text) : absl::InternalError(text);
}

// Returns false, with errno set, if the lock was not acquired.
bool AcquireLock(int fd, FileLock::Kind kind, bool block) {
  if (kind == FileLock::Kind::kSharedFcntl) {
    struct flock whole_file = {};
    whole_file.l_type = F_RDLCK;
    whole_file.l_whence = SEEK_SET;
    if (fcntl(fd, block ? F_OFD_SETLKW : F_OFD_SETLK, &whole_file) == 0) return true;
    // File::TryLock() also falls back to flock where these locks are not supported.
    if (errno != EINVAL) return false;
  }
  const int operation = kind == FileLock::Kind::kExclusive ? LOCK_EX : LOCK_SH;
  return flock(fd, block ? operation : operation | LOCK_NB) == 0;
}

}  // namespace

FileLock::~FileLock() { close(fd_); }

StatusOr<std::unique_ptr<FileLock>> FileLock::Take(const std::string& path, Kind kind,
                                                   Duration timeout, Env& env) {
  const bool forever = timeout == Duration(0);
  const TimePoint deadline = forever ? TimePoint::max() : SystemClock().Now() + timeout;
  const FileLocation at = LocateIn(env, path, PosixEnvironment::Target::kEntry);
  if (at.error != 0) return Failed("open", path, at.error);
  for (;;) {
    const int fd = openat(at.fd(), at.name.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return Failed("open", path, errno);
    std::unique_ptr<FileLock> lock(new FileLock(fd));
    RETURN_IF_ERROR(lock->Wait(path, kind, deadline));
    if (lock->IsAt(at)) return lock;
  }
}

Status FileLock::Wait(const std::string& path, Kind kind, TimePoint deadline) {
  const bool forever = deadline == TimePoint::max();
  while (!AcquireLock(fd_, kind, forever)) {
    if (errno == EINTR) continue;
    if (errno != EWOULDBLOCK && errno != EACCES) return Failed("flock", path, errno);
    if (SystemClock().Now() >= deadline) return absl::DeadlineExceededError("timeout");
    constexpr Duration kRetryInterval = std::chrono::milliseconds(50);
    std::this_thread::sleep_for(kRetryInterval);
  }
  return absl::OkStatus();
}

bool FileLock::IsAt(const FileLocation& at) const {
  struct stat locked = {};
  struct stat found = {};
  return fstat(fd_, &locked) == 0 && fstatat(at.fd(), at.name.c_str(), &found, 0) == 0 &&
         locked.st_dev == found.st_dev && locked.st_ino == found.st_ino;
}

bool FileLock::unlinked() const {
  struct stat locked = {};
  return fstat(fd_, &locked) == 0 && locked.st_nlink == 0;
}

}  // namespace kvorum::utl
