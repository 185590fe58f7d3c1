#pragma once
// KeyRanges is the set of keys that a list of permissions covers. Overlapping and adjacent ranges
// are merged, so a request may span several permissions. Follows etcd
// server/auth/range_perm_cache.go.

#include <map>
#include <string>
#include <string_view>

namespace kvorum::server {

// Ranges are given as in requests. An empty `end` means the single key, "\0" means all keys from
// `key` on, and any other `end` is an exclusive upper bound.
class KeyRanges {
 public:
  void Add(std::string_view key, std::string_view end);
  // Returns true if the set contains the entire range.
  bool Cover(std::string_view key, std::string_view end) const;

 private:
  // Maps the first key of each range to its exclusive end, or to "" if it is unbounded. The ranges
  // are disjoint and not adjacent.
  std::map<std::string, std::string, std::less<>> ends_;
};

// Returns the exclusive upper bound of a range, or "" if the range is unbounded.
std::string EndOfRange(std::string_view key, std::string_view end);

// Returns true if the range ends before its key. Such a range is legal in a request, and empty.
bool IsReversedRange(std::string_view key, std::string_view end);

// Returns true if the range is valid in a permission, which requires that it is not empty.
bool IsPermissionRange(std::string_view key, std::string_view end);

}  // namespace kvorum::server
