// An LD_PRELOAD library that simulates a stalled disk: fdatasync of a WAL segment blocks while the
// file $STALLED_DISK_FILE is locked.

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>

namespace {

bool IsOfTheRaftLog(int fd) {
  char path[4096];
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  const ssize_t length = readlink(link.c_str(), path, sizeof(path) - 1);
  if (length <= 0) return false;
  path[length] = '\0';
  return std::strstr(path, "/member/wal/") != nullptr;
}

void WaitForTheDisk(const char* file) {
  const int fd = open(file, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  while (flock(fd, LOCK_SH) != 0 && errno == EINTR) {
  }
  close(fd);
}

}  // namespace

extern "C" int fdatasync(int fd) {
  static const auto real = reinterpret_cast<int (*)(int)>(dlsym(RTLD_NEXT, "fdatasync"));
  const char* const file = std::getenv("STALLED_DISK_FILE");
  if (file != nullptr && IsOfTheRaftLog(fd)) WaitForTheDisk(file);
  return real(fd);
}
