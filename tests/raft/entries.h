#pragma once
// Shorthands for building entries and snapshots in tests.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

inline Entry E(uint64_t index, uint64_t term, std::string data = "") {
  return {.term = Term(term), .index = Index(index), .data = SharedBytes(std::move(data))};
}

// Returns the entries [first, last], all with `term`.
inline std::vector<Entry> Numbered(uint64_t first, uint64_t last, uint64_t term = 1) {
  std::vector<Entry> out;
  for (uint64_t i = first; i <= last; ++i) out.push_back(E(i, term));
  return out;
}

inline SnapshotPtr Snap(uint64_t index, uint64_t term, const ConfState& conf = {}) {
  auto s = std::make_shared<Snapshot>();
  s->metadata = {.index = Index(index), .term = Term(term), .conf_state = conf};
  return s;
}

}  // namespace kvorum::raft
