#pragma once
// Parses the words of transcript commands as numbers.

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::raft::testing {

inline Status Wrong(const std::string& what, const std::string& word) {
  return absl::InvalidArgumentError(absl::StrCat(what, ": ", word));
}

inline StatusOr<uint64_t> Number(const std::string& word) {
  uint64_t n = 0;
  if (!absl::SimpleAtoi(word, &n)) return Wrong("not a number", word);
  return n;
}

inline StatusOr<uint64_t> NumberAt(const std::vector<std::string>& w, size_t i,
                                   uint64_t otherwise) {
  if (i >= w.size()) return otherwise;
  return Number(w[i]);
}

}  // namespace kvorum::raft::testing
