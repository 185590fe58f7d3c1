#pragma once
// The first start on a directory created by `snapshot restore` of etcd's tools or of kvorumutl.
// Such a directory has etcd's layout, with a bbolt file from which the RocksDB backend is built.
//
// The WAL contains only the AddNode entries of the members. The membership is read from there,
// because releases up to 3.4 do not write it to the bbolt file. The applied index and term also
// come from the WAL.
//
// The bbolt file is removed, or adopted for --keep-snap-db, once the backend is current and
// durable. A crash therefore leaves either the file, in which case the next start begins again, or
// the backend, in which case the next start disposes of the file.
// Follows etcd etcdutl/snapshot/v3_snapshot.go, etcdctl 3.4 clientv3/snapshot.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "proto/raft.pb.h"
#include "server/datadir/data_paths.h"
#include "wal/wal.h"

namespace kvorum::server {

// Returns the changes in `entries`, or nullopt unless founders have written all of them.
std::optional<std::vector<raftpb::ConfChange>> ParseFounders(std::span<const LogEntry> entries);

// Returns the AddNode changes that a restore wrote to the WAL. The result is empty if the WAL is
// not fresh from a restore, because a member has run on it. `start` is the WAL's last snapshot
// record, and `continues` is true if entries follow it.
StatusOr<std::vector<raftpb::ConfChange>> ReadRestoredMembers(Env& env, const DataPaths& paths,
                                                              const wal::WalSnapshot& start,
                                                              bool continues);

// Returns true if the bbolt file and `backend` have the same keys, leases, users and roles.
StatusOr<bool> HasSameUserData(Env& env, const std::string& database, mvcc::Backend& backend);

// Builds the backend, makes it current and returns it, flushed. `additions` is the non-empty result
// of ReadRestoredMembers. Takes about 2 us per record. With `prebuilt`, it only completes the
// backend of prebuilt_backend.h, and does not read the file.
//
// Returns FailedPrecondition if the file is not an etcd database, or an error of
// mvcc::boltfile::ImportDatabase. After these errors nothing has changed.
StatusOr<std::unique_ptr<mvcc::Backend>> ImportRestoredDatabase(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity,
    const wal::WalSnapshot& start, const std::vector<raftpb::ConfChange>& additions,
    bool prebuilt = false, bool adopt = false);

// Writes the same records as `snapshot restore --bump-revision --mark-compacted`.
void BumpRevision(Revision revision, mvcc::Batch& batch, mvcc::Counters* counters);

}  // namespace kvorum::server
