#include "api/services/keep_alive_pipeline.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "tests/api/fake_server.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::api {
namespace {

// Records each response as "ID:TTL ", followed by the final status.
class KeepAliveRecorder final : public ServerStream {
 public:
  Progress Read(ReceivedMessage*, Tag*) override { return Progress::kFailed; }
  Progress Write(ByteBuffer message, bool, Tag* tag) override {
    etcdserverpb::LeaseKeepAliveResponse response;
    EXPECT_TRUE(Decode(message, &response).ok());
    sent += StrCat(response.id(), ":", response.ttl(), " ");
    last_write = tag;
    return write_result;
  }
  void Finish(const grpc::Status& status) override { sent += status.error_message(); }
  void Respond(ByteBuffer) override {}
  void NotifyWhenOver(Tag*) override {}
  bool cancelled() const override { return false; }

  std::string sent;
  Progress write_result = Progress::kDone;
  Tag* last_write = nullptr;
};

class KeepAlivePipelineTest : public ::testing::Test {
 protected:
  static constexpr size_t kWindow = KeepAlivePipeline::kMaxPerStream;

  KeepAlivePipelineTest() {
    server_.on_renew = [this](LeaseId, auto* waiter) { started_.push_back(waiter); };
    loop_.Start();
  }
  ~KeepAlivePipelineTest() override {
    for (size_t i = 0; i < started_.size(); ++i) {
      if (started_[i] != nullptr) Complete(i, 0, server::Error::kStopped);
    }
    EXPECT_TRUE(drained_);
    EXPECT_EQ(ahead_, 0);
    loop_.Finish();
  }

  Detached Feed(size_t count) {
    co_await loop_.Switch();
    for (size_t id = 0; id < count; ++id) {
      const bool open = co_await pipeline_.WaitForCapacity();
      if (!open) break;
      etcdserverpb::LeaseKeepAliveResponse response;
      response.set_id(static_cast<int64_t>(id));
      pipeline_.Add(response);
    }
    co_await pipeline_.Drain();
    drained_ = true;
  }
  // Posted work runs in order, and the pipeline posts at most once per response.
  Detached NotifyWhenIdle(absl::Notification* idle) {
    for (size_t round = 0; round < 2 * kWindow; ++round) co_await loop_.Switch();
    idle->Notify();
  }
  void Settle() {
    absl::Notification idle;
    NotifyWhenIdle(&idle);
    idle.WaitForNotification();
  }
  // Requests the renewal of the leases 0 to `count` - 1.
  void Request(size_t count) {
    Feed(count);
    Settle();
  }
  // Completes the `n`-th renewal that the server has received.
  void Complete(size_t n, int64_t ttl, server::Error error = server::Error::kOk) {
    started_.at(n)->ttl_seconds = ttl;
    server::ResumeOne(std::exchange(started_[n], nullptr), error);
    Settle();
  }

  FakeServer server_;
  ManualClock clock_;
  EventLoop loop_{"test"};
  const std::shared_ptr<KeepAliveRecorder> stream_ = std::make_shared<KeepAliveRecorder>();
  StreamCall call_{&loop_, stream_, 1 << 20};
  std::atomic<int> ahead_ = 0;
  KeepAlivePipeline pipeline_{&call_, &server_, &clock_, &ahead_};
  std::vector<server::LeaseRenewWaiter*> started_;
  bool drained_ = false;
};

TEST_F(KeepAlivePipelineTest, RespondsInTheOrderOfTheRequests) {
  Request(3);
  Complete(2, 30);
  Complete(1, 20, server::Error::kLeaseNotFound);
  EXPECT_EQ(stream_->sent, "");
  Complete(0, 10);
  EXPECT_EQ(stream_->sent, "0:10 1:0 2:30 ");
}

TEST_F(KeepAlivePipelineTest, ErrorEndsTheStreamAfterTheEarlierResponses) {
  Request(4);
  Complete(2, 30);
  Complete(1, 0, server::Error::kTimeout);
  Complete(0, 10);
  EXPECT_EQ(stream_->sent, "0:10 etcdserver: request timed out");
  EXPECT_FALSE(drained_) << "the server still has a waiter";
}

TEST_F(KeepAlivePipelineTest, ClientThatDoesNotReadHoldsOnlyItsOwnWindow) {
  stream_->write_result = Progress::kPending;
  Request(1000);
  for (size_t i = 0; i < kWindow; ++i) Complete(i, 10);
  EXPECT_EQ(started_.size(), kWindow);
  EXPECT_EQ(ahead_, 0);
  loop_.Post(stream_->last_write, true);
  Settle();
  loop_.Post(stream_->last_write, false);
  Settle();
  EXPECT_EQ(stream_->sent, "0:10 1:10 ");
}

TEST_F(KeepAlivePipelineTest, RenewsOneAtATimeAtTheLimitOfTheMember) {
  ahead_ += KeepAlivePipeline::kMaxAhead;
  Request(3);
  EXPECT_EQ(started_.size(), 1u);
  Complete(0, 10);
  EXPECT_EQ(started_.size(), 2u);
  ahead_ -= KeepAlivePipeline::kMaxAhead;
}

TEST_F(KeepAlivePipelineTest, RepeatsRenewalsWhoseResponsesHaveWaited) {
  Request(3);
  Complete(1, 10);
  Complete(2, 2);
  clock_.Advance(std::chrono::seconds(3));
  Complete(0, 10);
  EXPECT_EQ(stream_->sent, "0:10 ");
  ASSERT_EQ(started_.size(), 5u);
  Complete(3, 10);
  Complete(4, 0);
  EXPECT_EQ(stream_->sent, "0:10 1:10 2:0 ");
}

}  // namespace
}  // namespace kvorum::api
