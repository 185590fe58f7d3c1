#pragma once
// The value of --prefix-quota.

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::prefix_quota {

struct Quota {
  std::string prefix;
  int64_t bytes = 0;
};

// In strictly ascending order of their prefixes. Config::counted_prefixes must list the same.
using Quotas = std::vector<Quota>;

}  // namespace kvorum::prefix_quota
