#pragma once
// Exports the store as etcd's bbolt file, so that etcd and its tools can use the data directory of
// a stopped member. The other files are always in etcd's format: the WAL, and the `.snap` files for
// its snapshot records (server/stages/wal_stage.h), which etcd 3.6 requires.
//
//   member/snap/db         the bbolt file
//   member/SNAP-DB         its transaction ID as a line of text, and the previous ones
//
// Any write to the bbolt file changes its transaction ID, so a start can tell whether the file is
// still as kvorum wrote it. If so, the RocksDB backend has all of its contents and the file can be
// removed. Otherwise another program has changed it (start_plan.h).
//
// A crash leaves the complete new file, the previous file, or none. When etcd starts on the file,
// it applies the later WAL entries. It refuses to start if the WAL has been truncated past the
// file's index.
// Follows etcd server/storage/backend/backend.go.

#include <cstdint>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/boltfile/meta.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

// Records `txid` and renames `part` to `snap/db`. This is the last step of a rewrite.
// REQUIRES: `part` is complete, synced and in paths.snap, and `txid` is its unique transaction ID.
Status PublishEtcdDatabase(Env& env, const DataPaths& paths, const std::string& part,
                           uint64_t txid);
// Durably writes `meta` over the older meta page of `file`, which is `snap/db`, and returns the new
// transaction ID that it has given it. Returns Aborted if the file's last ID is not that of `meta`.
// REQUIRES: the pages of `meta` are synced.
StatusOr<uint64_t> CommitEtcdDatabase(Env& env, const DataPaths& paths, File& file,
                                      mvcc::boltfile::Meta meta);
// Makes `snap/db` count as kvorum's own. It gets a new transaction ID, because the files of all
// restores have the same one. REQUIRES: the backend or a received snapshot has all of its contents.
Status AdoptEtcdDatabase(Env& env, const DataPaths& paths);

// Returns the size of `snap/db` up to its last page. The rest of the file may be a hole.
StatusOr<uint64_t> EtcdDatabaseBytes(Env& env, const DataPaths& paths);
// Returns true if `snap/db` exists and is unchanged since kvorum wrote it. Reads its meta pages.
StatusOr<bool> HasOwnEtcdDatabase(Env& env, const DataPaths& paths);
// Returns the index and the versions of that file, or nullopt if there is none or it is damaged.
StatusOr<std::optional<mvcc::boltfile::DatabaseSummary>> ReadOwnEtcdDatabase(
    Env& env, const DataPaths& paths);

// Durably removes `snap/db`, regardless of who wrote it. Returns OK if it does not exist.
Status RemoveEtcdDatabase(Env& env, const DataPaths& paths);
// Removes the SNAP-DB marker, so that `snap/db` no longer counts as written by kvorum.
Status DisownEtcdDatabase(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
