#include "server/wait/request_id.h"

namespace kvorum::server {
namespace {

constexpr int kSuffixBits = 48;
constexpr int kCounterBits = 8;
constexpr uint64_t kSuffixMask = (uint64_t{1} << kSuffixBits) - 1;

uint64_t UnixMillis(WallTime t) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count();
}

uint64_t NextSuffix(std::atomic<uint64_t>& counter) {
  return (counter.fetch_add(1, std::memory_order_relaxed) + 1) & kSuffixMask;
}

}  // namespace

RequestIdGenerator::RequestIdGenerator(MemberId member, WallTime now, uint64_t random)
    : prefix_(member.value() << kSuffixBits),
      requests_(random & (kSuffixMask >> 1)),  // IDs must ascend, so they must not wrap.
      leases_(UnixMillis(now) << kCounterBits) {}

uint64_t RequestIdGenerator::Next() { return prefix_ | NextSuffix(requests_); }

LeaseId RequestIdGenerator::NextLeaseId() {
  while (true) {
    const auto id = static_cast<int64_t>((prefix_ | NextSuffix(leases_)) & ~(uint64_t{1} << 63));
    if (id != 0) return LeaseId(id);
  }
}

}  // namespace kvorum::server
