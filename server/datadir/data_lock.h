#pragma once
// The lock that allows only one server at a time to use a data directory.
//
// A systemd unit or a pod often starts while its predecessor is still shutting down. As in etcd,
// the new server waits and then resumes from the state that the old one left. It must not read the
// directory before it has the lock, because the old server may still be writing.

#include <memory>

#include "base/files/env.h"
#include "base/status.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

// Creates the member directory if necessary and locks it. The lock is held until the returned file
// is closed. Blocks while another process holds the lock or has the RocksDB backend open, as
// kvorumutl does. While blocked, it logs a warning immediately and then once a minute.
StatusOr<std::unique_ptr<File>> LockData(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
