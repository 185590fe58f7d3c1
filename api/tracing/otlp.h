#pragma once
// Converts spans to OTLP messages (proto/otlp.proto).

#include <grpcpp/support/status.h>

#include <optional>
#include <span>

#include "api/tracing/span.h"
#include "proto/otlp.pb.h"
#include "server/config.h"

namespace kvorum::api {

namespace otlp = ::opentelemetry::proto::collector::trace::v1;

// The same instant on the monotonic and the wall clock. Spans record monotonic times.
struct ClockPair {
  TimePoint now;
  WallTime wall_now;
};

otlp::ExportTraceServiceRequest ToOtlp(std::span<const EndedSpans> traces,
                                       const server::Tracing& settings, const ClockPair& clocks);

// Returns how long the collector wants a failed export to wait before it is retried, which may be
// zero. Returns nullopt if OTLP forbids a retry after `status`.
std::optional<Duration> MinRetryDelay(const grpc::Status& status);

}  // namespace kvorum::api
