#include "server/backup/store/open_store.h"

#include "base/files/env.h"
#include "server/backup/store/file_store.h"
#include "server/backup/store/store_url.h"

namespace kvorum::server::backup {

StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& url) {
  if (url.starts_with("file:")) {
    ASSIGN_OR_RETURN(const std::string root, ParseFileUrl(url));
    return NewFileStore(PosixEnv(), root);
  }
  return absl::InvalidArgumentError("a backup URL must be file:///DIR or s3://BUCKET/PREFIX");
}

}  // namespace kvorum::server::backup
