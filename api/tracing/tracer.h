#pragma once
// Tracer samples RPCs, starts their traces and exports them to the collector at
// --distributed-tracing-address. It exists only if --enable-distributed-tracing is set.
//
// Each RPC has a root span with etcd's name and attributes. Its child is the operation's span, as
// in etcd (operation_spans.h), which in turn has one child per pipeline stage.
//
// Thread-safe. Follows etcd server/embed/config_tracing.go and
// go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc.

#include <memory>
#include <string_view>

#include "api/tracing/call_trace.h"
#include "api/tracing/sampling.h"
#include "api/tracing/span_exporter.h"
#include "api/transport/call_context.h"
#include "server/config.h"

namespace kvorum::api {

class Tracer {
 public:
  explicit Tracer(const server::Tracing& settings);

  // Starts the trace of an RPC, or returns null if it is not sampled. `path` is of the form
  // "/etcdserverpb.KV/Put".
  std::unique_ptr<CallTrace> Begin(const CallContext& context, std::string_view path,
                                   bool is_stream);
  // Exports the remaining spans, with a short timeout.
  void Stop() { exporter_.Stop(); }

 private:
  const uint32_t sampled_per_million_;
  const Sampler sampler_;
  SpanExporter exporter_;
};

}  // namespace kvorum::api
