#pragma once
// Generates lease IDs, and request IDs, which match an applied entry to its waiting request. Both
// consist of the low 16 bits of the member ID and a 48-bit counter, as in etcd's pkg/idutil/id.go.
//
// The counter of requests starts at a random value. One that started at the time would repeat the
// previous process's IDs after the clock was set back. The leader would then drop new writes as
// duplicates, and an old entry could complete a new request.
//
// The counter of leases starts at the time, because a lease can outlive many processes, and a
// repeated ID only fails the grant.

#include <atomic>
#include <cstdint>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

// Thread-safe.
class RequestIdGenerator {
 public:
  // Lease IDs start at 256 times the Unix time in milliseconds.
  RequestIdGenerator(MemberId member, WallTime now, uint64_t random);

  uint64_t Next();
  // Returns an ID that is positive as a lease ID.
  LeaseId NextLeaseId();

 private:
  const uint64_t prefix_;
  std::atomic<uint64_t> requests_;
  std::atomic<uint64_t> leases_;
};

}  // namespace kvorum::server
