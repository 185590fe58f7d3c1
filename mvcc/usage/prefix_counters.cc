#include "mvcc/usage/prefix_counters.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::mvcc {

PrefixCounters::PrefixCounters(std::vector<std::string> prefixes)
    : prefixes_(std::move(prefixes)), bytes_(prefixes_.size()) {
  for (size_t i = 0; i < prefixes_.size(); ++i) {
    CHECK(i == 0 || prefixes_[i - 1] < prefixes_[i]);
    parents_.push_back(LongestAmongFirst(i, prefixes_[i]));
  }
}

void PrefixCounters::Add(std::string_view key, int64_t delta) {
  ForEachPrefixOf(key, [&](size_t at) { bytes_[at].fetch_add(delta, std::memory_order_relaxed); });
}

size_t PrefixCounters::LongestPrefixOf(std::string_view key) const {
  const auto after = std::upper_bound(prefixes_.begin(), prefixes_.end(), key);
  return LongestAmongFirst(after - prefixes_.begin(), key);
}

// A prefix of `key` is also a prefix of every string that sorts between the two.
size_t PrefixCounters::LongestAmongFirst(size_t count, std::string_view key) const {
  size_t at = count == 0 ? kNone : count - 1;
  while (at != kNone && !key.starts_with(prefixes_[at])) at = parents_[at];
  return at;
}

}  // namespace kvorum::mvcc
