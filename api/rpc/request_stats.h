#pragma once
// The "request stats" log line of a unary RPC. It is a warning for an RPC that took longer than
// --warning-unary-request-duration, and at debug level it is written for every RPC. Follows etcd
// server/etcdserver/api/v3rpc/interceptor.go logUnaryRequestStats.

#include <cstdint>
#include <string>
#include <string_view>

#include "api/wire/byte_buffer.h"
#include "base/clock.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {

// The data needed to log and count a put that releases its request before it completes.
struct PutSummary {
  size_t request_size = 0;
  std::string request_content;
  std::string key;
  int64_t value_size = 0;
};
PutSummary Summarize(const etcdserverpb::PutRequest& request, size_t request_size);

// A finished RPC. `response` is empty if it failed.
struct CallStats {
  std::string_view method;  // "/etcdserverpb.KV/Put"
  std::string_view remote;  // the client's address, as Go prints it
  std::string_view user;    // These two are empty if they are unknown.
  std::string_view certificate;
  WallTime started;
  Duration spent{};
  const ByteBuffer* request = nullptr;
  const PutSummary* put = nullptr;  // If set, used instead of `request`.
  const ByteBuffer* response = nullptr;
  int64_t range_count = 0;  // The count in a Range response.
};

// The log fields that describe the request and response. For methods other than Range, Put,
// DeleteRange and Txn, the numbers are -1 and the text is empty.
struct MessageStats {
  int64_t request_count = -1;
  int64_t request_size = -1;
  int64_t response_count = -1;
  int64_t response_size = -1;
  std::string request_content;
};
MessageStats StatsOf(const CallStats& call);

// Returns true if an RPC that took `spent` should be logged.
bool WantsCallStats(Duration spent, Duration limit);
// Writes the log line.
void LogCallStats(const CallStats& call);

}  // namespace kvorum::api
