#pragma once
// ShardedCounter counts an amount that many threads add and remove, such as the bytes in use, and
// compares it with a limit without visiting every shard.
//
// Each shard reports its amount to a shared total only when it has changed by more than a batch.
// That total gives an upper bound, and the shards are summed only if the bound exceeds the limit.
//
// A thread that calls Add and then Exceeds sees the additions of all threads that did so before, so
// concurrent threads cannot pass a limit together. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>

#include "base/sharded.h"

namespace kvorum {

class ShardedCounter {
 public:
  // `limit` is the largest amount that the caller compares with. It only determines the batch size:
  // UpperBound() is at most half of `limit` above the amount.
  explicit ShardedCounter(int64_t limit) : batch_(limit / static_cast<int64_t>(4 * kShards)) {}

  // `n` may be negative. Any thread may remove what another has added.
  void Add(int64_t n);

  // Returns the amount. During concurrent changes the result may be too high, but never too low.
  int64_t Sum() const;
  // Returns a number that is not below the amount, without visiting the shards.
  int64_t UpperBound() const {
    const int64_t reported = reported_.load();
    return reported + batch_ * static_cast<int64_t>(ShardsInUse());
  }
  bool Exceeds(int64_t limit) const { return UpperBound() > limit && Sum() > limit; }

 private:
  struct Shard {
    absl::Mutex mutex;  // Serializes changes. Sum reads the totals without it.
    // The difference of these totals is correct even after they wrap around.
    std::atomic<uint64_t> added = 0;
    std::atomic<uint64_t> removed = 0;
    int64_t reported ABSL_GUARDED_BY(mutex) = 0;  // This shard's part of `reported_`.
  };

  const int64_t batch_;
  LazySharded<Shard> shards_;
  std::atomic<int64_t> reported_ = 0;
};

}  // namespace kvorum
