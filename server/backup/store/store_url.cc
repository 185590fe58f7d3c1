#include "server/backup/store/store_url.h"

#include "server/http/percent.h"

namespace kvorum::server::backup {

StatusOr<std::string> ParseFileUrl(std::string_view url) {
  if (!url.starts_with("file:///")) {
    return absl::InvalidArgumentError(
        "a file URL needs an absolute path after three slashes, as in file:///var/backups/kvorum");
  }
  if (url.find_first_of("?#") != std::string_view::npos) {
    return absl::InvalidArgumentError(
        "a file URL has no parameters; write ? as %3F and # as %23 in its path");
  }
  std::string path;
  url.remove_prefix(std::string_view("file://").size());
  if (!http::PercentDecode(url, &path) || path.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError("the file URL has an invalid escape; write % as %25");
  }
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

}  // namespace kvorum::server::backup
