#pragma once
// InspectDirectory: reads the facts from which start_plan.h decides, and writes nothing.
//
// It decodes all WAL segments, opens the RocksDB backend read-only, and reads each file from which
// a backend might be built. It does not read the data blocks of an intact backend, whose checksums
// are verified when they are used.

#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "raft/types.h"
#include "server/bootstrap/incomplete_backend.h"
#include "server/datadir/data_paths.h"
#include "server/takeover/takeover_plan.h"
#include "wal/inspect.h"
#include "wal/retained_entries.h"

namespace kvorum::server {

struct WalFacts {
  wal::Metadata identity;
  wal::WalSnapshot start;  // The snapshot record at which replay begins.
  HardState hard_state;
  raft::EntryId last;
  std::string end_text;  // A clause that says in which file and with which entry the WAL ends.
  std::optional<wal::TornTail> torn_tail;
  // Set if the WAL has no entry from a leader, but only these, which founders and restores write.
  std::optional<std::vector<raftpb::ConfChange>> founders;
  uint64_t log_bytes = 0;  // The size of the normal entries after `start`, even overwritten ones.

  bool is_restored() const { return founders && start.index > Index(0); }
};

// How the WAL continues a saved state: from its last snapshot record on (nullopt), or only with
// these entries from before that record. It is NotFound if the WAL does not continue the state.
using Continuation = StatusOr<std::optional<wal::RetainedEntries>>;

struct StoreDirFacts {
  std::string path;
  StatusOr<Index> flushed = Index(0);  // The highest applied index in its readable SST files.
  bool empty = false;
  bool copy_of_database = false;  // True if an interrupted start has built it from snap/db.
};

// The backend that member/STORE names.
struct BackendFacts {
  std::string description;
  // It is FailedPrecondition if the backend belongs to another member than the WAL.
  StatusOr<raft::EntryId> applied = raft::EntryId();
  // Absent if STORE names no existing directory. Only an unreadable backend has `flushed` set.
  std::optional<StoreDirFacts> dir;
  StatusOr<std::optional<BackendRollback>> rollback = std::nullopt;  // See PlanBackendRollback.
  Continuation continuation = std::nullopt;  // For `applied`, or for the result of `rollback`.
};

// The newest snapshot from a leader that the WAL both records and continues.
struct ReceivedFacts {
  Index index;
  Status defect;
  std::optional<wal::RetainedEntries> missing;
};

// The bbolt file, snap/db.
struct DatabaseFacts {
  enum class Origin {
    kEmpty,     // It has no applied entry, as after etcd was started here by mistake.
    kOwn,       // It is unchanged since kvorum wrote it (etcd_files.h).
    kImported,  // An interrupted start has already built the backend from it.
    kForeign,   // etcd, a restore or an operator has written it.
  };
  Origin origin = Origin::kForeign;
  std::optional<raft::EntryId> applied;  // Absent if the file is unreadable.
  // These are determined only if the file is foreign, or if there is no backend.
  Status defect;       // The file is damaged, or does not belong to the WAL.
  Status unsupported;  // See CheckConvertible.
  // Set if etcd has run on the file, and both statuses are OK.
  std::optional<TakeoverPlan> takeover;
  // True if a verified backend has its contents (prebuilt_backend.h), which are then not read.
  bool prebuilt = false;
};

struct DirectoryFacts {
  DataPaths paths;
  Status error;  // A corrupt WAL or an I/O error, which leaves the other facts incomplete.
  std::optional<WalFacts> wal;  // Without it, only the existence of the other parts is known.
  std::optional<std::string> stale_copy_evidence;  // See FindStaleCopyEvidence.
  std::optional<BackendFacts> backend;
  std::vector<StoreDirFacts> other_stores;  // The store-<n> directories that STORE does not name.
  std::optional<ReceivedFacts> received;
  std::optional<DatabaseFacts> database;
};

// REQUIRES for both: no server runs on the directory.
DirectoryFacts InspectDirectory(Env& env, const DataPaths& paths,
                                const TakeoverOptions& options = {});
StatusOr<WalFacts> InspectWal(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
