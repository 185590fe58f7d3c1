#pragma once
// Executes the part of a StartPlan that concerns the RocksDB backend.
//
// Files that no start needs are removed first, in case the disk is full. If there is still too
// little disk space to open or build the backend, the start changes nothing else and reports the
// free and the required space. After an error or a crash, the next start makes a new plan.
// Follows etcd server/etcdserver/bootstrap.go bootstrapBackend, recoverSnapshot.

#include <memory>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "raft/types.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

// The name under which member/ keeps a backend that snap/db has replaced.
inline constexpr std::string_view kReplacedStore = "replaced-store";

// Leaves `plan.missing` to the caller. REQUIRES: `plan` is from `facts`, and is no refusal.
StatusOr<std::unique_ptr<mvcc::Backend>> OpenPlannedBackend(Env& env, const DirectoryFacts& facts,
                                                            const StartPlan& plan,
                                                            const mvcc::StoreIdentity& identity);

// Opens the backend that member/STORE names.
StatusOr<std::unique_ptr<mvcc::Backend>> OpenCurrentBackend(Env& env, const DataPaths& paths,
                                                            const mvcc::StoreIdentity& identity);

// Returns the last entry that the backend has applied, with term and index 0 if there is none.
// Returns DataLoss if the stored values are malformed.
StatusOr<raft::EntryId> AppliedTo(mvcc::Backend& backend);

}  // namespace kvorum::server
