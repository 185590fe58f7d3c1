#include "features/backup/open_store.h"

#include <cstdlib>

#include "base/files/env.h"
#include "features/backup/s3/s3_store.h"
#include "features/backup/store/file_store.h"
#include "features/backup/store/store_url.h"

namespace kvorum::backup {
namespace {

std::string EnvironmentVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

}  // namespace

StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& url,
                                                       const StoreAccess& access) {
  if (url.starts_with("file:")) {
    ASSIGN_OR_RETURN(const std::string root, ParseFileUrl(url));
    return NewFileStore(PosixEnv(), root);
  }
  if (url.starts_with("s3:")) {
    return OpenS3Store(url, EnvironmentVariable,
                       {.use_proxy_environment = access.use_proxy_environment,
                        .defer_local_errors = access.defer_local_errors});
  }
  return absl::InvalidArgumentError("a backup URL must be file:///DIR or s3://BUCKET/PREFIX");
}

}  // namespace kvorum::backup
