#pragma once
// Recovers from a RocksDB backend that lacks files, as a live copy of a data directory can.
//
// The backend returns to its newest complete version (mvcc/backend/directory/store_version.h), or
// to an empty state, and the start then treats it like any backend that is older than the WAL. The
// decision only reads; start_plan.h completes it by checking that the WAL continues that state.

#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/directory/store_version.h"
#include "raft/types.h"
#include "server/datadir/data_paths.h"
#include "wal/inspect.h"
#include "wal/wal.h"

namespace kvorum::server {

struct BackendRollback {
  mvcc::IncompleteStore store;  // Without a complete version, the backend becomes empty.
  raft::EntryId applied;        // The last entry that the backend has applied after the rollback.
  bool imported = false;        // True if the backend may have been built from a bbolt file.
};

// Verifies every block of the version to return to. Returns nullopt if the backend in `dir` has
// another defect than a missing or truncated file. An error is a clause that says why the backend
// must not be rolled back.
StatusOr<std::optional<BackendRollback>> PlanBackendRollback(Env& env, const DataPaths& paths,
                                                             const std::string& dir,
                                                             const wal::Inspection& log);

// Keeps the backend's files, logs a warning, and rolls the backend back.
Status RollBackBackend(Env& env, const DataPaths& paths, const wal::Metadata& owner,
                       const BackendRollback& rollback);

}  // namespace kvorum::server
