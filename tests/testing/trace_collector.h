#pragma once
// An OTLP trace collector on a loopback port. It stores the spans that it receives, or stalls the
// RPCs. Thread-safe.

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/otlp.grpc.pb.h"

namespace kvorum {

namespace otlp_test = ::opentelemetry::proto::collector::trace::v1;

class TraceCollector final : public otlp_test::TraceService::Service {
 public:
  using Span = otlp_test::Span;
  using Spans = std::vector<Span>;

  TraceCollector() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~TraceCollector() override {
    SetSilent(false);
    server_->Shutdown(std::chrono::system_clock::now());
  }

  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  // While `silent` is true, RPCs get no response. Stalled RPCs eventually fail, because the client
  // may be timing out at that moment and would count stored spans as lost.
  void SetSilent(bool silent) {
    absl::MutexLock lock(&mutex_);
    silent_ = silent;
  }
  // Reports `spans` spans of every later batch as rejected.
  void Reject(int64_t spans) {
    absl::MutexLock lock(&mutex_);
    rejected_ = spans;
  }

  // Fails one later RPC with `status`, after the failures that are already queued.
  void FailOnce(const grpc::Status& status) {
    absl::MutexLock lock(&mutex_);
    failures_.push_back(status);
  }

  // Waits up to 30 s until `enough` returns true, then returns all spans received so far.
  Spans Await(const std::function<bool(const Spans&)>& enough) {
    absl::MutexLock lock(&mutex_);
    const auto done = [&] { return enough(spans_); };
    mutex_.AwaitWithTimeout(absl::Condition(&done), absl::Seconds(30));
    return spans_;
  }
  Spans AwaitSpan(const std::string& name) {
    return Await([&](const Spans& spans) { return Find(spans, name) != nullptr; });
  }
  Spans spans() {
    return Await([](const Spans&) { return true; });
  }
  // Returns the resource attributes of the last batch.
  std::map<std::string, std::string> resource() {
    absl::MutexLock lock(&mutex_);
    return resource_;
  }

  // Returns null if no span has this name.
  static const Span* Find(const Spans& spans, const std::string& name) {
    const auto found = std::find_if(spans.begin(), spans.end(),
                                    [&](const Span& span) { return span.name() == name; });
    return found == spans.end() ? nullptr : &*found;
  }
  // Converts attribute values of any type to strings.
  template <typename Attributes>
  static std::map<std::string, std::string> TextsOf(const Attributes& attributes) {
    std::map<std::string, std::string> texts;
    for (const auto& attribute : attributes) {
      const otlp_test::AnyValue& value = attribute.value();
      texts[attribute.key()] = value.has_string_value()  ? value.string_value()
                               : value.has_bytes_value() ? "bytes:" + value.bytes_value()
                               : value.has_bool_value()  ? (value.bool_value() ? "true" : "false")
                                                         : std::to_string(value.int_value());
    }
    return texts;
  }

 private:
  grpc::Status Export(grpc::ServerContext* context,
                      const otlp_test::ExportTraceServiceRequest* request,
                      otlp_test::ExportTraceServiceResponse* response) override {
    absl::MutexLock lock(&mutex_);
    const bool came_in_silence = silent_;
    // Polls, because the mutex condition cannot also wait for the RPC's cancellation.
    const auto may_respond = [this] { return !silent_; };
    while (!mutex_.AwaitWithTimeout(absl::Condition(&may_respond), absl::Milliseconds(10))) {
      if (context->IsCancelled()) return grpc::Status::CANCELLED;
    }
    if (came_in_silence) return {grpc::StatusCode::UNAVAILABLE, "the collector was silent"};
    if (!failures_.empty()) {
      grpc::Status failure = failures_.front();
      failures_.pop_front();
      return failure;
    }
    for (const auto& part : request->resource_spans()) {
      resource_ = TextsOf(part.resource().attributes());
      for (const auto& scope : part.scope_spans()) {
        spans_.insert(spans_.end(), scope.spans().begin(), scope.spans().end());
      }
    }
    if (rejected_ != 0) response->mutable_partial_success()->set_rejected_spans(rejected_);
    return grpc::Status::OK;
  }

  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
  absl::Mutex mutex_;
  bool silent_ = false;
  int64_t rejected_ = 0;
  std::deque<grpc::Status> failures_;
  Spans spans_;
  std::map<std::string, std::string> resource_;
};

}  // namespace kvorum
