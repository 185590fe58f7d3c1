#pragma once
// OpenMemberStore: opens or builds the RocksDB backend that matches a member's WAL. That is one of:
//   - the current backend;
//   - a backend built from the leader's snapshot, if the WAL already records that snapshot;
//   - a backend built from `snap/db`, after `snapshot restore` (restored_directory.h), after etcd
//     has used the directory (etcd_directory.h), or after etcd has used it between two runs of
//     kvorum (returned_directory.h);
//   - an empty backend, if the WAL begins at the first entry.
// The caller must refuse a backend that does not match the start of the WAL.
//
// Files that no start needs are removed first, in case the disk is full. If there is still too
// little disk space to open or build the backend, the start changes nothing else and reports the
// free and the required space. It can be retried, and fails in the same way until space is freed.
//
// Follows etcd server/etcdserver/bootstrap.go bootstrapBackend, recoverSnapshot.

#include <memory>
#include <optional>
#include <span>

#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/store_dir.h"
#include "raft/types.h"
#include "server/bootstrap/data_paths.h"
#include "server/membership/member_table.h"
#include "wal/wal.h"

namespace kvorum::server {

StatusOr<bool> HasStore(Env& env, const DataPaths& paths);

// `start` is the snapshot record at which WAL replay begins, and `entries` are the entries after
// it. Returns FailedPrecondition if there is no backend and the WAL alone cannot rebuild it, or an
// error of the backend. Blocks during the import if the backend is built from a bbolt file.
// `etcd_members` is passed to TakeOverEtcdDirectory.
StatusOr<std::unique_ptr<mvcc::Backend>> OpenMemberStore(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
    const wal::WalSnapshot& start, std::span<const LogEntry> entries,
    const std::optional<MemberTable>& etcd_members = std::nullopt);

// Returns the last entry that the backend has applied, with term and index 0 if there is none.
// Returns DataLoss if the stored values are malformed.
StatusOr<raft::EntryId> AppliedTo(mvcc::Backend& backend);

}  // namespace kvorum::server
