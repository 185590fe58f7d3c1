#pragma once
// Storage is the Raft loop's in-memory copy of the durable part of the Raft log.
//
// The WAL stage owns the files. The core reads Storage to replicate entries, look up terms and
// deliver committed entries. It also moves entries and received snapshots into Storage when their
// write is acknowledged (RawNode::OnAppended), so everything in Storage is on this member's disk.
// The one exception is a tail that a newer leader has overwritten: it remains until the overwrite
// is acknowledged, but the core never reads it.
//
// The caller has these duties, on the thread that drives the node:
//   - Before starting the node, fill the storage with ApplySnapshot, Append and SetHardState.
//   - Call CreateSnapshot when the backend has made a snapshot. Then call Evict to bound memory
//     use, and Compact to set how far back followers can catch up from the log. Entries that are
//     evicted but not compacted are only on disk, and the core requests them through
//     Ready::log_reads.
//
// Storage is not thread-safe. Ranges are half-open: [first, last).

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/status.h"
#include "raft/types.h"

namespace kvorum::raft {

// The core's read interface to the log. It does no I/O, and so has no I/O errors.
class Storage {
 public:
  virtual ~Storage() = default;

  // Returns the first index of the log, which is the last compacted or snapshot index + 1.
  virtual Index FirstIndex() const = 0;
  // Returns the last index of the log, or FirstIndex() - 1 if the log is empty.
  virtual Index LastIndex() const = 0;
  // Returns the term of entry `i`, or nullopt outside [FirstIndex() - 1, LastIndex()].
  virtual std::optional<Term> TermAt(Index i) const = 0;
  // Returns the first index that is not evicted, which is at most LastIndex() + 1. Earlier entries
  // are on disk, and only their terms are in memory.
  virtual Index FirstInMemory() const = 0;
  // Returns the entries [lo, hi), limited to `max_bytes` of encoded size but at least one. Returns
  // nullopt if `lo` is not in memory. REQUIRES: lo < hi <= LastIndex() + 1.
  virtual std::optional<std::vector<Entry>> Entries(Index lo, Index hi,
                                                    uint64_t max_bytes) const = 0;
  // Returns the snapshot for a follower that needs compacted entries. It covers at least
  // FirstIndex() - 1. Returns null if none is available now, in which case the core retries later.
  virtual SnapshotPtr CurrentSnapshot() const = 0;
};

// The only implementation of Storage outside tests.
class MemoryStorage : public Storage {
 public:
  MemoryStorage();

  Index FirstIndex() const override { return compacted_.index + 1; }
  Index LastIndex() const override { return first_in_memory_ + entries_.size() - 1; }
  Index FirstInMemory() const override { return first_in_memory_; }
  std::optional<Term> TermAt(Index i) const override;
  std::optional<std::vector<Entry>> Entries(Index lo, Index hi, uint64_t max_bytes) const override;
  SnapshotPtr CurrentSnapshot() const override { return snapshot_; }

  // Sets the recovered HardState. Before starting the node, call ApplySnapshot (the snapshot's data
  // may be empty), then Append with the later entries, and then this function.
  void SetHardState(const HardState& state) { hard_state_ = state; }
  // Returns the value passed to SetHardState. Later changes are recorded only in the WAL.
  const HardState& initial_hard_state() const { return hard_state_; }
  // Returns the configuration of the newest snapshot.
  const ConfState& conf_state() const { return snapshot_->metadata.conf_state; }
  // Returns the approximate memory use of the entries.
  uint64_t memory_bytes() const { return memory_bytes_; }

  // Replaces the whole log with `snapshot`. Returns FailedPrecondition unless it is newer than the
  // current snapshot. A configuration-only snapshot at index 0 may be installed over an empty log.
  Status ApplySnapshot(SnapshotPtr snapshot);
  // Appends `entries`, overwriting existing entries and skipping compacted indexes.
  // REQUIRES: they leave no gap and replace no evicted entry.
  void Append(std::vector<Entry> entries);

  // Creates the snapshot at `i` that followers receive from now on. Returns FailedPrecondition
  // unless it is newer than the current snapshot.
  // REQUIRES: FirstIndex() <= i <= LastIndex(), and `i` is applied.
  Status CreateSnapshot(Index i, const ConfState& conf_state, SharedBytes data);
  // Discards entries up to and including `i`. Returns FailedPrecondition if they are already
  // compacted. The current snapshot must cover `i`, or followers that need older entries could not
  // catch up.
  // REQUIRES: i <= LastIndex(), and `i` is applied.
  Status Compact(Index i);
  // Evicts the entries before `i` from memory and keeps only their terms. Idempotent.
  // REQUIRES: i - 1 is applied and covered by the current snapshot, and i <= LastIndex() + 1.
  void Evict(Index i);
  // Returns the first index after `i` whose entry is in memory or has a different term.
  // REQUIRES: FirstIndex() <= i < FirstInMemory().
  Index EndOfEvictedTerm(Index i) const;

 private:
  // Returns the element of evicted_ whose run contains `i`.
  std::deque<EntryId>::const_iterator EvictedTerm(Index i) const;
  Index EndOfFirstRun() const;
  void DropFromMemory(Index below);
  // Erases the positions [first, last) of entries_. These are not Raft indexes.
  void Erase(uint64_t first, uint64_t last);

  HardState hard_state_;
  SnapshotPtr snapshot_;  // Never null.
  EntryId compacted_;     // The entry just before FirstIndex().
  // The first entry of each run with a single term in [FirstIndex(), first_in_memory_).
  std::deque<EntryId> evicted_;
  Index first_in_memory_{1};
  std::deque<Entry> entries_;  // [first_in_memory_, LastIndex()]
  uint64_t memory_bytes_ = 0;  // Memory use of entries_.
};

}  // namespace kvorum::raft
