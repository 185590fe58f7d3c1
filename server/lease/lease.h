#pragma once
// Lease is the replicated state of one lease. This file also defines its record in the store.

#include <absl/container/btree_set.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

inline constexpr int64_t kMaxLeaseTtlSeconds = 9'000'000'000;

// The expiry time of every lease on a member that is not the leader.
inline constexpr TimePoint kNeverExpires = TimePoint::max();

struct Lease {
  LeaseId id;
  int64_t ttl_seconds = 0;        // The granted TTL.
  int64_t remaining_seconds = 0;  // Remaining TTL at the last checkpoint; 0 if there is none.
  // Ascending, which is the order in which revocation deletes them.
  absl::btree_set<std::string> keys;
  int64_t key_bytes = 0;  // The total length of `keys`.

  // Returns the memory that the revocation needs, or 0 if that is too little to plan for.
  int64_t RevocationBytes() const;
  int64_t effective_ttl_seconds() const {
    return remaining_seconds > 0 ? remaining_seconds : ttl_seconds;
  }
  // Returns the duration from which a new expiry is computed. It is clamped, because records and
  // entries written by other members may hold values that overflow a Duration.
  Duration rest() const {
    return std::chrono::seconds(std::min(effective_ttl_seconds(), kMaxLeaseTtlSeconds));
  }
};

// Return the key and the value of the lease's record in the `lease` bucket.
std::string EncodeLeaseKey(LeaseId id);
std::string EncodeLease(const Lease& lease);
// Returns nullopt if `value` is not a valid leasepb.Lease.
std::optional<Lease> DecodeLease(std::string_view value);

}  // namespace kvorum::server
