#pragma once
// The flock(2) lock that bbolt holds on an open database file: exclusive for a writer, and shared
// for readers.
//
// A waiter opens the file before it gets the lock, and the file may be replaced in between (see
// member_database.h). Take() then reopens the path and waits for the new file's lock.

#include <memory>
#include <string>

#include "base/clock.h"
#include "base/files/env_posix.h"
#include "base/status.h"

namespace kvorum::utl {

// Holds the lock until it is destroyed.
class FileLock {
 public:
  enum class Kind {
    kShared,
    kExclusive,
    // A shared fcntl(2) lock, which unlike flock(2) conflicts with the locks of a running server
    // (File::TryLock and RocksDB).
    kSharedFcntl,
  };

  // Waits up to `timeout` for the lock, or indefinitely if it is 0. Returns NotFound or Internal if
  // the file cannot be opened, and DeadlineExceeded "timeout" if another process still holds the
  // lock. `env` resolves the path.
  static StatusOr<std::unique_ptr<FileLock>> Take(const std::string& path, Kind kind,
                                                  Duration timeout, Env& env = PosixEnv());
  ~FileLock();

  // Returns true if the locked file has no hard links left, because it was removed or replaced.
  bool unlinked() const;

  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;

 private:
  explicit FileLock(int fd) : fd_(fd) {}
  Status Wait(const std::string& path, Kind kind, TimePoint deadline);
  // Returns true if `at` still refers to the locked file.
  bool IsAt(const FileLocation& at) const;

  const int fd_;
};

}  // namespace kvorum::utl
