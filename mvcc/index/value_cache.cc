#include "mvcc/index/value_cache.h"

namespace kvorum::mvcc {

const SharedBytes& ValueCache::Get(const KeyIndex& key) {
  const KeyIndex::CacheSlot& slot = key.cache();
  if (slot.position < 0) return slot.row;
  // Store only on a change, to avoid cache line contention between readers.
  if (!slot.used.load(std::memory_order_relaxed)) slot.used.store(true, std::memory_order_relaxed);
  return slot.row;
}

void ValueCache::Put(KeyIndex& key, SharedBytes row) {
  Remove(key);
  const int64_t cost = Cost(row);
  if (row.empty() || cost > capacity_bytes_ / 64) return;
  EvictFor(cost);
  PutIfSpaceIsFree(key, std::move(row));
}

void ValueCache::PutIfSpaceIsFree(KeyIndex& key, SharedBytes row) {
  KeyIndex::CacheSlot& slot = key.cache();
  if (slot.position >= 0 || row.empty()) return;
  const int64_t cost = Cost(row);
  if (bytes_ + cost > capacity_bytes_) return;
  bytes_ += cost;
  slot.position = static_cast<int32_t>(clock_.size());
  slot.row = std::move(row);
  slot.used.store(false, std::memory_order_relaxed);
  clock_.push_back(&key);
}

void ValueCache::Remove(KeyIndex& key) {
  KeyIndex::CacheSlot& slot = key.cache();
  if (slot.position < 0) return;
  bytes_ -= Cost(slot.row);
  slot.row = SharedBytes();
  // Move the last element of `clock_` into the vacated position.
  KeyIndex* last = clock_.back();
  clock_[slot.position] = last;
  last->cache().position = slot.position;
  clock_.pop_back();
  slot.position = -1;
}

bool ValueCache::ForgetUnread(size_t limit) {
  for (; limit > 0 && forgetting_ < clock_.size(); --limit) {
    KeyIndex& key = *clock_[forgetting_];
    if (key.cache().used.exchange(false, std::memory_order_relaxed)) {
      ++forgetting_;
    } else {
      Remove(key);  // Moves another key into this position.
    }
  }
  if (forgetting_ < clock_.size()) return true;
  forgetting_ = 0;
  if (clock_.capacity() > 4 * clock_.size()) clock_.shrink_to_fit();
  return false;
}

void ValueCache::EvictFor(int64_t bytes) {
  while (bytes_ + bytes > capacity_bytes_ && !clock_.empty()) {
    if (hand_ >= clock_.size()) hand_ = 0;
    KeyIndex& candidate = *clock_[hand_];
    if (candidate.cache().used.exchange(false, std::memory_order_relaxed)) {
      ++hand_;
    } else {
      Remove(candidate);
    }
  }
}

}  // namespace kvorum::mvcc
