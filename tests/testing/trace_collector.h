#pragma once
// A collector of traces on a loopback port. It keeps what it is sent, or lets its callers wait.
// Thread-safe.

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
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

  // Whether calls are left without an answer. Those that were fail in the end: their caller may be
  // giving up just then, and would count as lost what was kept.
  void SetSilent(bool silent) {
    absl::MutexLock lock(&mutex_);
    silent_ = silent;
  }
  // Of each batch from now on, so many spans are said to be refused.
  void Reject(int64_t spans) {
    absl::MutexLock lock(&mutex_);
    rejected_ = spans;
  }

  // All spans so far, once `enough` is true of them; at the latest after half a minute.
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
  // Of the process that sent the last batch.
  std::map<std::string, std::string> resource() {
    absl::MutexLock lock(&mutex_);
    return resource_;
  }

  // Null if there is none of this name.
  static const Span* Find(const Spans& spans, const std::string& name) {
    const auto found = std::find_if(spans.begin(), spans.end(),
                                    [&](const Span& span) { return span.name() == name; });
    return found == spans.end() ? nullptr : &*found;
  }
  // As text, whatever they are.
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
    // The end of a call is no event that could be waited for beside the other.
    const auto may_answer = [this] { return !silent_; };
    while (!mutex_.AwaitWithTimeout(absl::Condition(&may_answer), absl::Milliseconds(10))) {
      if (context->IsCancelled()) return grpc::Status::CANCELLED;
    }
    if (came_in_silence) return {grpc::StatusCode::UNAVAILABLE, "the collector was silent"};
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
  Spans spans_;
  std::map<std::string, std::string> resource_;
};

}  // namespace kvorum
