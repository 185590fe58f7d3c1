#include "cmd/kvorumctl/client/stream.h"

#include <google/protobuf/message_lite.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <deque>
#include <utility>

#include "base/check.h"
#include "net/dial/rpc_timeout.h"

namespace kvorum::ctl {
namespace {

using MessageCodec = grpc::SerializationTraits<google::protobuf::MessageLite>;

class GrpcStream final : public Stream {
 public:
  GrpcStream(const std::shared_ptr<grpc::Channel>& channel,
             std::unique_ptr<grpc::ClientContext> context, const std::string& method)
      : context_(std::move(context)),
        call_(grpc::GenericStub(channel).PrepareCall(context_.get(), method, &queue_)) {
    call_->StartCall(Begin(&write_));
  }
  ~GrpcStream() override {
    context_->TryCancel();
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  void Write(const google::protobuf::MessageLite& request) override {
    bool owned = false;
    const grpc::Status encoded = MessageCodec::Serialize(request, &unsent_.emplace_back(), &owned);
    CHECK(encoded.ok());
  }

  StatusOr<bool> Read(google::protobuf::MessageLite* response, TimePoint deadline) override {
    if (read_.ok) {
      if (!read_.pending) call_->Read(&received_, Begin(&read_));
      if (!Await(read_, deadline)) return false;
      if (read_.ok) {
        if (MessageCodec::Deserialize(&received_, response).ok()) return true;
        return absl::InternalError("the response is malformed");
      }
      call_->Finish(&status_, Begin(&finish_));
    }
    if (!Await(finish_, deadline)) return false;
    if (status_.ok()) return absl::UnavailableError("the server closed the stream");
    return Status(static_cast<absl::StatusCode>(status_.error_code()), status_.error_message());
  }

  void Cancel() override { context_->TryCancel(); }

 private:
  // The latest operation of one kind. Its address is the operation's tag.
  struct Operation {
    bool pending = false;
    bool ok = true;
  };

  static void* Begin(Operation* operation) {
    operation->pending = true;
    return operation;
  }

  // Sends queued requests until `operation` completes. Returns false if `deadline` passes first.
  bool Await(const Operation& operation, TimePoint deadline) {
    while (operation.pending) {
      if (!unsent_.empty() && !write_.pending && write_.ok && read_.ok) {
        call_->Write(unsent_.front(), Begin(&write_));
        unsent_.pop_front();
      }
      void* tag = nullptr;
      bool ok = false;
      const gpr_timespec end = dial::GrpcDeadlineAfter(deadline - SystemClock().Now());
      if (queue_.AsyncNext(&tag, &ok, end) != grpc::CompletionQueue::GOT_EVENT) return false;
      *static_cast<Operation*>(tag) = {.pending = false, .ok = ok};
    }
    return true;
  }

  grpc::CompletionQueue queue_;
  const std::unique_ptr<grpc::ClientContext> context_;
  const std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
  Operation write_;
  Operation read_;
  Operation finish_;
  std::deque<grpc::ByteBuffer> unsent_;
  grpc::ByteBuffer received_;
  grpc::Status status_;
};

}  // namespace

std::unique_ptr<Stream> Stream::Start(const std::shared_ptr<grpc::Channel>& channel,
                                      std::unique_ptr<grpc::ClientContext> context,
                                      const std::string& method) {
  return std::make_unique<GrpcStream>(channel, std::move(context), method);
}

}  // namespace kvorum::ctl
