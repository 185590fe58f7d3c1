#pragma once
// Computes the hash of the store's history incrementally. Internal to the store.

#include <memory>
#include <string>

#include "mvcc/store/hash.h"
#include "mvcc/store/row_reader.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

struct HashedRuns;
class IncrementalHash;

// Makes two passes, both in bounded steps: over the index to decide which revisions are included,
// and then over the rows. The index slices form a consistent view, because writers only add entries
// above `revision` and nothing that a concurrent compaction drops is included. A concurrent purge
// is harmless too, because the RowReader is created first and pins its rows. A compaction's own
// hash needs no pin, because the compactor decides which rows may be purged.
class Store::HistoryHash {
 public:
  // Prepares a CRC-32C of the history up to `revision`, for a store last compacted at `compacted`.
  // The caller must be the compactor, or have entered a read epoch before loading `compacted`.
  //
  // A compaction passes `compaction_runs`, which must outlive this, and HashKV passes null. Their
  // hashes differ only if no key is live at the hashed revision. A compaction keeps tombstones at
  // exactly that revision, so its keep set (hash.h) is not empty and other rows are excluded. For
  // HashKV the keep set is then empty, and no row is excluded.
  HistoryHash(const Store& store, Revision revision, Revision compacted,
              HashedRuns* compaction_runs);
  ~HistoryHash();

  // Does a few milliseconds of work. Returns true when hash() is final, or DataLoss if rows are
  // missing.
  StatusOr<bool> Step();
  uint32_t hash() const;
  // Returns true if a key is live at the hashed revision. It is final once hash() is.
  bool has_keys() const { return has_keys_; }

 private:
  void PlanSlice();
  void PlanKey(const KeyIndex& key);
  void BeginHashing();
  StatusOr<bool> HashSlice();

  const Store& store_;
  const Revision revision_;
  const Revision compacted_;
  HashedRuns* const compaction_runs_;
  std::unique_ptr<RowReader> rows_;

  // State of the first pass, which finds the revisions that belong to the history.
  bool planned_ = false;
  bool has_keys_ = false;
  std::string resume_;
  KeyHashOptions options_;
  // The revisions <= compacted_ that logically exist. Other rows up to compacted_ are dead.
  RevisionSet present_;
  // The number of revisions <= revision_ that logically exist.
  int64_t expected_rows_ = 0;

  // The second pass uses one of these two.
  std::unique_ptr<IncrementalHash> incremental_;
  std::optional<KeyHasher> hasher_;
  int64_t rows_found_ = 0;
};

}  // namespace kvorum::mvcc
