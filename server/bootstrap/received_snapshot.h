#pragma once
// Builds the member's RocksDB backend from a snapshot that the leader has sent. That is either the
// bbolt file `snap/<index>.snap.db` or the directory `checkpoint-<index>/`.
//
// The WAL records the snapshot before its backend exists. Whenever the WAL begins after the
// backend's applied index, at run time or after a crash, the backend is therefore built from the
// snapshot. The old backend stays current until the new one is complete, unless its disk space is
// needed (server/etcdserver/store_exchange.h). The snapshot is removed once the new backend is
// durable.
// Follows etcd server/etcdserver/server.go applySnapshot.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

struct ReceivedSnapshot {
  std::string path;
  bool is_checkpoint = false;
};
// Returns the snapshot at `index`, or nullopt if there is none. If both formats exist, it returns
// the bbolt file, which cannot be the remainder of an interrupted removal.
StatusOr<std::optional<ReceivedSnapshot>> FindReceivedSnapshot(Env& env, const DataPaths& paths,
                                                               Index index);

// Reads every file that InstallReceivedDatabase needs without modifying it, and returns the
// snapshot's applied index. An error names the file.
StatusOr<Index> VerifyReceivedSnapshot(Env& env, const DataPaths& paths,
                                       const ReceivedSnapshot& snapshot,
                                       const mvcc::StoreIdentity& identity);

// Adds the error of the backend, if any, to that of the snapshot that was to replace it. The
// snapshot may be only the remains of an installed one, so its error alone would mislead. The
// result is DataLoss only if neither error can be temporary.
Status WithBackendError(const Status& snapshot, const Status& backend);

// Deletes the snapshots for whose index `unneeded` returns true. A failed deletion is only logged.
Status RemoveReceivedSnapshots(Env& env, const DataPaths& paths,
                               const std::function<bool(Index)>& unneeded);

// Builds the backend, makes it current and returns it, flushed. Returns NotFound if there is no
// file for `index`, FailedPrecondition if the file has a different applied index, or an error of
// mvcc::boltfile::ImportDatabase. After any error the file is kept, and the call can be retried,
// but STORE may already name the new backend. Blocks for about 2 us per record of a bbolt
// file, and only briefly for a checkpoint.
StatusOr<std::unique_ptr<mvcc::Backend>> InstallReceivedDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index index);

}  // namespace kvorum::server
