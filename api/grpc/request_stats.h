#pragma once
// The log line "request stats" about a unary call: a warning for one that lasted longer than
// --warning-unary-request-duration, at level debug a line for every call. Follows etcd
// server/etcdserver/api/v3rpc/interceptor.go logUnaryRequestStats.

#include <cstdint>
#include <string>
#include <string_view>

#include "api/grpc/byte_buffer.h"
#include "base/clock.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {

// Enough for the line about a put that lets go of its request before it has its answer.
struct PutSummary {
  size_t request_size = 0;
  std::string request_content;
};
PutSummary Summarize(const etcdserverpb::PutRequest& request, size_t request_size);

// One call that has its answer. `response` is empty if that is an error.
struct CallStats {
  std::string_view method;  // "/etcdserverpb.KV/Put"
  std::string_view remote;  // the client's address, as Go prints it
  WallTime started;
  Duration spent{};
  const ByteBuffer* request = nullptr;
  const PutSummary* put = nullptr;  // if there is one, it stands for `request`
  const ByteBuffer* response = nullptr;
  int64_t range_count = 0;  // that `response` has, of Range
};

// The line's part about the two messages: -1 and no text for methods other than Range, Put,
// DeleteRange and Txn.
struct MessageStats {
  int64_t request_count = -1;
  int64_t request_size = -1;
  int64_t response_count = -1;
  int64_t response_size = -1;
  std::string request_content;
};
MessageStats StatsOf(const CallStats& call);

// Whether a call that lasted this long gets a line.
bool WantsCallStats(Duration spent, Duration limit);
// Writes it.
void LogCallStats(const CallStats& call);

}  // namespace kvorum::api
