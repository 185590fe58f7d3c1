#pragma once
// Bootstrap records (features/backup/format.md#bootstrap-records) show which one-time settings have
// already created a cluster at a target. They are in the target, which alone outlives a total loss.
//
// `settings` is a valid path component, and `timelines` is the result of ListTimelines.

#include <string>
#include <vector>

#include "base/status.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Records that `settings` are about to create a cluster. Every founder may call it.
Status WriteBootstrapRecord(ObjectStore& store, const std::string& settings,
                            const std::vector<std::string>& timelines);
// Returns true if `settings` have a record, and a timeline has begun since.
StatusOr<bool> HasCreatedCluster(ObjectStore& store, const std::string& settings,
                                 const std::vector<std::string>& timelines);
// Returns the directory whose deletion lets `settings` be used again.
std::string BootstrapRecordDirectory(const std::string& settings);

}  // namespace kvorum::backup
