#pragma once
// Keeps servers out of a data directory while a command reads it.
//
// The locks are shared and are taken on existing files that are opened read-only, so they work on a
// read-only mount and leave nothing behind. kvorum and etcd wait for them at startup.

#include <memory>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "cmd/kvorumutl/database/file_lock.h"
#include "server/datadir/data_paths.h"

namespace kvorum::utl {

using DirectoryLock = std::vector<std::unique_ptr<FileLock>>;

// Waits up to `timeout` for each lock, or indefinitely if it is 0. Returns FailedPrecondition if a
// server, or a command that modifies the directory, is still running then.
StatusOr<DirectoryLock> LockForReading(Env& env, const server::DataPaths& paths, Duration timeout);

}  // namespace kvorum::utl
