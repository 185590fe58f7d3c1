#include "base/sharded_counter.h"

#include <cstdlib>

namespace kvorum {

void ShardedCounter::Add(int64_t n) {
  Shard& shard = shards_.local();
  absl::MutexLock lock(&shard.mutex);
  (n < 0 ? shard.removed : shard.added).fetch_add(static_cast<uint64_t>(std::abs(n)));
  const auto amount = static_cast<int64_t>(shard.added.load() - shard.removed.load());
  if (std::abs(amount - shard.reported) <= batch_) return;
  reported_.fetch_add(amount - shard.reported);
  shard.reported = amount;
}

// Removals are read first, so that none is counted without the addition that it undoes.
int64_t ShardedCounter::Sum() const {
  uint64_t sum = 0;
  shards_.ForEachInUse([&sum](const Shard& shard) { sum -= shard.removed.load(); });
  shards_.ForEachInUse([&sum](const Shard& shard) { sum += shard.added.load(); });
  return static_cast<int64_t>(sum);
}

}  // namespace kvorum
