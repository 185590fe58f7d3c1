#include "server/memory_limit.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/log/log.h"
#include "base/metrics/jemalloc.h"
#include "base/metrics/metrics.h"

namespace kvorum::server {
namespace {

// The remaining tenth is headroom for requests in progress.
constexpr double kReached = 0.9;
constexpr double kLeft = 0.87;
// Reserved memory is needed only briefly, so it may use the limit's tolerance.
constexpr double kPeak = 1.1;
// The gap between these exceeds the budget of range reads, so that those do not empty the cache.
constexpr double kLentUpTo = 0.65;
constexpr double kReclaimedAt = 0.8;
// An upper estimate, which covers the allocator's rounding and partly used pages.
constexpr int64_t kResidentPerBorrowedByte = 2;
// Rate-limits the warning, because the threshold can be crossed many times per second.
constexpr Duration kMemoryLogInterval = std::chrono::minutes(1);

metrics::Counter& refused = metrics::Default().AddCounter(
    "kvorum_memory_limit_refused_total",
    "Total number of requests rejected because of --memory-limit-bytes.");

}  // namespace

int64_t ResidentBytes() {
  static const int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  static const long page = sysconf(_SC_PAGESIZE);
  char text[128] = {};
  if (pread(file, text, sizeof(text) - 1, 0) <= 0) return 0;
  const char* const resident = std::strchr(text, ' ');  // It is the second field.
  return resident == nullptr ? 0 : std::strtoll(resident, nullptr, 10) * page;
}

void ReturnFreePages() {
  // 4096 is MALLCTL_ARENAS_ALL.
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
}

MemoryLimit::MemoryLimit(int64_t bytes, const Clock* clock, std::function<int64_t()> resident)
    : bytes_(bytes), peak_(kPeak), clock_(*clock), resident_(std::move(resident)) {}

void MemoryLimit::SetHardLimit(int64_t bytes) {
  if (!exists()) return;
  peak_ = std::clamp(static_cast<double>(bytes) / static_cast<double>(bytes_), 1.0, kPeak);
}

bool MemoryLimit::Reached() {
  if (bytes_ == 0) return false;
  const int64_t now = clock_.Now().time_since_epoch().count();
  int64_t next_check = next_check_.load(std::memory_order_relaxed);
  if (now >= next_check && next_check_.compare_exchange_strong(next_check, now + kInterval.count()))
    Measure();
  return reached_.load(std::memory_order_relaxed);
}

bool MemoryLimit::Refuses() {
  if (!Reached()) return false;
  CountRefusal();
  return true;
}

bool MemoryLimit::HasCapacityFor(int64_t bytes) {
  if (bytes_ == 0) return true;
  const int64_t left = static_cast<int64_t>(static_cast<double>(bytes_) * kReached) - resident_();
  if (!Reached() && bytes < left) return true;
  if (bytes < left + kResidentPerBorrowedByte * borrowed()) Reclaim();
  return false;
}

void MemoryLimit::Reclaim() {
  if (borrowed() > 0) reclaiming_.store(true);
}

void MemoryLimit::OnReturned() {
  borrowed_.store(0);
  reclaiming_.store(false);
}

std::optional<int64_t> MemoryLimit::SpareBytes() {
  const auto used = static_cast<double>(resident_() + reserved());
  const auto limit = static_cast<double>(bytes_);
  if (reclaiming() || used >= limit * kReclaimedAt) return std::nullopt;
  return static_cast<int64_t>(std::max(0.0, limit * kLentUpTo - used));
}

void MemoryLimit::CountRefusal() { refused.Add(); }

void MemoryLimit::Measure() {
  // Borrowed memory is returned before borrowed() drops, so this order never counts it.
  const int64_t lent = borrowed();
  const int64_t resident = resident_();
  const bool before = reached_.load(std::memory_order_relaxed);
  const int64_t reserved = reserved_.load(std::memory_order_relaxed);
  const auto limit = static_cast<double>(bytes_);
  const double counted = std::max(0.0, static_cast<double>(reserved) - limit * (peak_ - kReached));
  const bool reached =
      static_cast<double>(resident - lent) + counted >= limit * (before ? kLeft : kReached);
  reached_.store(reached, std::memory_order_relaxed);
  const int64_t now = clock_.Now().time_since_epoch().count();
  if (before || !reached || now < next_log_.load(std::memory_order_relaxed)) return;
  next_log_ = now + kMemoryLogInterval.count();
  LOG_WARN("memory usage is close to the limit; rejecting requests that need more memory",
           {"resident-bytes", resident}, {"memory-limit-bytes", bytes_},
           {"lease-expiry-bytes", reserved});
}

MemoryLimit& NoMemoryLimit() {
  static MemoryLimit* const none = new MemoryLimit(0, &SystemClock());
  return *none;
}

}  // namespace kvorum::server
