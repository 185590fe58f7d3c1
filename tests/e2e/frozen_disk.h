#pragma once
// FrozenDisk freezes a file system, as fsfreeze(8) does, until it is destroyed. A helper process
// thaws it, so that even a crashed test leaves no process blocked on it. Requires root.

#include <sys/types.h>

#include <string>

namespace kvorum::e2e {

class FrozenDisk {
 public:
  // Aborts the test process unless `mount_point` is the root of a mount of its own.
  explicit FrozenDisk(const std::string& mount_point);
  ~FrozenDisk();
  FrozenDisk(const FrozenDisk&) = delete;
  FrozenDisk& operator=(const FrozenDisk&) = delete;

 private:
  pid_t helper_ = -1;
  int pipe_ = -1;  // The helper thaws the file system when this is closed.
};

}  // namespace kvorum::e2e
