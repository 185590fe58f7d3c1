#pragma once
// ServerStream is the server side of one RPC, independent of its transport (transport/).
//
// Messages are received and sent in order. At most one Read and one Write may be pending. A tag
// completes on the event loop that the stream is bound to, and never before the method that
// received it has returned. Thread-safe.

#include <grpcpp/support/status.h>

#include "api/async/event_loop.h"
#include "api/transport/call_context.h"
#include "api/wire/byte_buffer.h"
#include "server/waiter.h"

namespace kvorum::api {

// One message received from a client.
struct ReceivedMessage {
  ByteBuffer bytes;
  bool compressed = false;
  // If not OK, the message was rejected and the RPC must end with this status.
  grpc::Status refusal;
};

class ServerStream : public server::Requester {
 public:
  const CallContext& context() const { return context_; }
  // Sets the event loop on which tags complete. Must precede any method that takes a tag.
  void Bind(EventLoop* loop) { loop_ = loop; }

  // Reads the next message. Returns kFailed if the client has half-closed the stream or is gone,
  // and kPending if `tag` will report the result.
  virtual Progress Read(ReceivedMessage* message, Tag* tag) = 0;
  // Sends a message. Returns kPending until flow control accepts it, and kFailed if the stream is
  // closed. With `more_follows`, the write may be buffered.
  virtual Progress Write(ByteBuffer message, bool more_follows, Tag* tag) = 0;
  // Call exactly one of these to finish the RPC after the messages already written. Respond sends
  // the only response and an OK status.
  virtual void Finish(const grpc::Status& status) = 0;
  virtual void Respond(ByteBuffer message) = 0;
  // Completes `tag` when the status has been sent or the client is gone.
  virtual void NotifyWhenOver(Tag* tag) = 0;
  // Returns true if the RPC ended before the server set a status.
  bool cancelled() const override = 0;

 protected:
  CallContext context_;
  EventLoop* loop_ = nullptr;
};

}  // namespace kvorum::api
