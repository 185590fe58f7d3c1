// Tests RPCs whose deadline expires, with clients that leave it to the server to enforce it.

#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/http2_client.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;
using NextStatus = grpc::CompletionQueue::NextStatus;

constexpr char kExceeded[] = "context deadline exceeded";

class DeadlineTest : public FrontEndTest {
 protected:
  void SetUp() override {
    FrontEndTest::SetUp();
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetMaxReceiveMessageSize(-1);
    channel_ = grpc::CreateCustomChannel(address(), grpc::InsecureChannelCredentials(), arguments);
    SendTimeout(&context_, 100);
  }
  // Unlike set_deadline, this does not make the client enforce the timeout.
  static void SendTimeout(grpc::ClientContext* context, int milliseconds) {
    context->AddMetadata("grpc-timeout", std::to_string(milliseconds) + "m");
  }

  std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
};

// An RPC whose response is not read until the test requests it.
class SlowReader {
 public:
  SlowReader(const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext* context,
             const std::string& method)
      : stub_(channel), call_(stub_.PrepareCall(context, method, &queue_)) {}
  ~SlowReader() {
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  void Send(const google::protobuf::MessageLite& request) {
    call_->StartCall(this);
    EXPECT_TRUE(Next());
    const grpc::Slice bytes(request.SerializeAsString());
    call_->WriteLast(grpc::ByteBuffer(&bytes, 1), grpc::WriteOptions(), this);
    EXPECT_TRUE(Next());
  }
  // Blocks for `duration`. No operation is pending, so no event arrives.
  void Rest(Duration duration) {
    void* tag = nullptr;
    bool ok = false;
    EXPECT_EQ(queue_.AsyncNext(&tag, &ok, std::chrono::system_clock::now() + duration),
              NextStatus::TIMEOUT);
  }
  bool Read(grpc::ByteBuffer* message) {
    call_->Read(message, this);
    return Next();
  }
  grpc::Status Finish() {
    grpc::Status status;
    call_->Finish(&status, this);
    Next();
    return status;
  }

 private:
  bool Next() {
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue_.Next(&tag, &ok));
    return ok;
  }

  grpc::CompletionQueue queue_;
  grpc::GenericStub stub_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call_;
};

// If an RPC ends in the middle of a message, etcd's clients report a different error than a
// deadline.
TEST_F(DeadlineTest, DoesNotTruncateAMessageInFlight) {
  constexpr int kRows = 24;  // 1 MiB each, which exceeds the client's window.
  const auto kv = etcdserverpb::KV::NewStub(NewChannel());
  for (int i = 0; i < kRows; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key("k" + std::to_string(i));
    put.set_value(std::string(1 << 20, 'v'));
    grpc::ClientContext context;
    etcdserverpb::PutResponse ignored;
    ASSERT_TRUE(kv->Put(&context, put, &ignored).ok());
  }
  etcdserverpb::RangeRequest everything;
  everything.set_key(std::string(1, '\0'));
  everything.set_range_end(std::string(1, '\0'));
  // On a busy host, a short deadline expires before the response begins. A truncation would occur
  // with every deadline.
  for (const int milliseconds : {200, 1000, 5000}) {
    grpc::ClientContext context;
    SendTimeout(&context, milliseconds);
    SlowReader call(channel_, &context, "/etcdserverpb.KV/Range");
    call.Send(everything);
    call.Rest(std::chrono::milliseconds(milliseconds + 300));
    grpc::ByteBuffer message;
    const bool received = call.Read(&message);
    const grpc::Status status = call.Finish();
    if (!received) continue;
    EXPECT_GT(message.Length(), static_cast<size_t>(kRows) << 20);
    EXPECT_TRUE(status.ok());
    return;
  }
  FAIL() << "no response arrived completely";
}

TEST_F(DeadlineTest, RequestsThatArriveExpiredOrResetAreNotExecuted) {
  RawClient socket = RawClient::Connect(address());
  Http2Client client([&](const std::string& bytes) { socket.Send(bytes); },
                     [&] { return socket.ReadSome(); });
  constexpr char kPut[] = "/etcdserverpb.KV/Put";
  // Field 1 is the key of a put and the name of a lock.
  const std::string request = Message("\x0a\x01k");
  const Http2Client::Headers fresh = {{"content-type", "application/grpc"}};
  const Http2Client::Headers expired = {fresh[0], {"grpc-timeout", "1n"}};
  for (const char* const path : {kPut, "/v3lockpb.Lock/Lock"}) {
    EXPECT_EQ(client.Ask("POST", path, request, expired).headers.at("grpc-message"), kExceeded);
  }
  const auto cancelled = static_cast<uint32_t>(client.Submit("POST", kPut, request, fresh));
  socket.Send(client.TakeOutput() +
              Frame(FrameType::kRstStream, 0, cancelled, BigEndian(NGHTTP2_CANCEL, 4)));

  EXPECT_EQ(client.Ask("POST", kPut, request, fresh).headers.at("grpc-status"), "0");
  EXPECT_EQ(server_.proposals().size(), 1u);
}

TEST_F(DeadlineTest, CancelsAWatch) {
  const auto watch = etcdserverpb::Watch::NewStub(channel_);
  const auto stream = watch->Watch(&context_);
  etcdserverpb::WatchRequest create;
  create.mutable_create_request()->set_key("k");
  stream->Write(create);
  etcdserverpb::WatchResponse response;
  while (stream->Read(&response)) {
  }
  EXPECT_STATUS(stream->Finish(), StatusCode::DEADLINE_EXCEEDED, kExceeded);
}

TEST_F(DeadlineTest, CancelsAKeepAlive) {
  const auto lease = etcdserverpb::Lease::NewStub(channel_);
  const auto stream = lease->LeaseKeepAlive(&context_);
  etcdserverpb::LeaseKeepAliveResponse response;
  while (stream->Read(&response)) {
  }
  EXPECT_STATUS(stream->Finish(), StatusCode::DEADLINE_EXCEEDED, kExceeded);
}

TEST_F(DeadlineTest, CancelsTheWaitForADefragmentation) {
  server_.hold = true;
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  etcdserverpb::DefragmentResponse response;
  EXPECT_STATUS(maintenance->Defragment(&context_, etcdserverpb::DefragmentRequest(), &response),
                StatusCode::DEADLINE_EXCEEDED, kExceeded);
  server_.AwaitHeldAtMost(0);
}

TEST_F(DeadlineTest, DoesNotAffectACompletedRpc) {
  constexpr int kHourMs = 3'600'000;
  grpc::ClientContext unary_context;
  SendTimeout(&unary_context, kHourMs);
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  etcdserverpb::DefragmentResponse response;
  EXPECT_TRUE(
      maintenance->Defragment(&unary_context, etcdserverpb::DefragmentRequest(), &response).ok());
  grpc::ClientContext context;
  SendTimeout(&context, kHourMs);
  const auto stream = etcdserverpb::Lease::NewStub(channel_)->LeaseKeepAlive(&context);
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
}

}  // namespace
}  // namespace kvorum::api
