#pragma once
// SpanExporter sends spans to a collector with OTLP over plaintext gRPC, as etcd does.
//
// Its thread sends a batch when it is full, or when its first span has waited one second. An
// absent, slow or unresponsive collector delays no RPC and costs no memory beyond the queue. A
// batch is retried with exponential backoff after the errors for which OTLP prescribes that. Spans
// are dropped if the queue is full or their batch has failed permanently.
// kvorum_trace_spans_dropped_total counts them, and they are logged at most once per minute.
//
// Threads: Take may be called on any thread, and the rest only by the owner.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/byte_buffer.h>

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "api/tracing/span.h"
#include "base/threads/cond_var.h"
#include "base/threads/notification.h"
#include "server/config.h"

namespace kvorum::api {

class SpanExporter final : public SpanSink {
 public:
  static constexpr Duration kLogInterval = std::chrono::minutes(1);

  struct Options {
    server::Tracing settings;
    // Maximum memory of the queued spans, and of one batch.
    int64_t queue_bytes = 8 << 20;
    int64_t batch_bytes = 1 << 20;
    // Maximum time that the first span of a batch waits to be sent.
    Duration interval = std::chrono::seconds(1);
    // The backoff doubles after each retry.
    Duration first_backoff = std::chrono::seconds(1);
    // Timeout for one attempt to export a batch, and for exporting all remaining spans in Stop.
    Duration timeout = std::chrono::seconds(10);
    Duration stop_timeout = std::chrono::seconds(2);
  };
  explicit SpanExporter(Options options);
  ~SpanExporter() override { Stop(); }

  void Take(EndedSpans spans) override;
  // Sends the queued spans within `stop_timeout`, and drops later ones. Idempotent.
  void Stop();

 private:
  struct Queued {
    EndedSpans spans;
    int64_t bytes = 0;
  };

  void Run();
  // Returns an empty batch when the exporter has stopped.
  std::vector<EndedSpans> NextBatch();
  void Send(const std::vector<EndedSpans>& batch);
  // Makes one attempt, and counts the spans that the collector rejects from an accepted request.
  grpc::Status Export(const grpc::ByteBuffer& request);
  // Returns false if there must be no further attempt. Stop cuts `backoff` short for a last
  // attempt, but the collector's `throttle` always applies.
  bool AwaitRetry(Duration backoff, Duration throttle, TimePoint limit);
  // Register and unregister an export RPC, so that Stop can cancel it. Begin returns its timeout.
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
  // Deadline for sending the queued spans.
  TimePoint send_at_ ABSL_GUARDED_BY(mutex_) = TimePoint::max();
  grpc::ClientContext* running_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  TimePoint stop_at_ ABSL_GUARDED_BY(mutex_);

  std::atomic<uint64_t> unreported_{0};  // Spans dropped since the last log line.
  TimePoint next_line_;                  // Used only by the export thread.
  grpc::CompletionQueue completions_;
  Notification ended_;
  std::thread thread_;
};

}  // namespace kvorum::api
