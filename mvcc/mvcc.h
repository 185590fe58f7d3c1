#pragma once
// The mvcc module stores the replicated state: a multi-version key space and etcd's other buckets.
//
// Every change gets a revision. Any uncompacted revision can be read, counted, hashed and replayed
// as events. The state is a pure function of the applied Raft log. A "row" is one key-value record
// in a bucket; in the `key` bucket, each row is one revision of one key.
//
// A put passes through these components, which Store (store.h) ties together. WriteTxn
// (store_txn.h) collects the changes of one Raft entry. TreeIndex (tree_index.h) maps each key to a
// KeyIndex, its revisions in memory. PendingRows holds rows not yet written to the Backend
// (backend/backend.h), which implements buckets on RocksDB. The EventSink passes the changes to the
// watch stage.
//
// The caller must do the following, in this order, on the apply thread:
//   1. For each committed entry, call Store::Begin, make the changes and call WriteTxn::End. Write
//      to other buckets through backend().batch(), and compact through Store::Compact.
//   2. After each batch of entries, call Store::Commit(index, term, conf state), which is exactly
//      one backend write. ResourceExhausted (disk full) loses nothing: retry Commit before applying
//      another entry. On any other error, exit the process.
//   3. Call RequestFlush periodically. FlushedIndex() then reports what survives a crash.
// The maintenance thread calls Compactor::Step (compaction.h) until it is idle.
//
// Invariants:
//   1. Readers see the changes of a Raft entry atomically. WriteTxn::End advances the current
//      revision only when all of them are in the index and the pending rows.
//   2. Every row in the index is readable from the value cache, the pending rows or the backend.
//      Commit writes to the backend before it clears the pending rows.
//   3. A read at revision R is exact if R was not compacted when the read began. A compaction
//      removes nothing from the index or the disk until all reads that began before it was applied
//      have ended.
//   4. Code that scans rows instead of the index skips logically dead rows (those with revision <=
//      C that compaction C does not keep), so the progress of the physical purge is not observable.
//   5. The EventSink receives changes after they are visible, in revision order, with compactions
//      in the same sequence.
//
// One apply thread writes, any number of threads read, and one maintenance thread compacts. The
// state up to FlushedIndex() is durable and is always a prefix of whole batches; later entries are
// replayed from the Raft log. Other modules handle leases (this one only notifies a LeaseAttacher),
// watchers, sorting, revision filters, permissions and the quota.
//
// Follows etcd server/storage/mvcc (kvstore.go, kvstore_txn.go, index.go, key_index.go, hash.go).

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/key_value_view.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

// Errors in a client's request. Storage failures are reported as a Status instead, and mean that
// this member can no longer be trusted and must stop.
enum class Error {
  kNone,
  kCompacted,       // The revision is below the compacted revision.
  kFutureRevision,  // The revision is above the current revision.
};

// The compacted revision of a store that was never compacted.
inline constexpr Revision kNeverCompacted{-1};
// The current revision of a fresh store.
inline constexpr Revision kFirstRevision{1};

// A key range in etcd's notation. The views must outlive the call that receives them.
struct KeyRange {
  std::string_view key;
  // An empty `end` selects only `key`, and a single zero byte selects every key >= `key`. Otherwise
  // the range is [key, end), which is empty if end <= key.
  std::string_view end = {};

  bool single() const { return end.empty(); }
  bool unbounded() const { return end.size() == 1 && end[0] == '\0'; }
  bool Contains(std::string_view k) const {
    if (single()) return k == key;
    return k >= key && (unbounded() || k < end);
  }
};

struct Row {
  RowRevision revision;
  SharedBytes bytes;  // A canonical KeyValue.
};

// A response refers to a row of at least this size, and holds a copy of a smaller one.
inline constexpr size_t kSharedRowBytes = 4 << 10;

// A field of a row that the index holds.
enum class RowField : uint8_t { kKey, kCreated, kModified, kVersion };

struct RangeOptions {
  int64_t limit = 0;     // Maximum number of rows; unlimited if <= 0.
  Revision revision{0};  // The current revision if <= 0.
  bool count_only = false;
  bool uncounted = false;  // Leaves RangeResult::count at 0, so the scan can stop at `limit`.
  // Omits the value and the lease from each row, so the read is served from the index alone.
  bool keys_only = false;
  // The limit selects the rows in which this field is lowest, and of equal ones the first keys. For
  // another field than the key, the read visits the whole range, and may return a few more rows.
  RowField lowest = RowField::kKey;

  bool ranks() const { return lowest != RowField::kKey && limit > 0 && !count_only; }
  RangeOptions WithoutLimit() const {
    RangeOptions all = *this;
    all.limit = 0;
    return all;
  }
};

struct RangeResult {
  Error error = Error::kNone;  // If set, only `current` is meaningful.
  std::vector<Row> rows;       // In ascending key order.
  int64_t count = 0;           // Live keys in the range, regardless of the limit.
  Revision current;            // The store's revision when the read began.
};

// The amount of data that a range read returns.
struct RangeSize {
  int64_t rows = 0;
  int64_t bytes = 0;
  int64_t keys_visited = 0;  // Index keys visited to compute the size.
  int64_t largest_row_bytes = 0;
};

// Removes the bound on the keys that Store::MeasureRange visits.
inline constexpr int64_t kAllKeys = int64_t{1} << 62;

// The metadata that the index holds for a live key.
struct KeyMeta {
  RowRevision modified;
  Revision created;
  int64_t version = 0;
  LeaseId lease;  // 0 unless the requested revision is the key's latest.
};

enum class EventType : uint8_t { kPut, kDelete };

struct Event {
  EventType type = EventType::kPut;
  RowRevision revision;
  // For a put, the canonical KeyValue. For a delete, the tombstone's row, which has only the key;
  // the client receives it with mod_revision = revision.main.
  SharedBytes row;
  // The key's revision just before this change, if it was live: ReadRow(*previous) is prev_kv. Not
  // set in events read back by ReadEvents.
  std::optional<RowRevision> previous;
  // The row at `previous` if it was in the value cache, otherwise empty.
  SharedBytes previous_row;
};

// All events of one revision, or one compaction.
struct EventBatch {
  Revision revision;
  std::vector<Event> events;
  // Set instead of `events`: at this point in the sequence, the store was compacted at this
  // revision.
  std::optional<Revision> compacted;
  // Set instead of `events` for a large deletion. The sink reads them from the store.
  bool spilled = false;
};

// Receives the store's changes after they are visible to readers. The watch stage implements it.
// Methods are called on the apply thread and must not block.
class EventSink {
 public:
  virtual ~EventSink() = default;
  // Queues `batch`. Delivery may be deferred until the next Flush.
  virtual void Publish(EventBatch batch) = 0;
  // Signals that the events published so far have been committed to the backend.
  virtual void Flush() = 0;
};

// Tracks which keys are attached to a lease; server/lease implements it. It is called on the apply
// thread, and by Store::Open for the keys that it loads. The store does not validate the lease.
class LeaseAttacher {
 public:
  virtual ~LeaseAttacher() = default;
  virtual void Attach(LeaseId lease, std::string_view key) = 0;
  virtual void Detach(LeaseId lease, std::string_view key) = 0;
};

}  // namespace kvorum::mvcc
