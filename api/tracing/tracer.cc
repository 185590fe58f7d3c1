#include "api/tracing/tracer.h"

#include <optional>
#include <string>
#include <utility>

#include "base/log/log.h"

namespace kvorum::api {
namespace {

constexpr char kTraceParentHeader[] = "traceparent";

std::optional<TraceParent> ParentOf(const CallContext& context) {
  const auto header = context.Find(kTraceParentHeader);
  return header ? ParseTraceParent(*header) : std::nullopt;
}

// A client may split its state over several headers.
std::string TraceStateOf(const CallContext& context) {
  std::string members;
  context.ForEach([&](std::string_view key, std::string_view value) {
    if (key == "tracestate") members.append(value).append(",");
  });
  return NormalizeTraceState(members);
}

}  // namespace

Tracer::Tracer(const server::Tracing& settings)
    : sampled_per_million_(settings.sampled_per_million),
      sampler_(settings.sampled_per_million),
      exporter_(SpanExporter::Options{.settings = settings}) {
  LOG_INFO("distributed tracing setup enabled", {"address", settings.address},
           {"service-name", settings.service_name}, {"service-instance-id", settings.instance_id},
           {"sampling-rate", settings.sampled_per_million});
}

std::unique_ptr<CallTrace> Tracer::Begin(const CallContext& context, std::string_view path,
                                         bool is_stream) {
  CallTrace::Options options;
  if (const std::optional<TraceParent> parent = ParentOf(context)) {
    if (!parent->sampled) return nullptr;
    options.trace = parent->trace;
    options.parent = parent->span;
    options.trace_state = TraceStateOf(context);
  } else {
    if (sampled_per_million_ == 0) return nullptr;
    options.trace = NewTraceId();
    if (!sampler_.Takes(options.trace)) return nullptr;
  }
  options.method = path.substr(1);
  options.server_address = context.client->server_ip;
  options.server_port = context.client->server_port;
  options.is_stream = is_stream;
  return std::make_unique<CallTrace>(&exporter_, std::move(options));
}

}  // namespace kvorum::api
