#pragma once
// VerifyDataDirectory: the read-only checks that precede every write of a start.
//
// It decodes all WAL segments, tells a torn tail from corruption, opens the RocksDB backend
// read-only, and checks that both belong to the same member and to the same point in time. If the
// start will build the backend from a bbolt file, it checks that file too. A refused start
// therefore leaves the directory as it was, for `kvorumutl check` and for recovery.
//
// A backend that is older than the WAL's last snapshot record is accepted if the segments hold
// every entry in between. A restore of volume snapshots or a live copy can leave such a directory.
// A backend that lacks files is accepted if the WAL continues an earlier state of it
// (incomplete_backend.h). An older copy of all of member/ is refused if there is evidence of a
// later run (stale_copy.h).
//
// It does not read the data blocks of SST files, whose checksums are verified when they are read,
// nor `.snap` files, which kvorum writes only for etcd.

#include <optional>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "server/bootstrap/data_paths.h"
#include "server/bootstrap/incomplete_backend.h"
#include "wal/inspect.h"
#include "wal/retained_entries.h"
#include "wal/wal.h"

namespace kvorum::server {

struct DirectoryState {
  wal::Metadata identity;
  wal::WalSnapshot start;  // The snapshot record at which replay begins.
  HardState hard_state;
  Index last_index;
  Term last_term;                          // The term of the entry at `last_index`.
  std::optional<raft::EntryId> applied;    // Absent if there is no usable RocksDB backend.
  std::optional<wal::TornTail> torn_tail;  // Startup repairs it.
  // Set if the backend, or the received snapshot that replaces it, is older than `start`. Startup
  // applies these entries first.
  std::optional<wal::RetainedEntries> missing;
  // Set if the backend lacks files. Startup rolls it back before anything else, and `applied` and
  // `missing` describe the result.
  std::optional<BackendRollback> rollback;
  // True if startup builds the backend from a bbolt file that etcd has left (takeover_plan.h).
  bool takes_over = false;
};

// An error names the file, the cause and the next step. REQUIRES: no server runs on the directory.
StatusOr<DirectoryState> VerifyDataDirectory(Env& env, const DataPaths& paths);

// Returns FailedPrecondition if the directory holds data although `paths.wal` has no segment.
Status VerifyNoDataWithoutWal(Env& env, const DataPaths& paths);

// Appends the operator's next step to the error of a failed start, if the error's code implies one.
Status WithNextStep(const Status& status, const DataPaths& paths);

}  // namespace kvorum::server
