#pragma once
// PendingRows holds rows of the `key` bucket that are visible but not yet written to the backend.
//
// They are appended in revision order, so lookup is a binary search and catch-up reads walk them in
// order. Guarded by the store's lock.

#include <span>
#include <vector>

#include "base/bytes.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

struct PendingRow {
  RowRevision revision;
  bool tombstone = false;
  SharedBytes bytes;
};

class PendingRows {
 public:
  // REQUIRES: row.revision is greater than that of every earlier row.
  void Append(PendingRow row);
  // Returns null if the row is not pending.
  const PendingRow* Find(const RowRevision& revision) const;
  // Returns the rows with revision >= `first`, in order. The span is valid until the next change.
  std::span<const PendingRow> From(const RowRevision& first) const;
  // Removes and returns all rows, so that the caller can destroy them outside the lock.
  std::vector<PendingRow> TakeAll();

 private:
  std::vector<PendingRow> rows_;
};

}  // namespace kvorum::mvcc
