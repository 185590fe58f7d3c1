#pragma once
// CacheSizer lends the spare part of --memory-limit-bytes to the value cache, up to a quarter of
// the limit, and takes it back before anything else lacks memory (server/memory_limit.h).
//
// It takes the memory back by emptying the cache. The rows that a partial eviction would leave are
// scattered over the allocator's pages, so few of those could be returned to the kernel.
//
// Threads: Step runs on the `timers` thread, and evicts about a thousand rows at a time.

#include <cstdint>

#include "server/memory_limit.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class CacheSizer final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(50);
  // The cache borrows nothing until the memory has not been scarce for this long.
  static constexpr Duration kPause = std::chrono::seconds(10);

  // Both must outlive this. REQUIRES: memory->exists().
  CacheSizer(const StoreSlot& store, MemoryLimit* memory) : store_(store), memory_(*memory) {}

  TimePoint Step(TimePoint now) override;

 private:
  // Sets the cache's capacity. Returns false if the cache must be emptied.
  bool Resize(mvcc::Store& store, TimePoint now);

  const StoreSlot& store_;
  MemoryLimit& memory_;
  bool emptying_ = false;
  TimePoint paused_until_ = TimePoint::min();
};

}  // namespace kvorum::server
