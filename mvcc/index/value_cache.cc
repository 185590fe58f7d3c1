#include "mvcc/index/value_cache.h"

#include <algorithm>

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
  const bool may_evict = cost <= own_bytes_ / 64;
  if (row.empty() || (!may_evict && !may_borrow())) return;
  if (may_evict) EvictFor(cost);
  PutIfSpaceIsFree(key, std::move(row));
}

void ValueCache::PutWritten(KeyIndex& key, const SharedBytes& row) {
  if (row.size() <= kWrittenRowBytes) return Put(key, row);
  Remove(key);
  if (may_borrow()) PutIfSpaceIsFree(key, row);
}

void ValueCache::PutIfSpaceIsFree(KeyIndex& key, SharedBytes row) {
  KeyIndex::CacheSlot& slot = key.cache();
  if (slot.position >= 0 || row.empty()) return;
  const int64_t cost = Cost(row);
  if (bytes_ + cost > capacity()) return;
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

std::vector<SharedBytes> ValueCache::Drop(size_t limit) {
  std::vector<SharedBytes> rows;
  while (rows.size() < limit && !clock_.empty()) {
    rows.push_back(clock_.back()->cache().row);
    Remove(*clock_.back());
  }
  return rows;
}

bool ValueCache::ForgetUnread(size_t limit) {
  if (may_borrow()) return false;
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
  return false;
}

void ValueCache::EvictFor(int64_t bytes) {
  // A cache that may no longer borrow can be far above its capacity until it is dropped.
  const int64_t target = std::max(capacity(), bytes_) - bytes;
  for (int spared = 0; bytes_ > target && spared < kMaxSparedRows && !clock_.empty();) {
    if (hand_ >= clock_.size()) hand_ = 0;
    KeyIndex& candidate = *clock_[hand_];
    if (candidate.cache().used.exchange(false, std::memory_order_relaxed)) {
      ++hand_;
      ++spared;
    } else {
      Remove(candidate);
    }
  }
}

}  // namespace kvorum::mvcc
