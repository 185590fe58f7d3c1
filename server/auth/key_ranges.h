#pragma once
// KeyRanges: keys that are permitted, as the intervals of permissions name them. Intervals that
// overlap or touch are one, so a request may reach over several of them.
// Follows etcd server/auth/range_perm_cache.go.

#include <map>
#include <string>
#include <string_view>

namespace kvorum::server {

// Intervals are given as in requests: without `end` the key alone, with "\0" all keys from it on,
// else those before `end`.
class KeyRanges {
 public:
  void Add(std::string_view key, std::string_view end);
  // Whether all of the interval is there.
  bool Cover(std::string_view key, std::string_view end) const;

 private:
  // By their first keys; disjoint, and none begins where another ends. The end is the first key
  // behind them, "" if there is none.
  std::map<std::string, std::string, std::less<>> ends_;
};

// Returns the exclusive upper bound of a range, or "" if the range is unbounded.
std::string EndOfRange(std::string_view key, std::string_view end);

// Returns true if the range ends before its key. Such a range is legal in a request, and empty.
bool IsReversedRange(std::string_view key, std::string_view end);

// Whether a permission may name this interval: one that holds a key.
bool IsPermissionRange(std::string_view key, std::string_view end);

}  // namespace kvorum::server
