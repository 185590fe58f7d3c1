#include "tests/e2e/frozen_disk.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "tests/e2e/process.h"

namespace kvorum::e2e {

FrozenDisk::FrozenDisk(const std::string& mount_point) {
  struct stat own{};
  struct stat parent{};
  const int directory = open(mount_point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0 || fstat(directory, &own) != 0 || fstatat(directory, "..", &parent, 0) != 0 ||
      own.st_dev == parent.st_dev) {
    Die(mount_point + " is not a mount point");
  }
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) Die("pipe2 failed");
  helper_ = fork();
  if (helper_ < 0) Die("fork failed");
  if (helper_ == 0) {
    setsid();  // A signal to the test's process group must not end the helper.
    dup2(ends[0], STDIN_FILENO);
    dup2(directory, STDOUT_FILENO);
    for (int fd = STDERR_FILENO; fd < FD_SETSIZE; ++fd) close(fd);
    char byte = 0;
    while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR) {
    }
    _exit(ioctl(STDOUT_FILENO, FITHAW, 0) == 0 ? 0 : 1);
  }
  close(ends[0]);
  pipe_ = ends[1];
  if (ioctl(directory, FIFREEZE, 0) != 0) Die("cannot freeze " + mount_point);
  close(directory);
}

FrozenDisk::~FrozenDisk() {
  close(pipe_);
  waitpid(helper_, nullptr, 0);
}

}  // namespace kvorum::e2e
