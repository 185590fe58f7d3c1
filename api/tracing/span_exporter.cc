#include "api/tracing/span_exporter.h"

#include <grpc/grpc.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/slice.h>
#include <pthread.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "api/tracing/otlp.h"
#include "api/wire/errors.h"
#include "base/backoff.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/serialize.h"
#include "net/dial/rpc_timeout.h"

namespace kvorum::api {
namespace {

constexpr char kExportMethod[] = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
constexpr size_t kMaxResponseBytes = 1 << 20;
// Bounds the time to reconnect to a restarted collector.
constexpr int kMaxReconnectBackoffMs = 5000;
// No retry starts later than this after the first attempt.
constexpr Duration kRetryLimit = std::chrono::minutes(1);
constexpr Duration kStopCheckInterval = std::chrono::milliseconds(10);

metrics::Counter& spans_dropped_total = metrics::Default().AddCounter(
    "kvorum_trace_spans_dropped_total",
    "Total number of trace spans that were dropped before they reached the collector.");

std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address) {
  // gRPC stays initialized. If a thread limit has kept one of its threads from starting, its
  // shutdown would wait for that thread forever.
  static std::once_flag initialized;
  std::call_once(initialized, grpc_init);
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectBackoffMs);
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
}

int64_t BytesInQueue(const EndedSpans& spans) {
  size_t bytes = sizeof(spans);
  for (const Span& span : spans.spans) {
    bytes += sizeof(span) + span.name.size() + spans.trace_state.size();
    for (const Span::Attribute& attribute : span.attributes) {
      const auto* const text = std::get_if<std::string>(&attribute.value);
      bytes += sizeof(attribute) + (text == nullptr ? 0 : text->size());
    }
  }
  return static_cast<int64_t>(bytes);
}

bool Parse(const grpc::ByteBuffer& bytes, google::protobuf::MessageLite* message) {
  grpc::Slice slice;
  if (bytes.Length() > kMaxResponseBytes || !bytes.DumpToSingleSlice(&slice).ok()) return false;
  return ParseMessage({reinterpret_cast<const char*>(slice.begin()), slice.size()}, message);
}

size_t CountSpans(const std::vector<EndedSpans>& batch) {
  size_t count = 0;
  for (const EndedSpans& spans : batch) count += spans.spans.size();
  return count;
}

}  // namespace

SpanExporter::SpanExporter(Options options)
    : options_(std::move(options)),
      channel_(ChannelTo(options_.settings.address)),
      thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "traces");
}

void SpanExporter::Take(EndedSpans spans) {
  const int64_t bytes = BytesInQueue(spans);
  const size_t count = spans.spans.size();
  bool signal = false;
  {
    absl::MutexLock lock(&mutex_);
    if (stopping_ || queued_bytes_ + bytes > options_.queue_bytes) return Drop(count);
    if (queue_.empty()) send_at_ = SystemClock().Now() + options_.interval;
    const bool had_batch = queued_bytes_ >= options_.batch_bytes;
    signal = queue_.empty() || (!had_batch && queued_bytes_ + bytes >= options_.batch_bytes);
    queued_bytes_ += bytes;
    queue_.push_back({.spans = std::move(spans), .bytes = bytes});
  }
  if (signal) changed_.SignalAll();
}

void SpanExporter::Drop(size_t spans) {
  spans_dropped_total.Add(spans);
  unreported_.fetch_add(spans, std::memory_order_relaxed);
}

void SpanExporter::Run() {
  for (;;) {
    const std::vector<EndedSpans> batch = NextBatch();
    if (batch.empty()) break;
    Send(batch);
  }
  completions_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (completions_.Next(&tag, &ok)) {
  }
  ended_.Notify();
}

std::vector<EndedSpans> SpanExporter::NextBatch() {
  std::vector<EndedSpans> batch;
  absl::MutexLock lock(&mutex_);
  while (!stopping_ && queued_bytes_ < options_.batch_bytes &&
         changed_.WaitUntil(mutex_, send_at_)) {
  }
  for (int64_t bytes = 0; !queue_.empty() && bytes < options_.batch_bytes; queue_.pop_front()) {
    bytes += queue_.front().bytes;
    queued_bytes_ -= queue_.front().bytes;
    batch.push_back(std::move(queue_.front().spans));
  }
  if (queue_.empty()) send_at_ = TimePoint::max();
  return batch;
}

// Waits for the collector to become reachable, except during shutdown.
Duration SpanExporter::Begin(grpc::ClientContext* context) {
  absl::MutexLock lock(&mutex_);
  Duration wait = options_.timeout;
  if (stopping_) wait = std::min(wait, stop_at_ - SystemClock().Now());
  context->set_wait_for_ready(!stopping_);
  running_ = context;
  return wait;
}

void SpanExporter::End() {
  absl::MutexLock lock(&mutex_);
  running_ = nullptr;
}

void SpanExporter::Send(const std::vector<EndedSpans>& batch) {
  const ClockPair clocks = {.now = SystemClock().Now(), .wall_now = SystemClock().WallNow()};
  const grpc::Slice bytes(SerializeBounded(ToOtlp(batch, options_.settings, clocks)));
  const grpc::ByteBuffer request(&bytes, 1);
  const TimePoint limit = clocks.now + kRetryLimit;
  grpc::Status status = Export(request);
  for (Backoff backoff; !status.ok();) {
    const std::optional<Duration> throttle = MinRetryDelay(status);
    const Duration delay = backoff.Next({.min = options_.first_backoff});
    if (!throttle || !AwaitRetry(delay / 2 + Jitter(delay), *throttle, limit)) break;
    status = Export(request);
  }
  if (!status.ok()) Drop(CountSpans(batch));
  if (unreported_ == 0) return;
  LogDropped(status.ok() ? "spans are produced faster than the collector accepts them"
                         : GoErrorText(status));
}

bool SpanExporter::AwaitRetry(Duration backoff, Duration throttle, TimePoint limit) {
  const TimePoint now = SystemClock().Now();
  const TimePoint retry_at = now + std::max(backoff, throttle);
  absl::MutexLock lock(&mutex_);
  if (stopping_ || retry_at > limit) return false;
  while (!stopping_ && changed_.WaitUntil(mutex_, retry_at)) {
  }
  return !stopping_ || SystemClock().Now() >= now + throttle;
}

grpc::Status SpanExporter::Export(const grpc::ByteBuffer& request) {
  grpc::GenericStub stub(channel_);
  grpc::ClientContext context;
  const dial::RpcTimeout timeout(channel_.get(), &context, Begin(&context));
  const std::string method = kExportMethod;  // Must outlive the RPC.
  const auto call = stub.PrepareUnaryCall(&context, method, request, &completions_);
  call->StartCall();
  grpc::ByteBuffer response;
  grpc::Status status;
  call->Finish(&response, &status, this);
  void* tag = nullptr;
  bool ok = false;
  completions_.Next(&tag, &ok);
  End();

  otlp::ExportTraceServiceResponse parsed;
  if (status.ok() && Parse(response, &parsed)) {
    Drop(static_cast<size_t>(std::max<int64_t>(parsed.partial_success().rejected_spans(), 0)));
  }
  return status;
}

void SpanExporter::LogDropped(const std::string& error) {
  const TimePoint now = SystemClock().Now();
  if (now < next_line_) return;
  next_line_ = now + kLogInterval;
  LOG_WARN("dropped trace spans", {"address", options_.settings.address},
           {"dropped-spans", unreported_.exchange(0)}, {"error", error});
}

void SpanExporter::Stop() {
  if (!thread_.joinable()) return;
  const TimePoint stop_at = SystemClock().Now() + options_.stop_timeout;
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
    stop_at_ = stop_at;
  }
  changed_.SignalAll();
  while (!ended_.WaitFor(kStopCheckInterval)) {
    const grpc_connectivity_state state = channel_->GetState(/*try_to_connect=*/false);
    // An RPC that started before Stop would keep waiting for an unreachable collector.
    const bool hopeless = state == GRPC_CHANNEL_TRANSIENT_FAILURE;
    absl::MutexLock lock(&mutex_);
    if (running_ != nullptr && (hopeless || SystemClock().Now() >= stop_at)) running_->TryCancel();
  }
  thread_.join();
}

}  // namespace kvorum::api
