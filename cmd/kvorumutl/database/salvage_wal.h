#pragma once
// Applies the committed entries of a possibly damaged WAL to a copy of the backend, for as long as
// they are consecutive. It holds only the uncommitted entries in memory.
//
// After damage, reading resumes at the next sync mark, which no stored value can imitate. Damage
// among the entries that the replica already has therefore loses nothing.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/kvorumutl/database/salvage_backend.h"
#include "features/backup/restore/replica.h"
#include "server/datadir/data_paths.h"
#include "wal/wal.h"

namespace kvorum::utl {

struct SalvagedWal {
  std::optional<wal::Metadata> owner;
  std::vector<Status> damage;  // The first error of each damaged segment.
  Status other_history;        // The entries do not continue the replica, which is now invalid.
  Status rejected;             // An entry on which a member would exit. It is also in `damage`.
  Index last;                  // The last entry that is known to have existed.
  Index committed;             // The last recorded commit index.
  bool end_lost = false;       // True if damage may hide later entries.
  bool torn = false;           // True if the last segment ends with an incomplete write.
  bool unpadded = false;       // True if the last segment has no preallocated space.
  Index last_snapshot;         // The backend had been flushed up to this entry.
  // The last unapplied entry that changes users, roles or the enabled flag, or that shows an
  // earlier change which the replica lacks.
  Index auth_change;
  // The last entry that may be unreadable or missing, unless a later request shows that auth is
  // still as in the replica. It is the highest possible index if the end of the WAL is lost.
  Index auth_unknown;
};

struct ReplayedState {
  SalvagedBackend backend;
  std::unique_ptr<backup::Replica> replica;  // `backend` with the applied entries of `wal`.
  SalvagedWal wal;
};

// Opens the `backend` that SalvageBackend has written to `store`, and applies the WAL to it. Fails
// if they belong to different members. `request` must outlive the result.
StatusOr<ReplayedState> ReplayWal(Env& source, const server::DataPaths& paths,
                                  const SalvagedBackend& backend,
                                  const mvcc::StoreDirOptions& store,
                                  const backup::RestoreRequest& request);

// Returns the warning for a WAL that is `torn` or `unpadded`.
std::string DescribeDoubtfulEnd(const ReplayedState& state);

}  // namespace kvorum::utl
