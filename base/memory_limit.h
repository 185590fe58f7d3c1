#pragma once
// MemoryLimit: whether the process has as much memory as it may have.
//
// Queues and caches have bounds of their own. The index has none, and several bounds may be reached
// at once. So whoever is about to take much more asks here first, and refuses the request or puts
// it off. Requests that give memory back are always let through.
//
// Thread-safe. The process is looked at once in kInterval at most, by the one who asks.

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/clock.h"

namespace kvorum {

// Of this process, as the kernel counts it.
int64_t ResidentBytes();

class MemoryLimit {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(5);

  // 0: there is none. `clock` outlives it.
  MemoryLimit(int64_t bytes, const Clock* clock, std::function<int64_t()> resident = ResidentBytes);
  MemoryLimit(const MemoryLimit&) = delete;

  bool exists() const { return bytes_ > 0; }
  // From nine tenths of the limit on, until a little less is taken.
  bool Reached();
  // The same, for one who then refuses a request: it is counted.
  bool Refuses();
  // Returns false if Reached(), or if it would be true with `bytes` more.
  bool HasRoomFor(int64_t bytes);
  // Counts a request that the caller rejects because of the limit.
  void CountRefusal();

 private:
  void Look();

  const int64_t bytes_;
  const Clock& clock_;
  const std::function<int64_t()> resident_;
  std::atomic<int64_t> look_at_ = 0;  // not before
  std::atomic<bool> reached_ = false;
  std::atomic<int64_t> say_at_ = 0;  // not before
};

// For those who have none.
MemoryLimit& NoMemoryLimit();

}  // namespace kvorum
