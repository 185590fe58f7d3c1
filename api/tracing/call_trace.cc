#include "api/tracing/call_trace.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/random.h"

namespace kvorum::api {
namespace {

uint64_t RandomNumber() {
  static thread_local const std::unique_ptr<Random> random = NewSystemRandom();
  return random->Next();
}

// Returns the OpenTelemetry name of `code`, such as "NOT_FOUND".
std::string_view ConventionalName(grpc::StatusCode code) {
  static constexpr std::string_view kNames[] = {"OK",
                                                "CANCELLED",
                                                "UNKNOWN",
                                                "INVALID_ARGUMENT",
                                                "DEADLINE_EXCEEDED",
                                                "NOT_FOUND",
                                                "ALREADY_EXISTS",
                                                "PERMISSION_DENIED",
                                                "RESOURCE_EXHAUSTED",
                                                "FAILED_PRECONDITION",
                                                "ABORTED",
                                                "OUT_OF_RANGE",
                                                "UNIMPLEMENTED",
                                                "INTERNAL",
                                                "UNAVAILABLE",
                                                "DATA_LOSS",
                                                "UNAUTHENTICATED"};
  const auto number = static_cast<size_t>(code);
  return number < std::size(kNames) ? kNames[number] : "UNKNOWN";
}

// Whether the failure is the server's rather than the client's.
bool IsServerFault(grpc::StatusCode code) {
  switch (code) {
    case grpc::StatusCode::UNKNOWN:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::UNIMPLEMENTED:
    case grpc::StatusCode::INTERNAL:
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DATA_LOSS:
      return true;
    default:
      return false;
  }
}

// Truncates `text` without splitting a UTF-8 character.
std::string Shortened(std::string_view text) {
  size_t end = std::min(text.size(), Span::kMaxTextBytes);
  const auto continues = [text](size_t at) { return (text[at] & 0xC0) == 0x80; };
  if (end == text.size()) return std::string(text);
  for (int i = 0; i < 3 && end > 0 && continues(end); ++i) --end;
  return std::string(text.substr(0, end));
}

}  // namespace

// Neither may be 0.
TraceId NewTraceId() { return {.high = RandomNumber(), .low = RandomNumber() | 1}; }

SpanId NewSpanId() { return RandomNumber() | 1; }

CallTrace::CallTrace(SpanSink* sink, Options options)
    : sink_(sink),
      is_stream_(options.is_stream),
      ended_{.trace = options.trace, .trace_state = std::move(options.trace_state)} {
  call_.name = options.method;
  call_.id = NewSpanId();
  call_.parent = options.parent;
  call_.begin = SystemClock().Now();
  call_.is_call = true;
  call_.has_remote_parent = options.parent != 0;
  call_.Set("rpc.method", std::string(options.method));
  call_.Set("rpc.system.name", std::string("grpc"));
  if (options.server_address.empty()) return;
  call_.Set("server.address", std::move(options.server_address));
  call_.Set("server.port", int64_t{options.server_port});
}

void CallTrace::Add(Span span) {
  if (span.parent == 0) span.parent = call_.id;
  ended_.spans.push_back(std::move(span));
  if (!is_stream_) return;
  sink_->Take({.trace = ended_.trace,
               .spans = std::exchange(ended_.spans, {}),
               .trace_state = ended_.trace_state});
}

void CallTrace::End(const grpc::Status& status, TimePoint responded) {
  call_.end = SystemClock().Now();
  const grpc::StatusCode code = status.error_code();
  call_.Set("rpc.response.status_code", std::string(ConventionalName(code)));
  if (IsServerFault(code)) call_.error = Shortened(status.error_message());
  if (!is_stream_) {
    Add({.name = "send", .id = NewSpanId(), .begin = responded, .end = call_.end});
  }
  ended_.spans.push_back(std::move(call_));
  sink_->Take(std::move(ended_));
}

OpenSpan::OpenSpan(CallTrace* trace, std::string_view name, SpanId parent) : trace_(trace) {
  if (trace == nullptr) return;
  span_ = std::make_unique<Span>();
  span_->name = name;
  span_->id = NewSpanId();
  span_->parent = parent;
  span_->begin = SystemClock().Now();
}

OpenSpan::~OpenSpan() {
  if (span_ == nullptr) return;
  span_->end = SystemClock().Now();
  trace_->Add(std::move(*span_));
}

void OpenSpan::Set(std::string_view key, std::string_view text) {
  span_->Set(key, Shortened(text));
}

void OpenSpan::Set(std::string_view key, int64_t number) { span_->Set(key, number); }

void OpenSpan::SetFlag(std::string_view key, bool flag) { span_->Set(key, flag); }

}  // namespace kvorum::api
