#pragma once
// Stream is a bidirectional RPC, which Connection::OpenStream starts and the destructor cancels.

#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"

namespace google::protobuf {
class MessageLite;
}
namespace grpc {
class Channel;
class ClientContext;
}  // namespace grpc

namespace kvorum::ctl {

// One thread at a time may use a stream, but any thread may call Cancel.
class Stream {
 public:
  static std::unique_ptr<Stream> Start(const std::shared_ptr<grpc::Channel>& channel,
                                       std::unique_ptr<grpc::ClientContext> context,
                                       const std::string& method);
  virtual ~Stream() = default;

  // Queues a request, which is sent during the following calls of Read.
  virtual void Write(const google::protobuf::MessageLite& request) = 0;
  // Returns false if no response arrives before `deadline`; the stream then remains usable. The end
  // of the RPC is always an error.
  virtual StatusOr<bool> Read(google::protobuf::MessageLite* response, TimePoint deadline) = 0;
  // Cancels the RPC, so that a pending Read fails.
  virtual void Cancel() = 0;
};

}  // namespace kvorum::ctl
