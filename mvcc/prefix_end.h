#pragma once
// Converts a key prefix to a range.

#include <string>

namespace kvorum::mvcc {

// Returns the range end that selects all keys under `prefix`. It is "\0" if they have no upper
// bound.
inline std::string PrefixEnd(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

}  // namespace kvorum::mvcc
