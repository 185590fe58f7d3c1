#pragma once
// SpanExporter: brings spans to a collector, by OTLP over gRPC in plain text, as etcd does.
//
// It has one thread, which sends a batch when there is enough for one, or the first span of it has
// waited for a second. A collector that is absent, slow or silent delays no call and takes no more
// memory than the queue has: spans that find no room there are dropped, as are those of a batch
// that the collector has not taken in time. kvorum_trace_spans_dropped_total counts them, and the
// log tells of them once a minute at most.
//
// Threads: Take on any, the rest is the owner's.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "api/tracing/span.h"
#include "base/cond_var.h"
#include "base/notification.h"
#include "server/config.h"

namespace kvorum::api {

class SpanExporter final : public SpanSink {
 public:
  static constexpr Duration kLogInterval = std::chrono::minutes(1);

  struct Options {
    server::Tracing settings;
    // Memory of the spans that wait, and of those that are sent at once.
    int64_t queue_bytes = 8 << 20;
    int64_t batch_bytes = 1 << 20;
    // From the first span of a batch to its sending, at most.
    Duration interval = std::chrono::seconds(1);
    // For the collector to take a batch; and, when this stops, all that is left.
    Duration timeout = std::chrono::seconds(10);
    Duration stop_timeout = std::chrono::seconds(2);
  };
  explicit SpanExporter(Options options);
  ~SpanExporter() override { Stop(); }

  void Take(EndedSpans spans) override;
  // Sends what is queued, for as long as the options allow, and drops what comes later. Idempotent.
  void Stop();

 private:
  struct Queued {
    EndedSpans spans;
    int64_t bytes = 0;
  };

  void Run();
  // Empty: the end.
  std::vector<EndedSpans> NextBatch();
  void Send(const std::vector<EndedSpans>& batch);
  // Of one call, which Stop may cut short meanwhile. Begin() returns the timeout for the RPC.
  Duration Begin(grpc::ClientContext* context);
  void End();
  void Drop(size_t spans);
  void LogDropped(const std::string& error);

  const Options options_;
  const std::shared_ptr<grpc::Channel> channel_;

  absl::Mutex mutex_;
  CondVar changed_;
  std::deque<Queued> queue_ ABSL_GUARDED_BY(mutex_);
  int64_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  TimePoint send_at_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();  // what is queued, at the latest
  grpc::ClientContext* running_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  TimePoint stop_at_ ABSL_GUARDED_BY(mutex_);

  std::atomic<uint64_t> untold_{0};  // dropped since the last line of the log
  TimePoint next_line_;              // the thread's
  grpc::CompletionQueue completions_;
  Notification ended_;
  std::thread thread_;
};

}  // namespace kvorum::api
