#pragma once
// Verifies a timeline of a backup by restoring it and comparing the hashes that members recorded.
//
// Unlike a restore, it fails on every unreadable object that it meets, even if another object could
// replace it. A gap that a gap record explains and a later base snapshot closes is only a warning.

#include <cstdint>

#include "base/status.h"
#include "features/backup/restore/restore.h"

namespace kvorum::backup {

enum class VerifyScope {
  kNewest,  // The newest base snapshot and the objects after it.
  // Every object, also restore points. Each base snapshot must equal the replay up to it.
  kAll,
};

struct Verified {
  Restored end;  // The end of the newest chain, and the total number of hashes.
  uint64_t bases = 0;
  uint64_t segments = 0;
  uint64_t restore_points = 0;
};

// Ignores the request's `point`, `output`, `base` and `check_hashes`.
StatusOr<Verified> Verify(const RestoreRequest& request, VerifyScope scope);

}  // namespace kvorum::backup
