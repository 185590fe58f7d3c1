#include "base/sharded.h"

#include <algorithm>
#include <atomic>

namespace kvorum {
namespace {

constinit std::atomic<size_t> threads_with_shard = 0;
constinit thread_local size_t shard_of_thread = kShards;  // kShards until one is assigned.

}  // namespace

size_t ThisShard() {
  if (shard_of_thread == kShards) shard_of_thread = threads_with_shard.fetch_add(1) % kShards;
  return shard_of_thread;
}

size_t ShardsInUse() { return std::min(threads_with_shard.load(), kShards); }

}  // namespace kvorum
