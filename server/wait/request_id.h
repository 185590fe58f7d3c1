#pragma once
// Generates request IDs, which match an applied entry to its waiting request and also serve as
// lease IDs. They are unique in the cluster provided that the member IDs differ in their low 16
// bits and a restart takes at least a millisecond. The layout is that of etcd's pkg/idutil/id.go.

#include <atomic>
#include <cstdint>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

// Thread-safe.
class RequestIdGenerator {
 public:
  // An ID consists of 16 bits of the member ID, 40 bits of Unix time in milliseconds at `now`, and
  // an 8-bit counter that overflows into the time.
  RequestIdGenerator(MemberId member, WallTime now);

  uint64_t Next();
  // Returns an ID that is positive as a lease ID.
  LeaseId NextLeaseId();

 private:
  const uint64_t prefix_;
  std::atomic<uint64_t> suffix_;
};

}  // namespace kvorum::server
