#pragma once
// Copies a member's WAL and `.snap` files into a directory from which etcd can resume.

#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

enum class LogCopyMode {
  kLinkIfPossible,
  // Shares no inode with the source, so that a later chown of the copy does not affect the source.
  kIndependent,
};

// Creates `member_dir`/wal and `member_dir`/snap and copies the files into them. The copy is
// durable on return, except for the directory entry of `member_dir` itself. Files that will not be
// written again are hard-linked if `mode` allows it.
// REQUIRES: the WAL is not written during the call.
Status CopyLog(Env& env, const DataPaths& from, const std::string& member_dir,
               LogCopyMode mode = LogCopyMode::kLinkIfPossible);

}  // namespace kvorum::server
