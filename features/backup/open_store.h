#pragma once
// Opens the object store of a backup URL: file:///DIR or s3://BUCKET/PREFIX.

#include <memory>
#include <string>

#include "base/status.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

struct StoreAccess {
  bool use_proxy_environment = false;
  // If true, missing credentials or a missing CA bundle fail the store's calls until they are
  // fixed, instead of failing to open it.
  bool defer_local_errors = false;
};

// Validates `url` and the local files and variables that it needs. It does not contact the target,
// so a member starts while its target is down.
StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& url,
                                                       const StoreAccess& access = {});

}  // namespace kvorum::backup
