#include "api/tracing/otlp.h"

#include <algorithm>
#include <string>

#include "base/build_info.h"
#include "base/bytes.h"
#include "base/serialize.h"
#include "base/strings.h"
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

// Returns the delay in the status's RetryInfo, or nullopt if it has none.
std::optional<Duration> ThrottleDelay(const grpc::Status& status) {
  constexpr int64_t kMaxSeconds = 24 * 3600;  // Prevents an overflow.
  otlp::RpcStatus parsed;
  if (!ParseMessage(status.error_details(), &parsed)) return std::nullopt;
  for (const otlp::RpcStatus::Detail& detail : parsed.details()) {
    otlp::RetryInfo info;
    if (!detail.type_url().ends_with("/google.rpc.RetryInfo")) continue;
    if (!ParseMessage(detail.value(), &info)) continue;
    const otlp::RetryInfo::Delay& delay = info.retry_delay();
    return std::chrono::seconds(std::clamp<int64_t>(delay.seconds(), 0, kMaxSeconds)) +
           std::chrono::nanoseconds(std::max(delay.nanos(), 0));
  }
  return std::nullopt;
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
    const std::string id = StrCat(BigEndian64(trace.trace.high), BigEndian64(trace.trace.low));
    for (const Span& span : trace.spans) {
      otlp::Span* const message = spans->add_spans();
      Fill(span, id, clocks, message);
      message->set_trace_state(trace.trace_state);
    }
  }
  return request;
}

std::optional<Duration> MinRetryDelay(const grpc::Status& status) {
  switch (status.error_code()) {
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::ABORTED:
    case grpc::StatusCode::OUT_OF_RANGE:
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DATA_LOSS:
      return ThrottleDelay(status).value_or(Duration::zero());
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return ThrottleDelay(status);
    default:
      return std::nullopt;
  }
}

}  // namespace kvorum::api
