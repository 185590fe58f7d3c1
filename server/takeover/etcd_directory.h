#pragma once
// In-place migration ("takeover") of a data directory that etcd has used so far.
//
// kvorum continues the WAL in place and in the same format, which preserves the member's vote and
// acknowledged entries. It builds the RocksDB backend from `snap/db`, which reflects the entries up
// to its consistent index, and applies later entries as after any restart. Members, users, leases,
// alarms and the revision are therefore preserved. Directories of etcd 3.4 to 3.7 are supported,
// after a clean stop or a crash, unless takeover_plan.h finds an obstacle.
//
// The original state is kept as a data directory on which etcd can start, until the user removes
// it:
//
//   member/etcd-original/member/snap/db, .../wal/*.wal   hard links; the last segment is a copy
//
// This backup is prepared as `etcd-original.tmp` before the backend becomes current, and the bbolt
// file is moved into it afterwards. A crash therefore leaves either etcd's directory, in which case
// the next start begins again, or the backend, in which case FinishTakeover completes the
// migration. For --keep-snap-db, the backup gets a copy beforehand, and the file is adopted. A hard
// link would let an etcd that runs on one of the two directories modify the other.
// Follows etcd server/etcdserver/bootstrap.go.

#include <memory>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/release.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/boltfile/import.h"
#include "raft/types.h"
#include "server/datadir/data_paths.h"
#include "server/membership/member_table.h"
#include "wal/inspect.h"

namespace kvorum::server {

// Advice for errors about a mismatched WAL and bbolt file, which an interrupted restore also
// causes.
inline constexpr char kRestoreCutShort[] =
    "If a snapshot restore into this directory was interrupted, restore the snapshot again into a "
    "new directory";

// etcd's message for a backend that has applied entries which the WAL lacks.
inline constexpr char kAheadOfWal[] = "adjusted commit index is ahead of the last WAL entry";

// The remedy for entries that only etcd can apply. Every start of etcd appends entries, after which
// it then saves its consistent index and a `.snap` file.
inline constexpr char kLetEtcdSnapshot[] =
    "Start etcd again with --snapshot-count=1, wait until the member is healthy, and stop it with "
    "SIGTERM";

// Returns FailedPrecondition if an unsupported etcd release left the directory, or if etcd 3.5 or
// older has yet to install a snapshot that it received. Does not write.
Status CheckConvertible(Env& env, const DataPaths& paths,
                        const mvcc::boltfile::DatabaseSummary& head);

// Checks that the bbolt file lists `self` as a current or a removed member.
Status CheckKnowsMember(Env& env, const std::string& database, MemberId self);

// Returns the oldest minor release that may have run in the cluster of a bbolt file, or
// FailedPrecondition if it is not supported.
StatusOr<Release> CheckRelease(const mvcc::boltfile::DatabaseSummary& head,
                               const std::string& database);

// Finds the last entry that the bbolt file `database` has applied in the WAL, and sets its term.
// Returns FailedPrecondition if the file and the WAL are from different times or members.
Status PlaceInLog(const std::string& database, const wal::Inspection& log, raft::EntryId* applied);

// Builds the backend from the bbolt file, makes it current and returns it, flushed. `start` is the
// WAL's last snapshot record, and `place` is from PlaceInLog. `members`, if set, replaces the
// file's member list. Takes about 2 us per record. After an error, etcd can use the directory.
StatusOr<std::unique_ptr<mvcc::Backend>> TakeOverEtcdDirectory(
    Env& env, const DataPaths& paths, const mvcc::StoreIdentity& identity, Index start,
    raft::EntryId place, const std::optional<MemberTable>& members, bool adopt);

// Returns true if a crash has interrupted a migration.
bool IsTakeoverUnfinished(Env& env, const DataPaths& paths);
// Completes a migration whose backend is already current. Does nothing if none is in progress.
Status FinishTakeover(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
