#pragma once
// Reads the failures that the gRPC metrics have counted. call_metrics.cc implements it.

#include <cstdint>
#include <map>
#include <string>

namespace kvorum::api {

// Returns the number of reads and writes of keys that have failed since the start, by the name of
// their status code. Requests that their client has cancelled are omitted. Thread-safe.
std::map<std::string, uint64_t> FailedKeyRequests();

}  // namespace kvorum::api
