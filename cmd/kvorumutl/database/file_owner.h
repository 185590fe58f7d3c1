#pragma once
// Makes the files that root creates in a data directory belong to the directory's service user.
//
// The files have that owner from their creation, so even a killed command leaves none that the
// server cannot open.

#include <sys/types.h>

#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::utl {

// Changes the effective user and group of the whole process until it is destroyed. The calling
// thread, and the threads that it starts, keep root's access, because the owner may be unable to
// reach the directory by the same path (a container's volume, for example).
class ScopedFileOwner {
 public:
  // Assumes the owner and group of `path`. Returns null, and changes nothing, unless the process
  // runs as root and another user owns `path`.
  static StatusOr<std::unique_ptr<ScopedFileOwner>> Of(Env& env, const std::string& path);

  ~ScopedFileOwner();
  ScopedFileOwner(const ScopedFileOwner&) = delete;
  ScopedFileOwner& operator=(const ScopedFileOwner&) = delete;

 private:
  explicit ScopedFileOwner(gid_t original_group) : original_group_(original_group) {}

  const gid_t original_group_;
};

}  // namespace kvorum::utl
