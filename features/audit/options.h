#pragma once
// The values of --audit-log and --audit-log-*.

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::audit {

struct Options {
  std::string path;  // If empty, the member has no audit log.
  bool strict = false;
  std::vector<std::string> exclude_prefixes;
  std::vector<std::string> read_prefixes;
  uint64_t max_bytes = 100 << 20;
  uint64_t max_files = 10;  // Number of rotated files kept; 0 keeps all.
};

}  // namespace kvorum::audit
