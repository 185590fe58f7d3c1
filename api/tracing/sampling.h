#pragma once
// Decides which RPCs are traced. If a client sends the header "traceparent" (W3C Trace Context),
// its decision applies. All other RPCs are sampled at a fixed rate.
//
// Follows go.opentelemetry.io/otel propagation/trace_context.go, sdk/trace/sampling.go.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/tracing/span.h"

namespace kvorum::api {

// The client's span, which is the parent of the RPC's span.
struct TraceParent {
  TraceId trace;
  SpanId span = 0;
  bool sampled = false;
};

// Returns nullopt for a malformed header, which is then treated as absent.
std::optional<TraceParent> ParseTraceParent(std::string_view header);

// Returns a "tracestate" header without its optional whitespace and empty members. Returns "" if it
// is malformed, which does not invalidate the "traceparent" header.
std::string NormalizeTraceState(std::string_view header);

// Samples by trace ID, so that all services with the same rate select the same traces.
class Sampler {
 public:
  explicit Sampler(uint32_t per_million)
      : bound_(static_cast<uint64_t>(per_million / 1e6 * 0x1p63)) {}
  bool Takes(const TraceId& trace) const { return (trace.low >> 1) < bound_; }

 private:
  uint64_t bound_;
};

}  // namespace kvorum::api
