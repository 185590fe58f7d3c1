// Fuzzes the gRPC session with client input, fed both at once and in small chunks. Each RPC gets a
// response once it has a message. All memory budgets must be released at the end.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "api/transport/grpc_session.h"
#include "base/check.h"
#include "tests/fuzz/target.h"

namespace kvorum::api::http2_fuzz {
namespace {

constexpr size_t kBudgetBytes = 8 << 20;
constexpr size_t kAheadBytes = 64 << 10;

class Call final : public GrpcStream {
 public:
  Call() : GrpcStream(&context_) {}

 private:
  CallContext context_;
};

class Client final : private GrpcEvents {
 public:
  explicit Client(const GrpcSession::Options* options) : session_(options, this) {}
  ~Client() override { session_.EndAll(); }

  void Take(std::string_view bytes) {
    if (!session_.Receive(bytes)) return;
    for (GrpcStream* const call : std::exchange(asked_, {})) {
      session_.SendMessage(call, ByteBuffer(std::string("answer")));
      session_.SendStatus(call, grpc::Status::OK);
    }
    OutputBuffer out;
    session_.Frame(kAheadBytes, &out);
  }

 private:
  std::shared_ptr<GrpcStream> NewStream() override { return std::make_shared<Call>(); }
  void OnCall(GrpcStream*, std::string_view) override {}
  void OnMessage(GrpcStream* stream, ReceivedMessage) override {
    if (std::find(asked_.begin(), asked_.end(), stream) == asked_.end()) asked_.push_back(stream);
    if (++messages_ % 2 == 1) session_.ResumeReading(stream);  // The others leave a backlog.
  }
  void OnHalfClosed(GrpcStream*) override {}
  void OnWritten(GrpcStream*) override {}
  void OnOver(GrpcStream* stream) override { std::erase(asked_, stream); }

  std::vector<GrpcStream*> asked_;
  size_t messages_ = 0;
  GrpcSession session_;
};

void Take(std::string_view bytes, size_t chunk) {
  MessageBudget messages(kBudgetBytes);
  MessageBudget calls(kBudgetBytes);
  const GrpcSession::Options options = {.max_message_bytes = 1000,
                                        .max_concurrent_streams = 0,
                                        .keepalive_min_time = std::chrono::seconds(5),
                                        .messages = &messages,
                                        .calls = &calls};
  {
    Client client(&options);
    for (size_t at = 0; at < bytes.size(); at += chunk) client.Take(bytes.substr(at, chunk));
  }
  CHECK_EQ(messages.taken(), 0u);
  CHECK_EQ(calls.taken(), 0u);
}

}  // namespace

KVORUM_FUZZ(http2, bytes) {
  Take(bytes, bytes.size() + 1);
  Take(bytes, 11);
}

}  // namespace kvorum::api::http2_fuzz
