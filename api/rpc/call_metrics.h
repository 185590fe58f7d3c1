#pragma once
// gRPC metrics: per-method counters with go-grpc-prometheus's names, message bytes, and the API
// versions that clients report.
//
// Every method of the published services is registered at zero on startup, including those that
// return Unimplemented. Thread-safe. Counting writes no cache line that threads share.
//
// Follows grpc-ecosystem/go-grpc-middleware providers/prometheus, etcd
// server/etcdserver/api/v3rpc/{metrics,codec,interceptor}.go.

#include <grpcpp/support/status.h>

#include <array>
#include <atomic>
#include <string>
#include <string_view>

#include "api/transport/call_context.h"
#include "base/clock.h"
#include "base/metrics/metrics.h"

namespace kvorum::api {

class MethodMetrics {
 public:
  // Finds or creates the method's series. `service` is a full name, such as "etcdserverpb.KV".
  MethodMetrics(std::string_view service, std::string_view method);

  // Counts a started RPC. Returns the current time, or the epoch if latency histograms are off.
  TimePoint Begin() const;
  // Count a message. A failed one counts with 0 bytes. As in etcd, the error of a unary RPC counts
  // as a message.
  void OnReceived(size_t message_bytes) const;
  void OnSent(size_t message_bytes) const;
  // Counts a finished RPC. `began` is the result of Begin.
  void OnHandled(grpc::StatusCode code, TimePoint began) const;
  // Returns the number of finished RPCs, with any status.
  uint64_t handled() const;

 private:
  static constexpr size_t kCodes = 17;

  metrics::Counter& started_;
  metrics::Counter& received_;
  metrics::Counter& sent_;
  std::array<metrics::Counter*, kCodes> handled_;
  metrics::Histogram* seconds_;  // null without extensive metrics
};

// Registers all methods, with latency histograms if `extensive`. Call it before creating a
// MethodMetrics.
void AddCallMetrics(bool extensive);

enum class CallKind { kUnary, kStream };
// Counts an RPC under the client version in its metadata. To bound label cardinality, versions
// beyond kClientVersionsMax or longer than kClientVersionBytes count as "other".
void CountClientRequest(CallKind kind, const CallContext& context);

// Counts and logs a malformed client message that ends its stream. `api` is "watch" or
// "lease-keepalive". Send failures are not counted, because they always mean that the connection or
// stream is gone, which etcd does not count either.
void OnReceiveFailure(std::string_view api, const grpc::Status& status);

inline constexpr size_t kClientVersionsMax = 100;
inline constexpr size_t kClientVersionBytes = 64;

}  // namespace kvorum::api
