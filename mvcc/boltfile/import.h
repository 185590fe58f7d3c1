#pragma once
// ImportDatabase builds a new store that contains exactly the rows of an etcd bbolt file.
//
// It is used for a snapshot from the leader, for a restore, and for the `snap/db` of a data
// directory migrated from etcd. The new store becomes current only through PublishStoreDir:
//
//   auto imported = ImportDatabase({.database = ".../0000000000000010.snap.db", ...});
//   ... a restore changes rows of `members` through imported->backend->batch(), commits, flushes
//   RETURN_IF_ERROR(PublishStoreDir(env, member_dir, n));
//   imported->backend.reset();  // reopen it: the import uses small memtables, which are slow
//   auto store = Store::Open(OpenStoreDir(...), ...);
//
// The import validates only what the store needs in order to open and to know its position in the
// Raft log. The server validates members, leases, users and the storage version. Memory use is one
// batch of kBatchBytes (or one larger row), the reader and the memtables.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::mvcc::boltfile {

// Size of the rows that are committed together.
inline constexpr int64_t kBatchBytes = 1 << 20;

struct ImportOptions {
  std::string database;  // Path of the bbolt file, which is not modified.
  // The Env, location and identity of the new store, regardless of which member wrote the file.
  StoreDirOptions store;
  uint64_t number = 0;  // The directory is store-<number>.
  // If set, overrides the Raft position recorded in the file.
  std::optional<CommitPosition> position;
  // If true, the file's applied index is not copied, so the store counts as an unfinished import.
  bool omit_index = false;
  // If set, receives the bytes of the rows copied so far. An error cancels the import.
  std::function<Status(uint64_t bytes)> on_progress;
};

struct ImportedStore {
  std::unique_ptr<Backend> backend;  // Already flushed.
  // The position from the options, or else from the file. The index and term are positive, but the
  // ConfState may be missing.
  CommitPosition position;
  std::string storage_version;  // For example "3.7.0"; empty before etcd 3.6.
  // The counters for a further Commit. A caller that changes rows adds TakeSizeDelta() to the
  // sizes.
  Counters counters;
};

// The metadata of a database. Any field may be missing in a new database.
struct DatabaseSummary {
  CommitPosition position;
  std::string storage_version;  // The schema version, such as "3.7.0"; empty before etcd 3.6.
  std::string cluster_version;
};
// Returns the file's metadata. Reads only the small `meta` and `cluster` buckets.
StatusOr<DatabaseSummary> ReadDatabaseSummary(Env& env, const std::string& path);

// Reads the whole file, checks that ImportDatabase would accept it, and returns its Raft position.
// Also verifies the checksum of file_checksum.h, if the file has one.
StatusOr<CommitPosition> CheckDatabase(Env& env, const std::string& path);
// Like CheckDatabase, but does not require the file to record a position.
Status CheckDatabaseRows(Env& env, const std::string& path);

// Runs on the caller's thread and takes about a microsecond per row. On an error, the partly built
// directory is removed.
//
// Returns NotFound if the file does not exist, and DataLoss if it is corrupt. Returns
// FailedPrecondition if it is not an etcd database or if a required position is missing, because
// the file predates etcd 3.5 or no entry was ever applied. Returns ResourceExhausted if the disk is
// full, and Internal for other I/O errors.
StatusOr<ImportedStore> ImportDatabase(const ImportOptions& options);
// Reads `file`, for which `options.database` is only the name in messages.
StatusOr<ImportedStore> ImportDatabase(const ImportOptions& options, File& file);

}  // namespace kvorum::mvcc::boltfile
