#pragma once
// PendingRows holds rows of the `key` bucket that are visible but not yet written to the backend.
//
// They are appended in revision order, so lookup is a binary search and catch-up reads walk them in
// order. Guarded by the store's lock.
//
// The tombstones of a large deletion are not stored, because each would copy a key that the index
// already holds. One element stands for a run of them, and readers encode the rows that they need.

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "mvcc/revision.h"
#include "mvcc/store/read_epochs.h"

namespace kvorum::mvcc {

// The keys of one revision's changes, by sub revision. They point into the index, or into the rows
// of that revision's puts.
struct ChangedKeys {
  ReadEpochs::Guard guard;  // Keeps later compactions from erasing the keys from the index.
  std::vector<std::string_view> keys;
};

// Returns the row that records the deletion of `key`.
std::string EncodeTombstone(std::string_view key);

struct PendingRow {
  RowRevision revision;
  bool tombstone = false;
  SharedBytes bytes;
  // Set instead of `bytes` for a run of `count` tombstones that begins at `revision`.
  std::shared_ptr<const ChangedKeys> run = nullptr;
  int64_t count = 1;

  // Returns the row with sub revision `sub`. REQUIRES: this element covers it.
  SharedBytes BytesAt(int64_t sub) const;
};

class PendingRows {
 public:
  // Adds one row. REQUIRES: row.revision is greater than that of every earlier row.
  void Append(PendingRow row);
  // Returns the element that covers `revision`, or null if the row is not pending.
  const PendingRow* Find(const RowRevision& revision) const;
  // Returns the elements that begin at `first` or later. The span is valid until the next change.
  std::span<const PendingRow> From(const RowRevision& first) const;
  // Removes and returns all rows, so that the caller can destroy them outside the lock.
  std::vector<PendingRow> TakeAll();

 private:
  std::vector<PendingRow> rows_;
};

}  // namespace kvorum::mvcc
