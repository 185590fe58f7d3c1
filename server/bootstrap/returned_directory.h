#pragma once
// Handles a directory that has both a RocksDB backend and a `snap/db` that kvorum did not write
// (etcd_files.h). Either etcd has run on the directory since kvorum did, or an operator has
// modified the file with etcd's tools or replaced it. The bbolt file therefore takes precedence,
// and the old backend is kept until the user removes it:
//
//   member/replaced-store/     the backend's directory, unchanged
//
// The file must be intact, belong to this member and come from a supported release, and the WAL
// must continue from its applied index. Otherwise the start is refused and nothing is changed.
//
// The old backend is moved before the new one is built. From then on, even after a crash, the
// directory is treated like one that etcd has left (etcd_directory.h).

#include <span>

#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "raft/types.h"
#include "server/bootstrap/data_paths.h"
#include "wal/wal.h"

namespace kvorum::server {

// Returns true if `snap/db` must replace the current backend, whose last applied entry is `store`.
// Returns false if the file is missing, was written by kvorum, was created by etcd but never
// written to, or is the backend's own source, left over from an interrupted start.
//
// `self`, `start` and `entries` are the WAL's member ID, its last snapshot record and the entries
// after that. Reads the whole file if another program wrote it. Returns FailedPrecondition or
// DataLoss if the file is unusable; the message gives the applied indexes of the file and the
// backend.
StatusOr<bool> DatabaseReplacesStore(Env& env, const DataPaths& paths, MemberId self,
                                     raft::EntryId store, const wal::WalSnapshot& start,
                                     std::span<const LogEntry> entries);

// Moves the current backend to `replaced-store`, leaving none current. It must not be open.
Status MoveStoreAside(Env& env, const DataPaths& paths);
// Returns true if a crash has interrupted MoveStoreAside, so that the file member/STORE names a
// missing directory (mvcc/backend/store_dir.h).
StatusOr<bool> IsMoveAsideUnfinished(Env& env, const DataPaths& paths);
// Completes a MoveStoreAside that a crash has interrupted. Does nothing otherwise.
Status FinishMovingAside(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
