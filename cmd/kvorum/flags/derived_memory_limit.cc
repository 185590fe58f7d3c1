#include "cmd/kvorum/flags/derived_memory_limit.h"

#include <algorithm>

#include "base/strings.h"

namespace kvorum::flags {

void DeriveMemoryLimit(int64_t cgroup_bytes, FlagValues* values, std::vector<LogLine>* lines) {
  // Under a lower limit, the program's own pages would make a nearly empty member reject writes.
  constexpr int64_t kMinDerivedBytes = 64 << 20;
  server::Config& config = values->config;
  if (cgroup_bytes == 0 || values->FlagOf(&config.memory_limit_bytes).is_set) return;
  config.cgroup_memory_bytes = cgroup_bytes;
  config.memory_limit_bytes = std::max(cgroup_bytes - cgroup_bytes / 20, kMinDerivedBytes);
  lines->push_back({log::Level::kInfo,
                    "derived --memory-limit-bytes from the cgroup's memory limit",
                    {{"memory-limit-bytes", StrCat(config.memory_limit_bytes)},
                     {"cgroup-limit-bytes", StrCat(cgroup_bytes)}}});
}

}  // namespace kvorum::flags
