#pragma once
// RowRevision identifies one change in the store's history. Its encoding is the key of the row (the
// backend's record) that stores the change.
//
// Each transaction that changes something consumes one main revision, and `sub` numbers its changes
// from 0. A key in the `key` bucket has 17 bytes, which sort in revision order. A deletion
// (tombstone) appends 't':
//
//   main 5, sub 1           00 00 00 00 00 00 00 05 5f 00 00 00 00 00 00 00 01
//   the same as a deletion  00 00 00 00 00 00 00 05 5f 00 00 00 00 00 00 00 01 74
//
// Follows etcd server/storage/mvcc/revision.go.

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "base/types.h"

namespace kvorum::mvcc {

inline constexpr size_t kRowKeyBytes = 17;
inline constexpr size_t kTombstoneRowKeyBytes = 18;

// Ordered by main, then sub. 0.0 is before every change.
struct RowRevision {
  Revision main;
  int64_t sub = 0;

  friend auto operator<=>(const RowRevision&, const RowRevision&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const RowRevision& r) {
    return H::combine(std::move(h), r.main, r.sub);
  }
  friend std::ostream& operator<<(std::ostream& os, const RowRevision& r) {
    return os << r.main << "." << r.sub;
  }
};

// Returns the row key of `revision`: 17 bytes, or 18 for a tombstone.
std::string EncodeRowKey(const RowRevision& revision, bool tombstone = false);

// Formats `revision` for messages, for example "5.1".
std::string RevisionText(const RowRevision& revision);

struct RowKey {
  RowRevision revision;
  bool tombstone = false;
};
// Returns nullopt if `bytes` is not a row key. Also parses the revisions in the meta bucket.
std::optional<RowKey> ParseRowKey(std::string_view bytes);

}  // namespace kvorum::mvcc
