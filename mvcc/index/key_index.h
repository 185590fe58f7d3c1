#pragma once
// KeyIndex holds the uncompacted revisions of one key in memory.
//
// A key's history consists of generations. Each begins with a put and ends with a deletion
// (tombstone). All generations share one list of entries, oldest first:
//
//   put 1.0, put 2.0, delete 3.0, put 4.0, delete 5.0
//   entries        1.0  2.0  3.0t | 4.0  5.0t |
//   at revision 2  modified 2.0, created 1, version 2
//   at revision 3  not there                            at revision 4  modified 4.0, version 1
//
// Compaction at C drops every generation that ended before C. In the first remaining generation it
// keeps the newest revision <= C (even a tombstone exactly at C) and all later revisions:
//
//   Compact(2)     2.0  3.0t | 4.0  5.0t |              2.0 still has version 2
//   Compact(4)     4.0  5.0t |
//   Compact(5)     5.0t |
//   Compact(6)     nothing: the key leaves the index
//
// Only the first generation can therefore lack its beginning. Its create revision and the version
// of its first entry are stored; for later generations they are derived from the entries. Follows
// etcd server/storage/mvcc/key_index.go.

#include <absl/container/inlined_vector.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

// A put as the index stores it.
struct IndexPut {
  RowRevision revision;
  Revision created;
  int64_t version = 0;
  LeaseId lease;
  uint32_t row_bytes = 0;  // Size of the row's value.
  uint32_t row_hash = 0;
};

// Not thread-safe. The store's lock guards it.
class KeyIndex {
 public:
  struct Entry {
    int64_t main;
    uint32_t sub : 31;
    uint32_t tombstone : 1;
    uint32_t row_bytes;  // 0 for a tombstone, whose row holds only the key.

    RowRevision revision() const { return {Revision(main), static_cast<int64_t>(sub)}; }
  };
  static_assert(sizeof(Entry) == 16);
  using Entries = absl::InlinedVector<Entry, 1>;
  using Dropped = std::function<void(const Entry&)>;

  explicit KeyIndex(std::string_view key) : key_(key) {}

  const std::string& key() const { return key_; }
  // Returns true if no entries remain. The key must then be erased from the index.
  bool empty() const { return entries_.empty(); }
  // Returns true if the key exists at the newest revision.
  bool live() const { return !entries_.empty() && !entries_.back().tombstone; }
  // REQUIRES: !empty().
  RowRevision modified() const { return entries_.back().revision(); }
  size_t size() const { return entries_.size(); }
  // Returns the memory used, excluding the cached row.
  size_t memory_bytes() const;

  // REQUIRES: put.revision > modified(); created and version continue the generation.
  void Put(const IndexPut& put);
  // Records a deletion. Without a live generation the tombstone forms its own, which happens when
  // loading a history whose beginning was compacted. REQUIRES: revision > modified().
  void Tombstone(const RowRevision& revision);

  // Returns the key's metadata at main revision `at`, or nullopt if the key did not exist then.
  std::optional<KeyMeta> Find(Revision at) const;
  // Returns the put that Find describes, or null. Unlike Find, it never walks a generation.
  const Entry* PutAt(Revision at) const;
  // Like Find at the newest revision, in O(1).
  std::optional<KeyMeta> Latest() const;

  // Returns the number of leading entries with main <= `at`.
  size_t CountUpTo(Revision at) const;
  // Returns the number of leading entries that a compaction at `at` drops. Entries added later do
  // not change the result.
  size_t CountDropped(Revision at) const;
  // Drops the oldest `n` entries. Returns any buffer that is no longer needed, so that the caller
  // can free it outside the lock: it can be megabytes for a key with a long history.
  Entries DropOldest(size_t n);
  // Combines CountDropped and DropOldest, and calls `dropped` for each dropped entry.
  void Compact(Revision at, const Dropped& dropped);
  // Drops all entries and calls `dropped` for each.
  void DropAll(const Dropped& dropped);
  // Returns the revision <= `at` that Compact(at) would keep, for use in a hash at `at`. Returns
  // nullopt if there is none or it is a tombstone.
  std::optional<RowRevision> KeptForHash(Revision at) const;

  const Entries& entries() const { return entries_; }
  // Returns the number of bytes that `entry` contributes to the store's logical size.
  int64_t RowBytes(const Entry& entry) const;

  // The hash of the newest put's row; see store/key_digest.h.
  uint32_t row_hash() const { return row_hash_; }
  void set_row_hash(uint32_t hash) { row_hash_ = hash; }

  // The value cache's slot for the row of the newest revision; see value_cache.h.
  struct CacheSlot {
    SharedBytes row;
    int32_t position = -1;  // Index in the cache's CLOCK list, or -1 if not cached.
    mutable std::atomic<bool> used{false};
  };
  CacheSlot& cache() { return cache_; }
  const CacheSlot& cache() const { return cache_; }
  // Prefetches the data that a scan will read into the CPU cache.
  void Prefetch() const {
    __builtin_prefetch(key_.data());
    if (!entries_.empty()) __builtin_prefetch(&entries_.back());
    cache_.row.Prefetch();
  }

 private:
  KeyMeta MetaOf(size_t i) const;

  std::string key_;
  Entries entries_;
  // The create revision of the first generation, and the version of entries_[0].
  Revision first_created_;
  int64_t first_version_ = 0;
  // The metadata of the newest put.
  Revision last_created_;
  int64_t last_version_ = 0;
  LeaseId lease_;
  uint32_t row_hash_ = 0;
  CacheSlot cache_;
};

}  // namespace kvorum::mvcc
