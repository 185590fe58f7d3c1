#pragma once
// PlanStart: the pure function that decides how a member starts.
//
//   InspectDirectory (directory_facts.h)  ->  PlanStart  ->  OpenPlannedBackend (open_store.h)
//
// The server, `kvorum --preflight` and kvorumutl share the first two steps, which write nothing.
//
// Invariants:
//   1. The member starts from a verified state that its WAL continues.
//   2. A start deletes a backend or a bbolt file only if that state and the WAL hold all of its
//      entries. Otherwise it moves the backend aside, or is refused.
//   3. A bbolt file that another program has written takes precedence over the backend.
//
// A start also deletes snapshots that the WAL does not record. The member has not acknowledged
// those, so the leader sends them again.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/bootstrap/directory_facts.h"
#include "server/config.h"

namespace kvorum::server {

enum class StartAction {
  kCreate,    // Creates a new member, with an empty backend.
  kOpen,      // Opens the backend.
  kReplay,    // Creates an empty backend, to which the member applies the whole WAL.
  kRollBack,  // Opens an earlier version of a backend that lacks files (incomplete_backend.h).
  kInstall,   // Builds the backend from a leader's snapshot (received_snapshot.h).
  kImport,    // Builds the backend from the bbolt file of a restore (restored_directory.h).
  kTakeOver,  // Builds the backend from the bbolt file of this member (etcd_directory.h).
  kRefuse,
};
std::string_view NameOf(StartAction action);

struct StartPlan {
  StartAction action = StartAction::kRefuse;
  Status refusal;             // With kRefuse, it names the file, the cause and the next step.
  bool etcd_only = false;     // With kRefuse: the files are intact, but kvorum cannot convert them.
  bool finishes_wal = false;  // True if the founders' entries must be written again.
  std::optional<BackendRollback> rollback;  // It precedes the action.
  // The entries from the resulting backend to the WAL's last snapshot record, if it is older.
  std::optional<wal::RetainedEntries> missing;
  // The backend directories to move aside, the current one last. Other unused ones are deleted.
  std::vector<std::string> kept_stores;
  bool deletes_database = false;  // True if snap/db is obsolete before the action.
  // True if another program's snap/db stays as the member's own, for --keep-snap-db.
  bool adopts_database = false;

  bool uses_backend() const {
    return action == StartAction::kOpen || action == StartAction::kRollBack;
  }
};

// `config` changes the action only for a WAL without a committed entry, so the tools pass none.
StartPlan PlanStart(const DirectoryFacts& facts, const Config& config = {});

}  // namespace kvorum::server
