#include "api/tracing/otlp.h"

#include <string>
#include <utility>

#include "base/build_info.h"
#include "base/bytes.h"
#include "base/utf8.h"

namespace kvorum::api {
namespace {

constexpr uint32_t kSampledFlags = 0x101;  // Sampled, and the remote-parent flag is valid.
constexpr uint32_t kRemoteParentFlag = 0x200;

using Attributes = google::protobuf::RepeatedPtrField<otlp::KeyValue>;

void SetAnyValue(const std::string& text, otlp::AnyValue* value) {
  // A collector rejects a whole batch if one string is not UTF-8.
  if (IsUtf8(text)) {
    value->set_string_value(text);
  } else {
    value->set_bytes_value(text);
  }
}
void SetAnyValue(int64_t number, otlp::AnyValue* value) { value->set_int_value(number); }
void SetAnyValue(bool flag, otlp::AnyValue* value) { value->set_bool_value(flag); }

void AddAttribute(std::string_view key, const Span::Value& value, Attributes* attributes) {
  otlp::KeyValue* const added = attributes->Add();
  added->set_key(std::string(key));
  std::visit([added](const auto& v) { SetAnyValue(v, added->mutable_value()); }, value);
}

uint64_t UnixNanoseconds(TimePoint time, const ClockPair& clocks) {
  const WallTime wall = clocks.wall_now - (clocks.now - time);
  return static_cast<uint64_t>(wall.time_since_epoch().count());
}

void Fill(const Span& span, const std::string& trace_id, const ClockPair& clocks,
          otlp::Span* message) {
  message->set_trace_id(trace_id);
  message->set_span_id(BigEndian64(span.id));
  if (span.parent != 0) message->set_parent_span_id(BigEndian64(span.parent));
  message->set_name(span.name);
  message->set_kind(span.is_call ? otlp::Span::SPAN_KIND_SERVER : otlp::Span::SPAN_KIND_INTERNAL);
  message->set_start_time_unix_nano(UnixNanoseconds(span.begin, clocks));
  message->set_end_time_unix_nano(UnixNanoseconds(span.end, clocks));
  for (const auto& [key, value] : span.attributes) {
    AddAttribute(key, value, message->mutable_attributes());
  }
  message->set_flags(kSampledFlags | (span.has_remote_parent ? kRemoteParentFlag : 0));
  if (!span.error) return;
  message->mutable_status()->set_code(otlp::Status::STATUS_CODE_ERROR);
  if (IsUtf8(*span.error)) message->mutable_status()->set_message(*span.error);
}

}  // namespace

otlp::ExportTraceServiceRequest ToOtlp(std::span<const EndedSpans> traces,
                                       const server::Tracing& settings, const ClockPair& clocks) {
  otlp::ExportTraceServiceRequest request;
  otlp::ResourceSpans* const all = request.add_resource_spans();
  Attributes* const resource = all->mutable_resource()->mutable_attributes();
  AddAttribute("service.name", settings.service_name, resource);
  if (!settings.instance_id.empty()) {
    AddAttribute("service.instance.id", settings.instance_id, resource);
  }
  otlp::ScopeSpans* const spans = all->add_scope_spans();
  spans->mutable_scope()->set_name("kvorum");
  spans->mutable_scope()->set_version(kKvorumVersion);
  for (const EndedSpans& trace : traces) {
    const std::string id = BigEndian64(trace.trace.high) + BigEndian64(trace.trace.low);
    for (const Span& span : trace.spans) Fill(span, id, clocks, spans->add_spans());
  }
  return request;
}

}  // namespace kvorum::api
