// Serves a real member through the real front end. This program links nothing of features/ or cmd/.

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>

#include "api/api.h"
#include "base/random.h"
#include "proto/rpc.grpc.pb.h"
#include "server/server.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::api {
namespace {

class FeaturelessMemberTest : public testing::Test {
 protected:
  void SetUp() override {
    server::Config config;
    config.data_dir = dir_ / "data";
    config.log_bounds.segment_bytes = 1 << 20;
    auto member = server::Server::Open(config, {.env = &PosixEnv(),
                                                .clock = &SystemClock(),
                                                .new_random = [] { return NewSystemRandom(); }});
    ASSERT_OK(member.status());
    member_ = *std::move(member);
    member_->Start();
    ASSERT_TRUE(member_->WaitReady());
    auto front_end = FrontEnd::Listen({.client_urls = {"http://127.0.0.1:0"}});
    ASSERT_OK(front_end.status());
    front_end_ = *std::move(front_end);
    ASSERT_OK(front_end_->Start(member_.get()));
    channel_ =
        grpc::CreateChannel(front_end_->addresses().front(), grpc::InsecureChannelCredentials());
  }
  void TearDown() override {
    if (front_end_ == nullptr) return;
    front_end_->Shutdown(Duration::zero());
    member_->Stop();
    front_end_->Join();
  }

  const TempDir dir_;
  std::unique_ptr<server::Server> member_;
  std::unique_ptr<FrontEnd> front_end_;
  std::shared_ptr<grpc::Channel> channel_;
};

TEST_F(FeaturelessMemberTest, ServesAPutAGetAndAWatch) {
  grpc::ClientContext watch_context;
  const auto watches = etcdserverpb::Watch::NewStub(channel_);
  const auto watch = watches->Watch(&watch_context);
  etcdserverpb::WatchRequest create;
  create.mutable_create_request()->set_key("key");
  etcdserverpb::WatchResponse watched;
  ASSERT_TRUE(watch->Write(create) && watch->Read(&watched));
  ASSERT_TRUE(watched.created());

  const auto kv = etcdserverpb::KV::NewStub(channel_);
  grpc::ClientContext put_context;
  etcdserverpb::PutRequest put;
  put.set_key("key");
  put.set_value("value");
  etcdserverpb::PutResponse written;
  ASSERT_TRUE(kv->Put(&put_context, put, &written).ok());

  grpc::ClientContext get_context;
  etcdserverpb::RangeRequest get;
  get.set_key("key");
  etcdserverpb::RangeResponse read;
  ASSERT_TRUE(kv->Range(&get_context, get, &read).ok());
  ASSERT_EQ(read.kvs_size(), 1);
  EXPECT_EQ(read.kvs(0).value(), "value");

  ASSERT_TRUE(watch->Read(&watched));
  ASSERT_EQ(watched.events_size(), 1);
  EXPECT_EQ(watched.events(0).kv().mod_revision(), written.header().revision());
  watch_context.TryCancel();
  EXPECT_EQ(watch->Finish().error_code(), grpc::StatusCode::CANCELLED);
}

}  // namespace
}  // namespace kvorum::api
