#pragma once
// Reads the latencies of puts, deletes and txns from etcd_server_request_duration_seconds, without
// creating a series. metrics.cc implements it. Thread-safe.

#include <cstdint>
#include <vector>

namespace kvorum::server {

// Returns the upper bounds of the buckets, in seconds.
std::vector<double> WriteLatencyBounds();
// Returns the non-cumulative count of each bucket. There is one more bucket than bounds.
std::vector<uint64_t> WriteLatencyCounts();

}  // namespace kvorum::server
