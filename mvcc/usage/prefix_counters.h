#pragma once
// PrefixCounters holds one byte counter for each of a fixed list of key prefixes, which may be
// nested. A prefix is identified by its position in the list. Thread-safe.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::mvcc {

class PrefixCounters {
 public:
  // REQUIRES: `prefixes` is in strictly ascending order.
  explicit PrefixCounters(std::vector<std::string> prefixes);

  bool empty() const { return prefixes_.empty(); }
  int64_t bytes(size_t position) const { return bytes_[position].load(std::memory_order_relaxed); }
  // Adds `delta` to the counter of every prefix of `key`.
  void Add(std::string_view key, int64_t delta);

  // Calls `visit` with the position of every prefix of `key`, longest first.
  template <typename Visit>
  void ForEachPrefixOf(std::string_view key, Visit visit) const {
    for (size_t at = LongestPrefixOf(key); at != kNone; at = parents_[at]) visit(at);
  }

 private:
  static constexpr size_t kNone = SIZE_MAX;

  size_t LongestPrefixOf(std::string_view key) const;
  // The same among the first `count` prefixes. REQUIRES: none of them is greater than `key`.
  size_t LongestAmongFirst(size_t count, std::string_view key) const;

  const std::vector<std::string> prefixes_;
  std::vector<size_t> parents_;  // The longest proper prefix of each prefix, or kNone.
  std::vector<std::atomic<int64_t>> bytes_;
};

}  // namespace kvorum::mvcc
