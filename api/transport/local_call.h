#pragma once
// LocalCall is an in-process RPC without a socket, used by the JSON gateway. It implements both
// ends: the service sees a ServerStream, and the caller uses the methods below.
//
// Each direction buffers at most one message. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/transport/server_stream.h"

namespace kvorum::api {

class LocalCall final : public ServerStream {
 public:
  // The caller's tags complete on `caller`. Calls from one `remote_host` share their budgets.
  explicit LocalCall(EventLoop* caller, std::string_view remote_host = "");

  // ---- For the caller. At most one Send and one Receive may be pending.
  // These two must be called before the RPC starts.
  CallContext* mutable_context() { return &context_; }
  void SetOnlyRequest(ByteBuffer message);
  // Returns kPending until the service has read the message, and kFailed if the RPC is over.
  Progress Send(ByteBuffer message, Tag* tag);
  void HalfClose();
  // Returns kFailed if there are no more messages. status() then gives the reason.
  Progress Receive(ByteBuffer* message, Tag* tag);
  grpc::Status status() const;
  // Cancels the RPC and discards any unread response.
  void Cancel();

  // Returns the request from SetOnlyRequest, for a unary handler.
  ByteBuffer TakeOnlyRequest();

  // ---- For the service.
  Progress Read(ReceivedMessage* message, Tag* tag) override;
  Progress Write(ByteBuffer message, bool more_follows, Tag* tag) override;
  void Finish(const grpc::Status& status) override;
  void Respond(ByteBuffer message) override;
  void NotifyWhenOver(Tag* tag) override;
  bool cancelled() const override;

 private:
  // One direction of the RPC: the buffered message, and the waiting receiver and sender.
  struct Way {
    std::optional<ByteBuffer> message;
    Tag* receiver = nullptr;
    Tag* sender = nullptr;
  };

  void End(const grpc::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  EventLoop* const caller_;
  mutable absl::Mutex mutex_;
  Way request_ ABSL_GUARDED_BY(mutex_);
  ReceivedMessage* read_into_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Way response_ ABSL_GUARDED_BY(mutex_);
  ByteBuffer* receive_into_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Tag* on_over_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool half_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<grpc::Status> status_ ABSL_GUARDED_BY(mutex_);  // Set once the RPC is over.
};

// Starts in-process RPCs on this server's services, on one event loop.
class LocalCaller {
 public:
  virtual ~LocalCaller() = default;
  // `path` is of the form "/etcdserverpb.KV/Put". Must be called on the loop's thread.
  virtual void Begin(std::shared_ptr<LocalCall> call, std::string path) = 0;
  // Returns true if the responses of `client` hold memory that a request waits for. Any thread.
  virtual bool HoldsAwaitedMemory(const ClientIdentity* client) const = 0;
};

}  // namespace kvorum::api
