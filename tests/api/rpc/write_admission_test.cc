// A flood of small writes waits in front of the server, and nothing else waits behind it.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <string>

#include "base/metrics/metrics.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"

namespace kvorum::api {
namespace {

class WriteAdmissionTest : public FrontEndTest {
 protected:
  static constexpr int kPuts = 1000;

  // With this budget, write-offs admit only about 20 puts per second while none is applied.
  void SetUp() override {
    server_.settings.log_bounds.uncommitted_bytes = 200000;
    server_.settings.election_timeout_ms = 30000;
  }

  // Sends the puts on one connection. The server applies none of them until Release.
  void StartFlood() {
    StartFrontEnd();
    channel_ = NewChannel();
    kv_ = etcdserverpb::KV::NewStub(channel_);
    server_.hold = true;
    delayed_before_ = Delayed();
    put_.set_key("k");
    put_.set_value(std::string(12000, 'v'));
    for (int i = 0; i < kPuts; ++i) {
      Call& call = calls_.emplace_back();
      call.reader = kv_->AsyncPut(&call.context, put_, &queue_);
      call.reader->Finish(&call.response, &call.status, &call);
    }
  }
  // Also shows that the flooding connection serves reads.
  void AwaitQueue() {
    etcdserverpb::RangeRequest get;
    get.set_key("other");
    do {
      grpc::ClientContext context;
      etcdserverpb::RangeResponse response;
      ASSERT_TRUE(kv_->Range(&context, get, &response).ok());
    } while (Delayed() - delayed_before_ + Proposed() < kPuts);
    EXPECT_LT(Proposed(), kPuts / 2);
  }
  // Waits for `count` responses, and counts them by their error message.
  std::map<std::string, int> Finish(int count = kPuts) {
    std::map<std::string, int> messages;
    void* call = nullptr;
    for (bool ok = false; count-- > 0 && queue_.Next(&call, &ok);) {
      ++messages[static_cast<Call*>(call)->status.error_message()];
    }
    return messages;
  }
  void ExpectFailures(const std::string& message) {
    EXPECT_EQ(Finish(kPuts / 2)[message], kPuts / 2);
    server_.Release();
    Finish(kPuts / 2);
  }
  int64_t Proposed() { return std::ssize(server_.proposals()); }
  static int64_t Delayed() {
    const std::string text = metrics::Default().Text();
    const std::string name = "\nkvorum_writes_delayed_total ";
    return std::stoll(text.substr(text.find(name) + name.size()));
  }

  struct Call {
    grpc::ClientContext context;
    etcdserverpb::PutResponse response;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncResponseReader<etcdserverpb::PutResponse>> reader;
  };
  server::MemoryLimit reached_limit_{1, &SystemClock()};
  grpc::CompletionQueue queue_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  etcdserverpb::PutRequest put_;
  std::deque<Call> calls_;
  int64_t delayed_before_ = 0;
};

TEST_F(WriteAdmissionTest, OtherClientsCompactionsAndKeepalivesOvertakeAFlood) {
  server_.on_renew = [](LeaseId, auto* waiter) { server::ResumeOne(waiter, server::Error::kOk); };
  StartFlood();
  AwaitQueue();
  grpc::ClientContext contexts[4];
  grpc::Status statuses[3];
  grpc::CompletionQueue queue;
  etcdserverpb::KV::Stub other(NewChannel());
  put_.set_key("light");
  etcdserverpb::PutResponse put_response;
  const auto put = other.AsyncPut(&contexts[0], put_, &queue);
  put->Finish(&put_response, &statuses[0], &queue);
  etcdserverpb::CompactionResponse compacted;
  const auto compact = kv_->AsyncCompact(&contexts[1], {}, &queue);
  compact->Finish(&compacted, &statuses[1], &queue);
  etcdserverpb::TxnRequest claim;
  claim.add_compare()->set_key("compact_rev_key");
  claim.add_success()->mutable_request_put()->set_key("compact_rev_key");
  claim.mutable_success(0)->mutable_request_put()->set_value("1");
  claim.add_failure()->mutable_request_range()->set_key("compact_rev_key");
  etcdserverpb::TxnResponse claimed;
  const auto txn = kv_->AsyncTxn(&contexts[2], claim, &queue);
  txn->Finish(&claimed, &statuses[2], &queue);

  etcdserverpb::Lease::Stub lease(channel_);
  const auto keepalives = lease.LeaseKeepAlive(&contexts[3]);
  const auto overtook = [](const auto& request) { return request.put().key() != "k"; };
  do {
    etcdserverpb::LeaseKeepAliveResponse renewed;
    ASSERT_TRUE(keepalives->Write({}) && keepalives->Read(&renewed));
  } while (std::ranges::count_if(server_.proposals(), overtook) < 3 && Proposed() < kPuts / 2);
  EXPECT_LT(Proposed(), kPuts / 2);

  server_.Release();
  EXPECT_EQ(Finish()[""], kPuts);
  void* tag = nullptr;
  bool ok = false;
  for (size_t i = 0; i < std::size(statuses); ++i) queue.Next(&tag, &ok);
}

TEST_F(WriteAdmissionTest, LostProposalsDoNotBlockTheirConnection) {
  StartFlood();
  AwaitQueue();
  server_.hold = false;  // The proposals so far remain unanswered.
  EXPECT_EQ(Finish(kPuts / 2)[""], kPuts / 2);
  server_.Release();
  Finish(kPuts / 2);
}

TEST_F(WriteAdmissionTest, AWriteOvertakesItsOwnFloodBeforeItsDeadline) {
  // Write-offs need at least 2.5 s to admit the flood.
  server_.settings.log_bounds.uncommitted_bytes = 64 << 20;
  StartFlood();
  AwaitQueue();
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
  etcdserverpb::PutResponse response;
  put_.set_key("urgent");
  EXPECT_FALSE(kv_->Put(&context, put_, &response).ok());
  const auto is_urgent = [](const auto& request) { return request.put().key() == "urgent"; };
  EXPECT_EQ(std::ranges::count_if(server_.proposals(), is_urgent), 1);
  server_.Release();
  EXPECT_EQ(Finish()[""], kPuts);
}

TEST_F(WriteAdmissionTest, CancelledWritesAreNotProposed) {
  StartFlood();
  AwaitQueue();
  for (Call& call : calls_) call.context.TryCancel();
  Finish();
  AwaitQueue();  // Its read follows the resets.
  server_.Release();
  grpc::ClientContext context;
  etcdserverpb::PutResponse response;
  EXPECT_TRUE(kv_->Put(&context, put_, &response).ok());
  EXPECT_LT(Proposed(), kPuts / 2);
}

TEST_F(WriteAdmissionTest, WaitingWritesEndWhenTheServerStops) {
  StartFlood();
  AwaitQueue();
  server_.propose_error = server::Error::kStopped;
  server_.Stop();
  EXPECT_EQ(Finish()["etcdserver: server stopped"], kPuts);
}

TEST_F(WriteAdmissionTest, WaitingWritesTimeOutWithoutAQuorum) {
  server_.settings.election_timeout_ms = 50;
  StartFlood();
  ExpectFailures("etcdserver: request timed out");
}

TEST_F(WriteAdmissionTest, NoMoreWaitsThanRaftWouldAccept) {
  server_.settings.log_bounds.proposal_bytes = 200000;
  StartFlood();
  ExpectFailures("etcdserver: too many requests");
}

TEST_F(WriteAdmissionTest, NoPutWaitsAtTheMemoryLimit) {
  options_.memory = &reached_limit_;
  StartFlood();
  ExpectFailures("etcdserver: too many requests");
}

}  // namespace
}  // namespace kvorum::api
