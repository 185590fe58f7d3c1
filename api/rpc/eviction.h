#pragma once
// Reporting of evictions, for gRPC connections and JSON requests.

#include <cstdint>
#include <string_view>

#include "base/clock.h"

namespace kvorum::api {

// A client that has stalled for the stall timeout is evicted if others need its memory. A client
// that only blocks itself is evicted after this many timeouts.
inline constexpr int kStallTimeoutsAtShare = 6;

// Logs an eviction and counts it in kvorum_client_evictions_total.
void ReportEviction(std::string_view remote_address, std::string_view reason, int64_t held_bytes,
                    Duration stalled_for);

}  // namespace kvorum::api
