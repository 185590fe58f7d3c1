#pragma once
// The replay loop and the work directory, which a restore and a verification share.

#include <string>

#include "base/status.h"
#include "features/backup/restore/hash_checker.h"
#include "features/backup/restore/merged_log.h"
#include "features/backup/restore/replica.h"
#include "features/backup/restore/restore.h"

namespace kvorum::backup {

struct ReplayPlan {
  BaseName base;
  Index last;          // No later entry is applied. The segments' names reach this index.
  RestorePoint point;  // Its revision or time may stop the replay earlier.
  Index expected;      // An estimate of the last entry, for the progress.
};

// Applies entries from `log` to `replica`, which has just been loaded from the plan's base
// snapshot, and settles it. Returns the point that it has reached.
StatusOr<Restored> Replay(const RestoreRequest& request, const ReplayPlan& plan, MergedLog& log,
                          HashChecker& hashes, Replica& replica);

// Creates the request's work directory, calls `work`, and removes the directory.
Status InWorkDirectory(const RestoreRequest& request, const std::function<Status()>& work);

}  // namespace kvorum::backup
