#pragma once
// A copy of a member's raft log and `.snap` files, on which an etcd can go on.

#include <string>

#include "base/env.h"
#include "base/status.h"
#include "server/bootstrap/data_paths.h"

namespace kvorum::server {

enum class LogCopyMode {
  kLinkIfPossible,
  // Shares no inode with the source, so that a later chown of the copy does not affect the source.
  kIndependent,
};

// Into `member_dir`/wal and `member_dir`/snap, which are made; durable on return, but for the name
// of `member_dir`. Files that nobody will write to any more are linked if `mode` allows it.
// REQUIRES: nobody writes to the log meanwhile.
Status CopyLog(Env& env, const DataPaths& from, const std::string& member_dir,
               LogCopyMode mode = LogCopyMode::kLinkIfPossible);

}  // namespace kvorum::server
