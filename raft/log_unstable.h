#pragma once
// The tail of the Raft log that is not yet known to be durable: entries, possibly preceded by a
// received snapshot.
//
// Entries pass through three states in index order: new, in progress (delivered in a Ready and
// being written), and stable (acknowledged and moved to Storage). A truncation can make an index
// new again.
//
//   storage ... | offset ......... in progress | offset_in_progress ....... new | last
//
// Invariants: offset <= offset_in_progress <= last + 1. While a snapshot is not yet stable, offset
// is its index + 1.

#include <deque>
#include <optional>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

// Copies the entries at positions [from, to), limited to `max_bytes` of encoded size but at least
// one. The copies share their payloads with the originals.
std::vector<Entry> CopyLimited(const std::deque<Entry>& entries, uint64_t from, uint64_t to,
                               uint64_t max_bytes);

inline uint64_t MemoryBytes(const Entry& entry) { return sizeof(entry) + entry.data.size(); }

class LogUnstable {
 public:
  // Creates an empty tail whose first entry will have index `offset`.
  explicit LogUnstable(Index offset) : offset_(offset), offset_in_progress_(offset) {}

  Index offset() const { return offset_; }
  Index offset_in_progress() const { return offset_in_progress_; }
  const std::deque<Entry>& entries() const { return entries_; }
  // Returns the memory that the entries use.
  uint64_t bytes() const { return bytes_; }
  const SnapshotPtr& snapshot() const { return snapshot_; }

  // These return the whole log's first index, last index and term at `i`, or nullopt if the value
  // must come from Storage.
  std::optional<Index> MaybeFirstIndex() const;
  std::optional<Index> MaybeLastIndex() const;
  std::optional<Term> MaybeTerm(Index i) const;

  // Returns all entries that are not yet in progress.
  std::vector<Entry> NextEntries() const;
  bool HasNextEntries() const { return offset_in_progress_ < End(); }
  // Returns the snapshot if it is not yet in progress, and null otherwise.
  SnapshotPtr NextSnapshot() const { return snapshot_in_progress_ ? nullptr : snapshot_; }
  // Marks all entries and the snapshot as in progress.
  void AcceptInProgress();

  // Removes and returns the entries up to `last`, which are now durable and belong in Storage.
  // Returns an empty vector if `last` is not here with that term, as after an overwrite.
  std::vector<Entry> StableTo(EntryId last);
  // Removes and returns the snapshot, which is now durable. Does nothing and returns null unless
  // its index is `index`.
  SnapshotPtr StableSnapshotTo(Index index);

  // Replaces the whole log with `snapshot`.
  void Restore(SnapshotPtr snapshot);
  // Appends `entries`, replacing all entries at or after the first one's index. That may include
  // entries before `offset`. Storage still holds their old versions, which must no longer be read.
  // REQUIRES: `entries` is non-empty and contiguous, and its first index <= last index + 1.
  void TruncateAndAppend(std::vector<Entry> entries);

  // Returns the entries [lo, hi), limited to `max_bytes` but at least one.
  // REQUIRES: offset <= lo < hi <= last + 1.
  std::vector<Entry> Slice(Index lo, Index hi, uint64_t max_bytes) const;

 private:
  Index End() const { return offset_ + entries_.size(); }

  SnapshotPtr snapshot_;
  bool snapshot_in_progress_ = false;
  std::deque<Entry> entries_;  // [offset_, End())
  uint64_t bytes_ = 0;
  Index offset_;
  Index offset_in_progress_;
};

}  // namespace kvorum::raft
