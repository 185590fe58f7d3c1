#pragma once
// Per-thread shards, for state that every request updates.
//
// A cache line that all CPUs write limits throughput, even without a lock. Such state is therefore
// split into kShards parts, and each thread writes only the part that ThisShard() selects. Threads
// get their shards in turn, so they share one only after kShards threads have run. A shard must
// still be thread-safe, but is almost never contended.

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

namespace kvorum {

inline constexpr size_t kCacheLineBytes = 64;
inline constexpr size_t kShards = 64;

// Returns the calling thread's shard, which is below kShards and never changes.
size_t ThisShard();

// Returns a number above the shard of every thread that has called ThisShard(). The two calls are
// sequentially consistent.
size_t ShardsInUse();

// Holds one value-initialized T per shard, each on its own cache lines.
template <typename T>
class Sharded {
 public:
  T& local() const { return (*this)[ThisShard()]; }
  T& operator[](size_t shard) const { return (*slots_)[shard].value; }

  // Calls `visit(T&)` for each shard that local() may have returned.
  template <typename Visitor>
  void ForEachInUse(Visitor visit) const {
    for (size_t shard = 0, end = ShardsInUse(); shard < end; ++shard) visit((*this)[shard]);
  }

 private:
  struct alignas(kCacheLineBytes) Slot {
    T value{};
  };
  using Slots = std::array<Slot, kShards>;

  const std::unique_ptr<Slots> slots_ = std::make_unique<Slots>();
};

// Like Sharded, but allocates its 4 KiB or more at the first call of local().
template <typename T>
class LazySharded {
 public:
  LazySharded() = default;
  LazySharded(const LazySharded&) = delete;
  ~LazySharded() { delete shards_.load(); }

  T& local() {
    Sharded<T>* shards = shards_.load(std::memory_order_acquire);
    if (shards == nullptr) {
      auto made = std::make_unique<Sharded<T>>();
      if (shards_.compare_exchange_strong(shards, made.get())) shards = made.release();
    }
    return shards->local();
  }
  template <typename Visitor>
  void ForEachInUse(Visitor visit) const {
    if (const Sharded<T>* shards = shards_.load()) shards->ForEachInUse(visit);
  }

 private:
  std::atomic<Sharded<T>*> shards_ = nullptr;
};

// Shares ownership of an object, with a separate reference count per shard. As with a shared_ptr,
// the const methods are thread-safe.
template <typename T>
class ShardedPtr {
 public:
  ShardedPtr() = default;
  explicit ShardedPtr(std::shared_ptr<T> object) : object_(std::move(object)) {
    for (std::shared_ptr<T>& handle : handles_) {
      handle = std::shared_ptr<T>(std::make_shared<Owner>(Owner{object_}), object_.get());
    }
  }

  // Returns a pointer whose copies use this shard's reference count. They keep the object alive.
  // Do not make a weak_ptr from it, which could expire before the object does.
  const std::shared_ptr<T>& local() const { return handles_[ThisShard()]; }
  std::weak_ptr<T> weak() const { return object_; }
  T* get() const { return object_.get(); }
  T* operator->() const { return get(); }

 private:
  // The alignment gives each reference count its own cache line.
  struct alignas(kCacheLineBytes) Owner {
    std::shared_ptr<T> object;
  };

  std::shared_ptr<T> object_;
  std::array<std::shared_ptr<T>, kShards> handles_;
};

}  // namespace kvorum
