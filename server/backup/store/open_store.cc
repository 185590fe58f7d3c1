#include "server/backup/store/open_store.h"

#include <cstdlib>

#include "base/files/env.h"
#include "server/backup/store/file_store.h"
#include "server/backup/store/s3_store.h"
#include "server/backup/store/store_url.h"

namespace kvorum::server::backup {

StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& url) {
  if (url.starts_with("file:")) {
    ASSIGN_OR_RETURN(const std::string root, ParseFileUrl(url));
    return NewFileStore(PosixEnv(), root);
  }
  if (url.starts_with("s3:")) {
    return OpenS3Store(url, [](const char* name) -> std::string {
      const char* const value = std::getenv(name);
      return value != nullptr ? value : "";
    });
  }
  return absl::InvalidArgumentError("a backup URL must be file:///DIR or s3://BUCKET/PREFIX");
}

}  // namespace kvorum::server::backup
