#include "server/data_file.h"

#include <fnmatch.h>

#include <string>

namespace kvorum::server {

bool DataFile::Matches(std::string_view dir, std::string_view entry) const {
  const std::string_view parent = path.substr(0, path.size() - name().size());
  return (parent == dir || parent == "**/") &&
         fnmatch(std::string(name()).c_str(), std::string(entry).c_str(), 0) == 0;
}

}  // namespace kvorum::server
