#pragma once
// LocalCall: a call that this process makes of itself, for the JSON gateway, without a socket. Both
// ends are here: the service has a ServerStream, its caller what is below.
//
// Each side holds one message that the other has not taken. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/grpc/server_stream.h"

namespace kvorum::api {

class LocalCall final : public ServerStream {
 public:
  // Tags of the caller complete on `caller`. Calls from one `remote_host` share their budgets.
  explicit LocalCall(CallQueue* caller, std::string_view remote_host = "");

  // ---- For the caller. One of each at a time.
  // Before the call begins.
  CallContext* mutable_context() { return &context_; }
  void SetOnlyRequest(ByteBuffer message);
  // kPending: until the service has taken it. kFailed: it takes nothing any more.
  Progress Send(ByteBuffer message, Tag* tag);
  void HalfClose();
  // kFailed: there is no further one; status() says why.
  Progress Receive(ByteBuffer* message, Tag* tag);
  grpc::Status status() const;
  // The caller does not want to know any more.
  void Cancel();

  // The request that SetOnlyRequest was given, for a service that does not read.
  ByteBuffer TakeOnlyRequest();

  // ---- For the service.
  Progress Read(ReceivedMessage* message, Tag* tag) override;
  Progress Write(ByteBuffer message, bool more_follows, Tag* tag) override;
  void Finish(const grpc::Status& status) override;
  void Answer(ByteBuffer message) override;
  void NotifyWhenOver(Tag* tag) override;
  bool cancelled() const override;

 private:
  // One direction: a message on its way, who waits for one, and who for its being taken.
  struct Way {
    std::optional<ByteBuffer> message;
    Tag* receiver = nullptr;
    Tag* sender = nullptr;
  };

  void End(const grpc::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  CallQueue* const caller_;
  mutable absl::Mutex mutex_;
  Way request_ ABSL_GUARDED_BY(mutex_);
  ReceivedMessage* read_into_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Way answer_ ABSL_GUARDED_BY(mutex_);
  ByteBuffer* receive_into_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Tag* on_over_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool half_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<grpc::Status> status_ ABSL_GUARDED_BY(mutex_);  // once it is over
};

// Begins calls of this process's own services.
class LocalCaller {
 public:
  virtual ~LocalCaller() = default;
  // `path`: "/etcdserverpb.KV/Put". Any thread.
  virtual void Begin(std::shared_ptr<LocalCall> call, std::string path) = 0;
  // Returns true if the responses of `client` hold memory that a request waits for. Any thread.
  virtual bool HoldsAwaitedMemory(const ClientIdentity* client) const = 0;
};

}  // namespace kvorum::api
