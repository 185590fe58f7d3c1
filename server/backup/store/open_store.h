#pragma once
// Opens the object store of a backup URL: file:///DIR or s3://BUCKET/PREFIX.

#include <memory>
#include <string>

#include "base/status.h"
#include "server/backup/store/object_store.h"

namespace kvorum::server::backup {

// Validates `url` and the local files and variables that it needs. It does not contact the target,
// so a member starts while its target is down.
StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& url);

}  // namespace kvorum::server::backup
