#pragma once
// The timeline "latest" is the one that began last.

#include <string>
#include <vector>

#include "base/status.h"
#include "server/backup/store/object_store.h"

namespace kvorum::server::backup {

// Fails if another timeline was still written after the end of the one that began last. That one
// may then belong to a test of the restore, or to a member that was started empty by mistake.
// REQUIRES: `timelines` is the result of ListTimelines, and not empty.
Status CheckLatestEndsLast(ObjectStore& store, const std::vector<std::string>& timelines);

}  // namespace kvorum::server::backup
