#pragma once
// The lock that etcd's database library holds on its file while it has it open: flock(2), for one
// who writes or many who read.
//
// The waiter has opened the file before. When the lock comes, the file may have been replaced by
// another (see member_database.h): then it is the other's lock that counts, and is waited for.

#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::utl {

// Held until it is destroyed.
class FileLock {
 public:
  enum class Kind {
    kShared,
    kExclusive,
    // A shared fcntl(2) lock. It conflicts with File::TryLock() and RocksDB's lock; flock does not.
    kSharedFcntl,
  };

  // Waits up to `timeout`, for ever with 0. NotFound, Internal: the file cannot be opened.
  // DeadlineExceeded "timeout": somebody else has it.
  static StatusOr<std::unique_ptr<FileLock>> Take(const std::string& path, Kind kind,
                                                  Duration timeout);
  ~FileLock();

  // Whether the file has been removed or replaced under all of its names.
  bool nameless() const;

  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;

 private:
  explicit FileLock(int fd) : fd_(fd) {}
  Status Wait(const std::string& path, Kind kind, TimePoint deadline);
  // Whether the file is the one at `path`.
  bool IsOf(const std::string& path) const;

  const int fd_;
};

}  // namespace kvorum::utl
