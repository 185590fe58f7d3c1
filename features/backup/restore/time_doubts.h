#pragma once
// Decides whether the recorded times determine the state at a requested time (format.md).

#include "base/status.h"
#include "features/backup/restore/restore.h"

namespace kvorum::backup {

// Returns FailedPrecondition, with the uncertain revisions, if a time doubt covers the request's
// time. `end` is the result of the replay to that time.
Status CheckTimeIsCertain(const RestoreRequest& request, const Restored& end);

}  // namespace kvorum::backup
