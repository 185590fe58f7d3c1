#pragma once
// CallTrace is the trace of one sampled RPC. An unsampled RPC has none, so tracing costs it only
// null checks.
//
//   OpenSpan span(call.trace.get(), "put");      // Lasts until the end of the scope.
//   if (span) span.Set("key", request.key());    // Computed only if the RPC is sampled.
//
// The spans of a unary RPC are exported together when it ends. A stream may last for days, so each
// of its spans is exported when that span ends.
//
// Not thread-safe, like the RPC that owns it.

#include <grpcpp/support/status.h>

#include <memory>
#include <string_view>

#include "api/tracing/span.h"

namespace kvorum::api {

// Return a random ID for a new trace or span. Thread-safe.
TraceId NewTraceId();
SpanId NewSpanId();

class CallTrace {
 public:
  struct Options {
    TraceId trace;
    SpanId parent = 0;           // The client's span, or 0 if the trace starts here.
    std::string trace_state;     // The client's tracestate header.
    std::string_view method;     // "etcdserverpb.KV/Put"
    std::string server_address;  // The address that the client connected to. Empty if unknown.
    uint16_t server_port = 0;
    bool is_stream = false;
  };
  // `sink` must outlive this object.
  CallTrace(SpanSink* sink, Options options);
  CallTrace(const CallTrace&) = delete;

  // Adds a finished span. If it has no parent, it becomes a child of the RPC's span.
  void Add(Span span);
  // Finishes the trace and must be the last call. `responded` is the time at which the handler
  // returned.
  void End(const grpc::Status& status, TimePoint responded);

 private:
  SpanSink* const sink_;
  const bool is_stream_;
  EndedSpans ended_;
  Span call_;
};

// A span that lasts for the lifetime of this object. Does nothing without a trace.
class OpenSpan {
 public:
  // `trace` may be null. A `parent` of 0 means the RPC's span.
  OpenSpan(CallTrace* trace, std::string_view name, SpanId parent = 0);
  OpenSpan(OpenSpan&&) = default;
  ~OpenSpan();

  explicit operator bool() const { return span_ != nullptr; }
  SpanId id() const { return span_ == nullptr ? 0 : span_->id; }
  // These set an attribute. REQUIRES: the trace is not null.
  void Set(std::string_view key, std::string_view text);
  void Set(std::string_view key, int64_t number);
  void SetFlag(std::string_view key, bool flag);

 private:
  CallTrace* trace_;
  std::unique_ptr<Span> span_;
};

}  // namespace kvorum::api
