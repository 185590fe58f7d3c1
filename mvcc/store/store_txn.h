#pragma once
// WriteTxn collects the changes that one Raft entry makes to the key space.
//
// The apply thread creates it with Store::Begin, reads and writes through it, and calls End once.
// Reads in the transaction see its own changes; other threads see none before End. Destroying it
// without End discards the changes.
//
//   WriteTxn txn = store.Begin();
//   if (!txn.Find("lock")) txn.Put("lock", "me", lease);
//   Revision r = txn.End();     // base + 1 if something changed, else base
//
// All changes share the main revision base + 1; sub revisions are 0, 1, 2... in the order of the
// calls. A transaction that changed nothing consumes no revision.
// Follows etcd server/storage/mvcc/kvstore_txn.go.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/store/metrics.h"

namespace kvorum::mvcc {

class Store;

// Apply thread only; at most one at a time for a store, which must outlive it.
class WriteTxn {
 public:
  explicit WriteTxn(Store& store);
  WriteTxn(const WriteTxn&) = delete;
  WriteTxn& operator=(const WriteTxn&) = delete;
  WriteTxn(WriteTxn&&) = default;

  // Returns the store's revision before this transaction.
  Revision base_revision() const { return base_; }
  bool changed() const { return !changes_.empty(); }
  // Returns the revision for a response header: base, or base + 1 once something has changed.
  Revision revision() const { return changed() ? base_ + 1 : base_; }

  // Returns the key's metadata as this transaction sees it, or nullopt if the key does not exist.
  std::optional<KeyMeta> Find(std::string_view key);
  // Like Find, but returns the key's row (a canonical KeyValue).
  StatusOr<std::optional<Row>> Get(std::string_view key);

  // As Store::Range, but with this transaction's changes visible when options.revision is 0 or
  // base + 1. An older revision reads history.
  StatusOr<RangeResult> Range(const KeyRange& range, const RangeOptions& options);

  // Writes `key`; the caller has checked that a lease other than 0 exists. `lease` 0 detaches.
  void Put(std::string_view key, std::string_view value, LeaseId lease);

  // Deletes every live key in the range and returns their number. If `previous` is not null,
  // appends their rows to it in key order, which can fail with a storage error.
  StatusOr<int64_t> DeleteRange(const KeyRange& range, std::vector<Row>* previous = nullptr);

  // Makes the changes visible and notifies the lease attacher and event sink. Returns revision().
  Revision End();

 private:
  // A deletion can have a change for every key of the store, so a change is small and copies no
  // key. Its position in `changes_` is its sub revision.
  struct Change {
    // Points into the row of a put, or into the index, from which no compaction erases a live key.
    std::string_view key;
    SharedBytes row;         // A tombstone has none until it is published.
    LeaseId previous_lease;  // The key's lease before this change.
    uint32_t hash = 0;       // See RowHash.
    bool tombstone = false;
    bool existed = false;  // True if the key was live before this change.
  };
  friend class Store;

  RowRevision RevisionOf(const Change& change) const;
  // REQUIRES: `put` is not a tombstone.
  KeyMeta MetaOf(const Change& put) const;
  std::optional<KeyMeta> Lookup(std::string_view key) const;
  StatusOr<RangeResult> Read(const KeyRange& range, const RangeOptions& options) const;
  // Returns a tombstone for each live key of `range`, in key order.
  std::vector<Change> TombstonesFor(const KeyRange& range) const;
  const Change* FindChange(std::string_view key) const;
  void Remember(Change change);
  void MergeOwnChanges(const KeyRange& range, const RangeOptions& options,
                       RangeResult* result) const;

  Store* store_;
  Revision base_;
  std::vector<Change> changes_;
  // The number of leading changes whose keys ascend. These are all changes of a single write, a
  // range deletion or a lease revocation, and are found by binary search.
  size_t ascending_ = 0;
  // Maps the key of each other change to its latest change.
  std::map<std::string_view, size_t> latest_;
  OperationCounts counts_;
};

}  // namespace kvorum::mvcc
