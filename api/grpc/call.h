#pragma once
// One call as its handler sees it: the request's bytes, and for a stream the operations to await.
//
// A UnaryCall belongs to one coroutine, which may move between threads at each co_await. A
// StreamCall and everything that touches it stays on the thread of its queue, so its state needs no
// lock.
//
// Nothing ends a unary call at its deadline but the handler, which passes it to what it waits for;
// those that may wait for minutes are told by ClientWatch. A StreamCall ends itself.

#include <coroutine>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "api/errors.h"
#include "api/grpc/call_metrics.h"
#include "api/grpc/client_watch.h"
#include "api/grpc/inflate.h"
#include "api/grpc/queue.h"
#include "api/grpc/request_stats.h"
#include "api/grpc/server_stream.h"
#include "api/grpc/task.h"
#include "api/grpc/wire.h"
#include "api/tracing/call_trace.h"
#include "base/clock.h"

namespace kvorum::api {

class ResponseCompressor;

// The outcome of a unary handler: bytes, or a status that is not OK.
class Reply {
 public:
  Reply() = default;                                         // OK, and nothing yet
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
  // Of Range, for the log, which need not go through a long list then.
  int64_t rows = 0;   // in `bytes`
  int64_t count = 0;  // in the store
};

class UnaryCall {
 public:
  UnaryCall(CallQueue* queue, const CallContext* context, ReceivedMessage request)
      : context(*context), request(std::move(request.bytes)), queue_(queue) {}
  UnaryCall(const UnaryCall&) = delete;

  // Not OK: the status to end the call with.
  grpc::Status Parse(google::protobuf::MessageLite* message) const {
    return Decode(request, message);
  }
  TimePoint deadline() const { return context.deadline; }
  CallQueue& queue() { return *queue_; }

  const CallContext& context;
  const ServerStream* stream = nullptr;  // null if the member itself makes the call
  ByteBuffer request;
  std::unique_ptr<PutSummary> put;    // of a large one, which lets go of `request`
  std::optional<ClientWatch> client;  // of methods that may wait long
  std::unique_ptr<CallTrace> trace;   // null: not sampled

 private:
  CallQueue* const queue_;
};

// A stream in both directions. At most one Read and one Write at a time. After Stop (this member
// ends the stream) both are refused at once, and the handler should come to its end.
class StreamCall {
 public:
  StreamCall(CallQueue* queue, std::shared_ptr<ServerStream> stream, size_t max_request_bytes);
  StreamCall(const StreamCall&) = delete;

  // False: no further request; the client has closed its side or is gone.
  auto Read(ByteBuffer* bytes) { return ReadOperation(this, bytes); }
  // Takes what `message` holds, and completes when the client's flow control has taken it.
  // `more_follows`: it need not leave at once. False: the stream is dead. A message that is too
  // large to send stops the stream with ResourceExhausted.
  auto Write(ByteBuffer* message, bool more_follows = false) {
    return WriteOperation(this, message, more_follows);
  }
  // Of the last Read.
  grpc::Status Parse(const ByteBuffer& bytes, google::protobuf::MessageLite* message) const {
    return received_.refusal.ok() ? Decode(bytes, message, kNoStreamMessage) : received_.refusal;
  }

  // Ends the stream with `error`; nothing happens if it is ending already. The pending Read fails.
  void Stop(server::Error error);
  void Stop(grpc::Status status);
  bool stopped() const { return stopped_; }
  // Returns whether a Read found that the client had closed its side without sending any message.
  bool closed_without_request() const { return closed_without_request_; }
  // For the service, once the call has been received: Stop at the client's deadline. To be followed
  // by End.
  Detached StopAtDeadline();

  // Whether nothing sent would arrive any more: stopped, or the client is gone.
  bool over() const { return stopped_ || done_.signal.is_set(); }
  // co_await Done(): the client is gone, or has been given the status.
  Signal::Awaiter Done() { return done_.signal.Wait(); }
  TimePoint deadline() const { return context.deadline; }
  CallQueue& queue() { return *queue_; }
  // For WaitFor: the stream goes on on its own thread.
  Executor& executor() { return queue_->poster(); }

  // `work` runs when the stream is over (see Done), before who awaits that goes on.
  void OnDone(std::function<void()> work) { done_.work = std::move(work); }

  // For the service: the end of the stream, whatever the handler said if Stop was first.
  Task<bool> End(grpc::Status status);
  // After End(status): how the stream ended, which may be that the client had left.
  grpc::StatusCode Outcome(const grpc::Status& status) const {
    const grpc::Status& told = FinalStatus(status);
    return told.ok() && stream_->cancelled() ? grpc::StatusCode::CANCELLED : told.error_code();
  }

  const CallContext& context;
  // Called when users or roles have changed, as a wait may have lost its permission; may be null.
  std::function<void()> on_users_changed;
  bool is_finite = false;  // see StreamMethod::is_finite
  bool requires_leader = false;
  const MethodMetrics* counts = nullptr;     // of messages, from when it is set
  std::unique_ptr<CallTrace> trace;          // null: not sampled
  ResponseCompressor* compressor = nullptr;  // null: responses are not compressed

 private:
  const grpc::Status& FinalStatus(const grpc::Status& status) const {
    return stopped_ ? stop_status_ : status;
  }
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

  // The common part of reading and writing. `Derived` has Start and OnEnd.
  template <typename Derived>
  class StreamOperation : public Tag {
   public:
    explicit StreamOperation(StreamCall* call) : call_(*call) {}
    StreamOperation(const StreamOperation&) = delete;

    bool await_ready() const noexcept { return call_.stopped_; }
    // Completed on this thread, so not before it has returned.
    bool await_suspend(std::coroutine_handle<> self) {
      self_ = self;
      const Progress progress = static_cast<Derived*>(this)->Start();
      if (progress == Progress::kPending) return true;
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
    // A failed one counts, too, as etcd's does.
    void OnEnd(bool ok) const {
      if (call_.counts != nullptr) call_.counts->OnSent(ok ? size_ : 0);
    }

   private:
    ByteBuffer* message_;
    size_t size_;
    bool more_follows_;
  };

  CallQueue* const queue_;
  const std::shared_ptr<ServerStream> stream_;
  const size_t max_request_bytes_;
  ReceivedMessage received_;  // last
  DoneTag done_;
  Alarm deadline_;
  Signal deadline_over_;
  bool stopped_ = false;
  bool finished_ = false;
  bool received_request_ = false;
  bool closed_without_request_ = false;
  grpc::Status stop_status_;
};

}  // namespace kvorum::api
