#pragma once
// ValueCache caches the newest row of each key, up to a capacity in bytes.
//
// A row is stored in its key's KeyIndex::CacheSlot, so a hit needs no second lookup. Eviction uses
// the CLOCK algorithm: readers mark the rows that they use, and the hand clears marks until it
// finds an unmarked row. A put replaces the key's row and a deletion removes it. ForgetUnread also
// evicts unread rows while the cache is below capacity, so a burst of writes or a large range read
// does not hold memory permanently.
//
// While the cache may borrow memory beyond its own capacity, it fills that with any row, and keeps
// the unread ones.
//
// Guarded by the store's lock: shared for Get and SetCapacity, whose stores are atomic, and
// exclusive for other changes.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/bytes.h"
#include "mvcc/index/key_index.h"

namespace kvorum::mvcc {

class ValueCache {
 public:
  // Overhead per cached row: the slot, the string and the control block.
  static constexpr int64_t kEntryOverheadBytes = 96;
  static constexpr size_t kWrittenRowBytes = 4 << 10;

  // An eviction passes at most this many rows that are in use, which bounds its hold of the lock.
  static constexpr int kMaxSparedRows = 1000;

  explicit ValueCache(int64_t capacity_bytes)
      : own_bytes_(capacity_bytes), capacity_bytes_(capacity_bytes) {}

  // Sets the capacity, but not below the constructor's. Any excess is borrowed. It evicts nothing.
  void SetCapacity(int64_t bytes) { capacity_bytes_.store(std::max(bytes, own_bytes_)); }

  // Returns the key's newest row, or empty bytes on a miss.
  static const SharedBytes& Get(const KeyIndex& key);
  // Caches `row`, evicting others if necessary. It is not cached if the next kMaxSparedRows rows
  // are in use. A row over 1/64 of the cache's own capacity only fills borrowed memory.
  void Put(KeyIndex& key, SharedBytes row);
  // Like Put, for a row that was just written. A large row only fills borrowed memory: fetching it
  // costs little compared with sending it, and it would evict many others.
  void PutWritten(KeyIndex& key, const SharedBytes& row);
  // Like Put, but never evicts, so that a large scan does not displace hot rows.
  void PutIfSpaceIsFree(KeyIndex& key, SharedBytes row);
  void Remove(KeyIndex& key);
  // Evicts up to `limit` rows, whether they are in use or not. Returns them, so that the caller can
  // free them outside the lock.
  std::vector<SharedBytes> Drop(size_t limit);
  // Continues a sweep over the cache by up to `limit` rows, evicting those not read since the
  // previous sweep. Returns false when the sweep is complete.
  bool ForgetUnread(size_t limit);
  // Returns false if the cache is nearly full.
  bool HasCapacity() const { return bytes_ + capacity() / 64 < capacity(); }

  int64_t bytes() const { return bytes_; }
  int64_t entries() const { return static_cast<int64_t>(clock_.size()); }

 private:
  int64_t capacity() const { return capacity_bytes_.load(std::memory_order_relaxed); }
  bool may_borrow() const { return capacity() > own_bytes_; }
  void EvictFor(int64_t bytes);
  static int64_t Cost(const SharedBytes& row) {
    return static_cast<int64_t>(row.size()) + kEntryOverheadBytes;
  }

  const int64_t own_bytes_;
  std::atomic<int64_t> capacity_bytes_;
  int64_t bytes_ = 0;
  std::deque<KeyIndex*> clock_;  // A vector would be copied under the lock as it grows.
  size_t hand_ = 0;
  size_t forgetting_ = 0;  // The position at which ForgetUnread resumes.
};

}  // namespace kvorum::mvcc
