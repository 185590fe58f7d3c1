// Tests the lock and election services: the queue of waiters, and waiters that leave it.
// tests/compat compares the responses with etcd's.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <csignal>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "proto/election.grpc.pb.h"
#include "proto/lock.grpc.pb.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

class WaiterQueueTest : public testing::Test {
 protected:
  WaiterQueueTest()
      : channel_(grpc::CreateChannel(member_.endpoint(), grpc::InsecureChannelCredentials())),
        lock_(v3lockpb::Lock::NewStub(channel_)),
        election_(v3electionpb::Election::NewStub(channel_)),
        kv_(etcdserverpb::KV::NewStub(channel_)) {}

  // Returns the owner's key, or the error text.
  std::string Lock(grpc::ClientContext* context) {
    v3lockpb::LockRequest request;
    request.set_name("l");
    v3lockpb::LockResponse response;
    const grpc::Status status = lock_->Lock(context, request, &response);
    return status.ok() ? response.key() : status.error_message();
  }
  std::future<std::string> LockLater(grpc::ClientContext* context) {
    return std::async(std::launch::async, [this, context] { return Lock(context); });
  }
  void Unlock(const std::string& key) {
    grpc::ClientContext context;
    v3lockpb::UnlockRequest request;
    request.set_key(key);
    v3lockpb::UnlockResponse response;
    ASSERT_TRUE(lock_->Unlock(&context, request, &response).ok());
  }
  void AwaitContenders(int64_t count) {
    etcdserverpb::RangeRequest request;
    request.set_key("l/");
    request.set_range_end("l0");
    request.set_count_only(true);
    for (;;) {
      grpc::ClientContext context;
      etcdserverpb::RangeResponse response;
      ASSERT_TRUE(kv_->Range(&context, request, &response).ok());
      if (response.count() == count) return;
      std::this_thread::yield();
    }
  }

  const ScratchDir dir_;
  Member member_{{.data_dir = dir_.path() + "/data", .extra_args = {}}};
  const std::shared_ptr<grpc::Channel> channel_;
  const std::unique_ptr<v3lockpb::Lock::Stub> lock_;
  const std::unique_ptr<v3electionpb::Election::Stub> election_;
  const std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

TEST_F(WaiterQueueTest, LockIsGrantedInFifoOrder) {
  grpc::ClientContext contexts[4];
  const std::string first = Lock(&contexts[0]);
  std::future<std::string> second = LockLater(&contexts[1]);
  AwaitContenders(2);
  std::future<std::string> third = LockLater(&contexts[2]);
  AwaitContenders(3);
  std::future<std::string> fourth = LockLater(&contexts[3]);
  AwaitContenders(4);
  contexts[2].TryCancel();
  EXPECT_EQ(third.get(), "CANCELLED");
  AwaitContenders(3);  // Its key is deleted although its lease is still alive.
  Unlock(first);
  Unlock(second.get());
  Unlock(fourth.get());
  AwaitContenders(0);
}

TEST_F(WaiterQueueTest, ShutdownReleasesAllWaiters) {
  grpc::ClientContext held;
  Lock(&held);
  grpc::ClientContext waiting;
  std::future<std::string> second = LockLater(&waiting);
  AwaitContenders(2);
  member_.process().Signal(SIGTERM);
  member_.process().Wait();
  EXPECT_NE(second.get().substr(0, 2), "l/");
}

TEST_F(WaiterQueueTest, AnObserverSeesEachLeader) {
  grpc::ClientContext observing;
  v3electionpb::LeaderRequest leader;
  leader.set_name("e");
  const auto observer = election_->Observe(&observing, leader);
  for (const char* value : {"one", "two"}) {
    grpc::ClientContext contexts[2];
    v3electionpb::CampaignRequest campaign;
    campaign.set_name("e");
    campaign.set_value(value);
    v3electionpb::CampaignResponse elected;
    ASSERT_TRUE(election_->Campaign(&contexts[0], campaign, &elected).ok());
    v3electionpb::LeaderResponse seen;
    ASSERT_TRUE(observer->Read(&seen));
    EXPECT_EQ(seen.kv().value(), value);
    EXPECT_EQ(seen.kv().key(), elected.leader().key());
    v3electionpb::ResignRequest resign;
    *resign.mutable_leader() = elected.leader();
    v3electionpb::ResignResponse resigned;
    ASSERT_TRUE(election_->Resign(&contexts[1], resign, &resigned).ok());
  }
  observing.TryCancel();
}

}  // namespace
}  // namespace kvorum::e2e
