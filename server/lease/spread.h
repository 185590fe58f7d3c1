#pragma once
// Spreads out lease expiries that a promotion has bunched together. Follows etcd
// server/lease/lessor.go Promote.

#include <vector>

#include "base/clock.h"
#include "server/lease/expiry_queue.h"

namespace kvorum::server {

// Maximum number of expired leases revoked per second. It is 20 times etcd's leaseRevokeRate, at
// which 50,000 simultaneous expiries take 50 s.
inline constexpr int64_t kLeaseRevokeRate = 20'000;
// A promotion spreads expiries if there are at least kSpreadFromLeases leases. The target rate
// leaves part of the revocation rate for other expiries.
inline constexpr size_t kSpreadFromLeases = 1000;
inline constexpr int64_t kSpreadPerSecond = 3 * kLeaseRevokeRate / 4;

// Returns time + d, capped just below kNeverExpires, because a TTL can be centuries long.
TimePoint SaturatingAdd(TimePoint time, Duration d);

// A lease whose expiry is postponed.
struct PushedOut {
  LeaseId id;
  TimePoint from;
  TimePoint to;  // Later than `from`.
};

// Returns the postponements needed so that at most kSpreadPerSecond leases expire in any second.
// Has no side effects.
std::vector<PushedOut> SpreadExpiries(std::vector<ExpiryQueue::Entry> expiries);

}  // namespace kvorum::server
