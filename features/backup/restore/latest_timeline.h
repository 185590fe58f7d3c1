#pragma once
// Checks the choice of a timeline against the others. "latest" is the one that began last.

#include <string>
#include <vector>

#include "base/status.h"
#include "features/backup/restore/restore.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Fails if another timeline was still written after the end of the one that began last. That one
// may then belong to a clone, a test of the restore, or a member that was started empty by mistake.
// It also fails if the cluster of another timeline was idle, but running, in the last day of it.
// REQUIRES: `timelines` is the result of ListTimelines, and not empty.
Status CheckLatestEndsLast(ObjectStore& store, const std::vector<std::string>& timelines);

// Warns if a cluster has left the request's timeline because another history had continued it.
Status WarnIfForked(const RestoreRequest& request);

}  // namespace kvorum::backup
