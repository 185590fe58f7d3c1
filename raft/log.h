#pragma once
// RaftLog presents Storage and LogUnstable as one Raft log, and tracks these positions in it:
//
//   applied <= applying <= committed <= last;  stable <= last
//
//   applied    The last entry that the state machine has reported as applied.
//   applying   The last entry delivered for applying.
//   stable     The last entry that is durable on this member, just before LogUnstable's offset.
//   committed  The last entry known to be committed by a quorum.
//
// Entries before FirstIndex() are compacted, but the term at FirstIndex() - 1 is still known.
// Follows go.etcd.io/raft log.go.

#include <deque>
#include <optional>
#include <vector>

#include "raft/log_unstable.h"
#include "raft/storage.h"
#include "raft/types.h"

namespace kvorum::raft {

class RaftLog {
 public:
  // `storage` must outlive the log. Entries up to the storage's snapshot start as applied.
  RaftLog(MemoryStorage* storage, uint64_t max_applying_bytes);

  Index FirstIndex() const;
  Index LastIndex() const;
  // Returns nullopt if `i` is compacted or beyond the end of the log.
  std::optional<Term> TermAt(Index i) const;
  EntryId LastEntryId() const;
  bool Matches(EntryId id) const;
  // Returns true if a log that ends in `last` is at least as up to date as this log, so that its
  // owner may receive this member's vote.
  bool IsUpToDate(EntryId last) const;
  // Returns the entries starting at `from`, limited to `max_bytes` but at least one. Returns an
  // empty vector if `from` is beyond the end, and nullopt if it is compacted.
  // REQUIRES: !IsOnDisk(from).
  std::optional<std::vector<Entry>> Entries(Index from, uint64_t max_bytes) const;
  // Returns true if entry `i` is in the log but evicted from memory. Such an entry is applied.
  bool IsOnDisk(Index i) const;
  // Returns the exclusive end of the run of evicted entries that starts at `from` and has a single
  // term. One disk read can cover this run.
  // REQUIRES: IsOnDisk(from).
  Index EndOnDisk(Index from) const { return storage_->EndOfEvictedTerm(from); }

  // Appends on a follower. Returns nullopt if `prev` does not match the log. Otherwise stores the
  // new entries, truncating the log at the first conflict, commits up to the lower of `committed`
  // and the last index of `entries`, and returns that last index.
  std::optional<Index> MaybeAppend(EntryId prev, std::vector<Entry> entries, Index committed);
  // Appends without checking for a match. REQUIRES: the first index > committed().
  void Append(std::vector<Entry> entries);
  // Returns the index of the first of `entries` that is missing or has another term, or 0.
  Index FindConflict(const std::vector<Entry>& entries) const;
  // Returns the last entry at or before `from` whose term is <= `term`. No later entry up to `from`
  // can match a log that has `term` at `from`. The returned term is 0 if the search reaches
  // compacted entries.
  EntryId FindConflictByTerm(Index from, Term term) const;

  Index committed() const { return committed_; }
  // Raises the commit index, and ignores a lower value.
  // REQUIRES: `index` <= LastIndex(). A violation means that part of the log was lost.
  void CommitTo(Index index);
  // Commits up to `at` and returns true if that raises the commit index and `at` matches the log.
  bool MaybeCommit(EntryId at);
  // Sets the commit index. For use at startup only.
  void LoadCommitted(Index index) { committed_ = index; }

  Index applied() const { return applied_; }
  Index applying() const { return applying_; }
  Index stable() const { return unstable_.offset() - 1; }
  // See RawNode::SetMaxUnstableBytes.
  void set_max_unstable_bytes(uint64_t bytes) { max_unstable_bytes_ = bytes; }
  // Returns the last index that may be delivered for applying now. It can decrease.
  Index MaxAppliable() const;
  bool HasNextCommitted() const;
  // Returns the next batch of committed entries, within the remaining max_applying_bytes. The
  // batch ends at the first configuration change. AcceptApplying consumes it.
  std::vector<Entry> NextCommitted() const;
  // Marks `batch` as delivered for applying. If the batch ends in a configuration change, the next
  // batch is withheld until that change is applied.
  void AcceptApplying(const std::vector<Entry>& batch);
  // Records that entries up to `index` are applied, and ignores a lower index than before. Returns
  // the payload bytes of the batches that this completes.
  uint64_t AppliedTo(Index index);
  // Sets the applied index. For use at startup only.
  void LoadApplied(Index index) { applied_ = applying_ = index; }
  // Returns true if (applied, committed] contains a configuration change.
  bool HasUnappliedConfChange() const;

  const LogUnstable& unstable() const { return unstable_; }
  void AcceptUnstable() { unstable_.AcceptInProgress(); }
  // Marks entries up to `last` as durable, unless `last` has since been overwritten.
  void StableTo(EntryId last);
  // Marks `snapshot` as durable and installs it in Storage, even if a newer snapshot is pending.
  // Returns false if Storage already has a snapshot that is at least as new.
  bool StableSnapshotTo(const SnapshotPtr& snapshot);
  // Returns true if a received snapshot is not yet durable.
  bool HasPendingSnapshot() const { return unstable_.snapshot() != nullptr; }
  // Returns the snapshot to send to followers, or null if none is available now.
  SnapshotPtr CurrentSnapshot() const { return storage_->CurrentSnapshot(); }
  // Replaces the whole log with `snapshot`. REQUIRES: its index > committed().
  void Restore(SnapshotPtr snapshot);

 private:
  struct Batch {
    Index last;
    uint64_t encoded_bytes;
    uint64_t payload_bytes;
  };
  // REQUIRES: FirstIndex() <= lo < hi <= LastIndex() + 1, and `lo` is in memory.
  std::vector<Entry> Slice(Index lo, Index hi, uint64_t max_bytes) const;

  MemoryStorage* const storage_;
  LogUnstable unstable_;
  Index committed_;
  Index applying_;
  Index applied_;
  uint64_t max_unstable_bytes_ = 0;
  // The end of the last append that had a configuration change or replaced a tail. No unstable
  // entry is delivered until that append is stable.
  Index must_be_stable_;

  const uint64_t max_applying_bytes_;
  uint64_t applying_bytes_ = 0;   // Sum of encoded_bytes over batches_.
  bool applying_paused_ = false;  // Backpressure; reevaluated by AppliedTo.
  // The last configuration change delivered. Later entries are withheld until it is applied.
  Index applying_until_;
  std::deque<Batch> batches_;  // Delivered but not yet reported as applied.
};

}  // namespace kvorum::raft
