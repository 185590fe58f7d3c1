#pragma once
// A handler's view of one RPC: the request bytes and, for a stream, the operations to await.
//
// A UnaryCall belongs to one coroutine, which may change threads at each co_await. A StreamCall is
// used only on the thread of its event loop, so its state needs no lock.
//
// A unary handler enforces its own deadline by passing it to the operations that it awaits.
// Handlers that may wait for minutes are notified by CancellationObserver. A StreamCall stops
// itself at its deadline.

#include <coroutine>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "api/async/cancellation_observer.h"
#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/rpc/call_metrics.h"
#include "api/rpc/request_stats.h"
#include "api/rpc/rpc_observer.h"
#include "api/rpc/watch_backlog.h"
#include "api/tracing/call_trace.h"
#include "api/transport/inflate.h"
#include "api/transport/server_stream.h"
#include "api/wire/errors.h"
#include "api/wire/wire.h"
#include "base/clock.h"

namespace kvorum::api {

class ResponseCompressor;

// The result of a unary handler: a serialized response or an error status.
class Reply {
 public:
  Reply() = default;                                         // OK, with an empty response.
  Reply(grpc::Status status) : status(std::move(status)) {}  // NOLINT
  Reply(server::Error error) : status(ToStatus(error)) {}    // NOLINT
  // These fail with ResourceExhausted if the response is too large to send.
  Reply(ByteBuffer message) : status(CheckSendSize(message.size())) {  // NOLINT
    if (status.ok()) bytes = std::move(message);
  }
  Reply(const google::protobuf::MessageLite& message) : Reply(Encode(message)) {}  // NOLINT

  grpc::Status status;
  ByteBuffer bytes;
  bool charged = false;  // `bytes` are charged to a ResponseBudget
  // Set by Range for the server log, so that logging need not parse a large response.
  int64_t rows = 0;   // Number of records in `bytes`.
  int64_t count = 0;  // Number of matching keys in the store.
};

class UnaryCall {
 public:
  UnaryCall(EventLoop* loop, const CallContext* context, ReceivedMessage request)
      : context(*context), request(std::move(request.bytes)), loop_(loop) {}
  UnaryCall(const UnaryCall&) = delete;

  // Parses the request. On failure, returns the status with which to finish the RPC.
  grpc::Status Parse(google::protobuf::MessageLite* message) const {
    return Decode(request, message);
  }
  TimePoint deadline() const { return context.deadline; }
  EventLoop& loop() { return *loop_; }

  const CallContext& context;
  std::shared_ptr<const ServerStream> stream;  // Null for an internal call.
  ByteBuffer request;
  std::unique_ptr<PutSummary> put;  // Set for a large put, which releases `request` early.
  std::optional<CancellationObserver> client;  // Set for methods that may wait long.
  ObservedCall observed{context};
  std::unique_ptr<CallTrace> trace;  // null: not sampled

 private:
  EventLoop* const loop_;
};

// A bidirectional stream. At most one Read and one Write may be pending. After Stop, both fail
// immediately and the handler should return.
class StreamCall {
 public:
  StreamCall(EventLoop* loop, std::shared_ptr<ServerStream> stream, size_t max_request_bytes);
  StreamCall(const StreamCall&) = delete;

  // Reads the next request. Yields false if the client has half-closed the stream or disconnected.
  auto Read(ByteBuffer* bytes) { return ReadOperation(this, bytes); }
  // Moves from `*message` and completes when flow control has accepted it. With `more_follows`, the
  // write may be buffered. Yields false if the stream is closed. A message that is too large to
  // send stops the stream with ResourceExhausted.
  auto Write(ByteBuffer* message, bool more_follows = false) {
    return WriteOperation(this, message, more_follows);
  }
  // Parses the bytes from the last Read.
  grpc::Status Parse(const ByteBuffer& bytes, google::protobuf::MessageLite* message) const {
    return received_.refusal.ok() ? Decode(bytes, message, kNoStreamMessage) : received_.refusal;
  }

  // Finishes the stream with `error` and fails the pending Read. Does nothing if it is already
  // finishing.
  void Stop(server::Error error);
  void Stop(grpc::Status status);
  bool stopped() const { return stopped_; }
  // Returns whether a Read found that the client had closed its side without sending any message.
  bool closed_without_request() const { return closed_without_request_; }
  // Calls Stop at the client's deadline. Service calls this when the RPC starts, and must later
  // call End.
  Detached StopAtDeadline();

  // Returns true if the stream is stopped or the client is gone, so that writes are pointless.
  bool over() const { return stopped_ || done_.signal.is_set(); }
  std::weak_ptr<const server::Requester> requester() const { return stream_; }
  // Completes when the client is gone or the final status has been sent.
  Signal::Awaiter Done() { return done_.signal.Wait(); }
  TimePoint deadline() const { return context.deadline; }
  EventLoop& loop() { return *loop_; }
  // Returns the executor for WaitFor, which resumes the stream on its own thread.
  Executor& executor() { return *loop_; }

  // Runs `work` when the stream is over, before a coroutine that awaits Done resumes.
  void OnDone(std::function<void()> work) { done_.work = std::move(work); }

  // Called by Service to finish the stream with `status`. The status of an earlier Stop wins.
  Task<void> End(grpc::Status status);
  // Returns the status that End(status) sends.
  grpc::Status FinalStatus(const grpc::Status& status) const {
    return stopped_ ? stop_status_ : status;
  }
  // Returns the final status code after End(status), which is CANCELLED if the client had left.
  grpc::StatusCode Outcome(const grpc::Status& status) const {
    const grpc::Status& final_status = FinalStatus(status);
    return final_status.ok() && stream_->cancelled() ? grpc::StatusCode::CANCELLED
                                                     : final_status.error_code();
  }

  const CallContext& context;
  // Called when users or roles change, because a waiting RPC may have lost its permission. May be
  // null.
  std::function<void()> on_users_changed;
  // Set by a watch stream, so that slow watchers can be found.
  std::function<WatchBacklog()> watch_backlog;
  bool is_finite = false;  // see StreamMethod::is_finite
  bool is_watch = false;   // see StreamMethod::is_watch; also set while a contender waits
  bool requires_leader = false;
  const MethodMetrics* counts = nullptr;  // Counts messages once it is set.
  ObservedCall observed{context};
  std::unique_ptr<CallTrace> trace;          // null: not sampled
  ResponseCompressor* compressor = nullptr;  // null: responses are not compressed

 private:
  void OnRead(bool ok, ByteBuffer* bytes);
  Progress StartWrite(ByteBuffer message, bool more_follows, Tag* tag);
  Detached CompressAndWrite(ByteBuffer message, bool more_follows, Tag* tag);
  void Finish(const grpc::Status& status);

  struct DoneTag final : public Tag {
    void Complete(bool) override {
      if (work) work();
      signal.Set();
    }
    std::function<void()> work;
    Signal signal;
  };

  // The awaitable base of reads and writes. `Derived` implements Start and OnEnd.
  template <typename Derived>
  class StreamOperation : public Tag {
   public:
    // NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): only StreamCall can name it.
    explicit StreamOperation(StreamCall* call) : call_(*call) {}
    StreamOperation(const StreamOperation&) = delete;

    bool await_ready() const noexcept { return call_.stopped_; }
    // The operation completes on this thread, so it cannot complete before this function returns.
    bool await_suspend(std::coroutine_handle<> self) {
      self_ = self;
      const Progress progress = static_cast<Derived*>(this)->Start();
      if (progress == Progress::kPending) return true;
      // A client that pipelines messages must not keep the event loop.
      if (call_.loop_->SliceExpired()) {
        call_.loop_->Post(this, progress == Progress::kDone);
        return true;
      }
      End(progress == Progress::kDone);
      return false;
    }
    bool await_resume() const noexcept { return ok_ && !call_.stopped_; }
    void Complete(bool ok) override {
      End(ok);
      self_.resume();
    }

   protected:
    StreamCall& call_;

   private:
    void End(bool ok) {
      ok_ = ok;
      static_cast<Derived*>(this)->OnEnd(ok);
    }

    std::coroutine_handle<> self_;
    bool ok_ = false;
  };
  class ReadOperation final : public StreamOperation<ReadOperation> {
   public:
    ReadOperation(StreamCall* call, ByteBuffer* bytes) : StreamOperation(call), bytes_(bytes) {}
    Progress Start() { return call_.stream_->Read(&call_.received_, this); }
    void OnEnd(bool ok) { call_.OnRead(ok, bytes_); }

   private:
    ByteBuffer* bytes_;
  };
  class WriteOperation final : public StreamOperation<WriteOperation> {
   public:
    WriteOperation(StreamCall* call, ByteBuffer* message, bool more_follows)
        : StreamOperation(call),
          message_(message),
          size_(message->size()),
          more_follows_(more_follows) {}
    Progress Start() { return call_.StartWrite(std::move(*message_), more_follows_, this); }
    // Failed writes are counted too, as in etcd.
    void OnEnd(bool ok) const {
      if (call_.counts != nullptr) call_.counts->OnSent(ok ? size_ : 0);
    }

   private:
    ByteBuffer* message_;
    size_t size_;
    bool more_follows_;
  };

  EventLoop* const loop_;
  const std::shared_ptr<ServerStream> stream_;
  const size_t max_request_bytes_;
  ReceivedMessage received_;  // The last message read.
  DoneTag done_;
  Timer deadline_;
  Signal deadline_over_;
  bool stopped_ = false;
  bool finished_ = false;
  bool received_request_ = false;
  bool closed_without_request_ = false;
  grpc::Status stop_status_;
};

}  // namespace kvorum::api
