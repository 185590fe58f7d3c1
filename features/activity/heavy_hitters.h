#pragma once
// HeavyHitters sums counts by name in bounded memory, and keeps the names with the most weight.
//
// It is a Misra-Gries summary with batched eviction. Each name has a credit, to which its weights
// are added. When the table is full, the median credit is subtracted from all names, and those that
// have none left are evicted. A name's counts cover the time since its last insertion. They are
// never too high, and lack at most 2 / kCapacity of the total weight, in any order of arrival.
//
// Not thread-safe.

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "features/activity/counts.h"

namespace kvorum::activity {

using CountsByName = absl::flat_hash_map<std::string, Counts>;

class HeavyHitters {
 public:
  static constexpr size_t kCapacity = 512;

  // Takes amortized constant time. REQUIRES: weight >= 0.
  void Add(std::string_view name, const Counts& counts, int64_t weight);
  // Adds the counts of all tracked names to `sums`.
  void AddTo(CountsByName* sums) const;
  // Returns true if no name has been evicted.
  bool exact() const { return exact_; }

 private:
  struct Entry {
    Counts counts;
    int64_t credit = 0;
  };

  void Evict();

  absl::flat_hash_map<std::string, Entry> entries_;
  bool exact_ = true;
};

}  // namespace kvorum::activity
