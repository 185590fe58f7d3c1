#pragma once
// The state of one range read. Internal to the store.

#include <string>
#include <vector>

#include "mvcc/mvcc.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

// A row that must be fetched from the backend. Sorts in the backend's order.
struct Store::MissingRow {
  RowRevision revision;
  size_t index = 0;  // Position in result.rows.
  uint32_t bytes = 0;
  bool newest = false;  // True if it was the key's newest row, which the value cache can hold.

  friend auto operator<=>(const MissingRow&, const MissingRow&) = default;
};

// A large range read neither blocks writers nor sees partial writes. It is pinned to revision `at`
// and reads the index in slices, releasing the lock between them. Later writes do not change a
// key's entry for `at`, and compactions wait for the read, so the slices together are exactly the
// state at `at`. Only the count at the current revision, which comes from the tree's counters, must
// be taken in the first slice.
struct Store::Scan {
  struct Candidate {
    int64_t field = 0;
    const KeyIndex* key = nullptr;

    bool operator<(const Candidate& other) const {
      return field != other.field ? field < other.field : key->key() < other.key->key();
    }
  };

  KeyRange range;
  RangeOptions options;
  Revision at;
  bool counted = false;  // True once result.count is final.
  bool done = false;
  bool copies_small_rows = false;
  bool cache_full = false;  // The state of the value cache when the scan began.
  std::string resume;       // The first key of the next slice.
  std::vector<MissingRow> missing;
  // If options.ranks(), a max-heap of the lowest keys so far. The read's epoch keeps them valid.
  std::vector<Candidate> candidates;
  RangeResult result;

  bool full() const {
    return options.limit > 0 && static_cast<int64_t>(result.rows.size()) >= options.limit;
  }
};

}  // namespace kvorum::mvcc
