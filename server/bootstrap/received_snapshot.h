#pragma once
// Builds the member's RocksDB backend from a snapshot that the leader has sent, `<index>.snap.db`.
//
// The WAL records the snapshot before its backend exists. Whenever the WAL begins after the
// backend's applied index, at run time or after a crash, the backend is therefore built from this
// file. The old backend stays current until the new one is complete, unless its disk space is
// needed (server/etcdserver/store_exchange.h). The file is removed once the new backend is durable.
// Follows etcd server/etcdserver/server.go applySnapshot.

#include <memory>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/store_dir.h"
#include "server/bootstrap/data_paths.h"

namespace kvorum::server {

// Builds the backend, makes it current and returns it, flushed. Returns NotFound if there is no
// file for `index`, FailedPrecondition if the file has a different applied index, or an error of
// mvcc::boltfile::ImportDatabase. After any error the file is kept, and the call can be retried,
// but STORE may already name the new backend. Blocks for about 2 us per record.
StatusOr<std::unique_ptr<mvcc::Backend>> InstallReceivedDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index index);

}  // namespace kvorum::server
