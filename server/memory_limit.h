#pragma once
// MemoryLimit provides admission control based on the process's resident memory (RSS).
//
// Queues and caches have their own bounds, but the key index has none, and several bounds can be
// reached at once. Code that is about to allocate much memory therefore checks the limit first, and
// rejects or delays the request. Requests that free memory are always admitted.
//
// The value cache borrows memory that is spare (server/jobs/cache_sizer.h). Borrowed memory does
// not count towards Reached(), because it is about to be returned by then.
//
// The class is thread-safe. Reached() samples the RSS on the calling thread, at most once per
// kInterval.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/clock.h"

namespace kvorum::server {

// Returns the resident set size of this process, or 0 if it cannot be read.
int64_t ResidentBytes();
// Returns the allocator's free pages to the kernel now. Until then they count as resident, and only
// the threads of their own arena can reuse them.
void ReturnFreePages();

class MemoryLimit {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(5);

  // A limit of 0 `bytes` means unlimited. `clock` must outlive this object.
  MemoryLimit(int64_t bytes, const Clock* clock, std::function<int64_t()> resident = ResidentBytes);
  MemoryLimit(const MemoryLimit&) = delete;

  bool exists() const { return bytes_ > 0; }
  int64_t bytes() const { return bytes_; }
  // Sets the memory that work which cannot be refused, such as a lease expiry, may need at any
  // time. It may take the process to 110% of the limit, and any part beyond that counts as RSS.
  void Reserve(int64_t bytes) { reserved_.store(bytes, std::memory_order_relaxed); }
  int64_t reserved() const { return reserved_.load(std::memory_order_relaxed); }
  // Lowers those 110% to `bytes`, at which the kernel kills the process, but not below 100%.
  // REQUIRES: No other thread uses this object yet.
  void SetHardLimit(int64_t bytes);
  // Returns true once the RSS reaches 90% of the limit, and until it falls below 87%.
  bool Reached();
  // Like Reached(), but also counts a rejection. The caller rejects its request if this is true.
  bool Refuses();
  // Returns false if Reached(), or if `bytes` more would take the RSS to 90%. If they may fit
  // without the borrowed memory, it calls Reclaim, and the caller should try again.
  bool HasCapacityFor(int64_t bytes);
  // Counts a request that the caller rejects because of the limit.
  void CountRefusal();

  // Returns the memory that remains below 65% of the limit, which may be 0. Returns nullopt from
  // 80%, or while reclaiming(): all borrowed memory must then be returned. Reserved memory counts.
  std::optional<int64_t> SpareBytes();
  // Requests the return of any borrowed memory. reclaiming() is true until OnReturned.
  void Reclaim();
  bool reclaiming() const { return reclaiming_.load(); }
  void OnReturned();
  void SetBorrowed(int64_t bytes) { borrowed_.store(bytes); }
  int64_t borrowed() const { return borrowed_.load(); }

 private:
  void Measure();

  const int64_t bytes_;
  double peak_;  // The multiple of `bytes_` that the RSS may reach with the reserved memory.
  const Clock& clock_;
  const std::function<int64_t()> resident_;
  std::atomic<int64_t> next_check_ = 0;  // The earliest time of the next sample.
  std::atomic<bool> reached_ = false;
  std::atomic<int64_t> reserved_ = 0;
  std::atomic<int64_t> borrowed_ = 0;
  std::atomic<bool> reclaiming_ = false;
  std::atomic<int64_t> next_log_ = 0;  // The earliest time of the next warning.
};

// Returns a shared instance without a limit.
MemoryLimit& NoMemoryLimit();

}  // namespace kvorum::server
