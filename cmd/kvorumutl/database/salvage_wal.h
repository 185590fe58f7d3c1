#pragma once
// Applies the committed entries of a possibly damaged WAL to a replica, for as long as they are
// consecutive. It holds only the uncommitted entries in memory.
//
// After damage, reading resumes at the next sync mark, which no stored value can imitate. Damage
// among the entries that the replica already has therefore loses nothing.

#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "features/backup/restore/replica.h"
#include "wal/wal.h"

namespace kvorum::utl {

struct SalvagedWal {
  std::optional<wal::Metadata> owner;
  std::vector<Status> damage;  // The first error of each damaged segment.
  Status other_history;        // The entries do not continue the replica, which is now invalid.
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

// With `apply` false, it only examines the entries after the replica's index.
StatusOr<SalvagedWal> SalvageWal(Env& env, const std::string& dir, bool apply,
                                 backup::Replica& replica);

}  // namespace kvorum::utl
