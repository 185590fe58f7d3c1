#pragma once
// ValueCache: the rows of keys' newest revisions, hung on the index, up to a number of bytes.
//
// A row sits in its key's KeyIndex::CacheSlot, so a reader that found the key has the value: a hit
// is a copied pointer. Eviction is by clock: each reader marks what it uses, the hand passes over
// marked rows once and takes the first unmarked. The cache only knows a key's newest row: a put
// replaces it, a deletion removes it. Rows that nobody reads leave after a while though there is
// room, so that a burst of writes or a long list does not take memory for good (ForgetUnread).
//
// Guarded by the store's lock: shared for Get (marking is an atomic store), exclusive for the rest.

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "mvcc/key_index.h"

namespace kvorum::mvcc {

class ValueCache {
 public:
  // Bytes an entry costs beside its row: slot, string, control block.
  static constexpr int64_t kEntryOverheadBytes = 96;
  static constexpr size_t kWrittenRowBytes = 64 << 10;

  explicit ValueCache(int64_t capacity_bytes) : capacity_bytes_(capacity_bytes) {}

  // The newest row if it is here; empty bytes otherwise.
  static SharedBytes Get(const KeyIndex& key);
  // Makes `row` the cached one, evicting others for it. A row above a 64th of the capacity is not
  // kept.
  void Put(KeyIndex& key, SharedBytes row);
  // The same for a row that a put has made. A large one is left out until somebody reads it: to
  // fetch it then costs little beside sending it, and here it would push many others out.
  void PutWritten(KeyIndex& key, const SharedBytes& row) {
    Put(key, row.size() <= kWrittenRowBytes ? row : SharedBytes());
  }
  // As Put, but only into free room: what a long scan read must not displace what is used.
  void PutIfRoom(KeyIndex& key, SharedBytes row);
  void Remove(KeyIndex& key);
  // Goes on through all rows, `most` of them now, and removes those that nobody has read since it
  // last came by. False: this was the last part of the round.
  bool ForgetUnread(size_t most);
  // False when next to nothing fits without eviction.
  bool HasRoom() const { return bytes_ + capacity_bytes_ / 64 < capacity_bytes_; }

  int64_t bytes() const { return bytes_; }
  int64_t entries() const { return static_cast<int64_t>(clock_.size()); }

 private:
  void MakeRoom(int64_t bytes);
  static int64_t Cost(const SharedBytes& row) {
    return static_cast<int64_t>(row.size()) + kEntryOverheadBytes;
  }

  const int64_t capacity_bytes_;
  int64_t bytes_ = 0;
  std::vector<KeyIndex*> clock_;
  size_t hand_ = 0;
  size_t forgetting_ = 0;  // where ForgetUnread goes on
};

}  // namespace kvorum::mvcc
