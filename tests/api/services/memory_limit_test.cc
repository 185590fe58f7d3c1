// Tests the front end in a process that has reached its memory limit.

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>

#include "base/threads/notification.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"

namespace kvorum::api {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using grpc::StatusCode;

constexpr char kTooManyRequests[] = "etcdserver: too many requests";
constexpr int64_t kLimitBytes = 64 << 20;

class FrontEndMemoryTest : public FrontEndTest {
 protected:
  void SetUp() override {
    options_.memory = &limit_;
    server_.settings.memory_limit_bytes = kLimitBytes;
    server_.wants_pool = true;  // No read is served inline from memory.
    FrontEndTest::SetUp();
    kv_ = etcdserverpb::KV::NewStub(NewChannel());
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(Put("k" + std::to_string(i), 5 << 10).ok());
  }
  grpc::Status Put(const std::string& key, size_t value_bytes) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(std::string(value_bytes, 'v'));
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    return kv_->Put(&context, request, &response);
  }
  grpc::Status Get(const std::string& key, const std::string& end, int* rows) {
    RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    RangeResponse response;
    grpc::ClientContext context;
    const grpc::Status status = kv_->Range(&context, request, &response);
    *rows = response.kvs_size();
    return status;
  }

  std::atomic<int64_t> resident_{0};
  server::MemoryLimit limit_{kLimitBytes, &SystemClock(), [this] { return resident_.load(); }};
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

TEST_F(FrontEndMemoryTest, RejectsOnlyLargeRangeReads) {
  int rows = 0;
  EXPECT_TRUE(Get("k", "l", &rows).ok());
  EXPECT_EQ(rows, 1000);
  resident_ = kLimitBytes;
  while (!limit_.Reached()) {
  }
  EXPECT_STATUS(Get("k", "l", &rows), StatusCode::UNKNOWN, kTooManyRequests);
  EXPECT_TRUE(Get("k1", "k2", &rows).ok());
  EXPECT_EQ(rows, 111);
}

TEST_F(FrontEndMemoryTest, LargeReadAwaitsBorrowedMemoryBeyondTheGracePeriod) {
  resident_ = kLimitBytes * 88 / 100;
  limit_.SetBorrowed(kLimitBytes / 5);
  Notification responded;
  std::jthread sizer([&] {
    EXPECT_FALSE(responded.WaitFor(std::chrono::milliseconds(1300)));
    resident_ -= limit_.borrowed();
    limit_.OnReturned();
  });
  int rows = 0;
  EXPECT_TRUE(Get("k", "l", &rows).ok());
  responded.Notify();
}

TEST_F(FrontEndMemoryTest, RejectsRequestsOverTheLimitBeforeReadingAnyRecord) {
  resident_ = kLimitBytes - (8 << 20);  // The limit is not reached, but a copy does not fit.
  const size_t proposals = server_.proposals().size();
  RangeRequest sorted;
  sorted.set_key("k");
  sorted.set_range_end("l");
  sorted.set_sort_order(RangeRequest::DESCEND);
  RangeResponse rows;
  grpc::ClientContext range_context;
  EXPECT_STATUS(kv_->Range(&range_context, sorted, &rows), StatusCode::UNKNOWN, kTooManyRequests);

  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_range() = sorted;
  for (const bool writes : {false, true}) {
    if (writes) txn.add_success()->mutable_request_put()->set_key("a");
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    EXPECT_STATUS(kv_->Txn(&context, txn, &response), StatusCode::UNKNOWN, kTooManyRequests);
  }

  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key("k");
  deletion.set_range_end("l");
  deletion.set_prev_kv(true);
  etcdserverpb::DeleteRangeResponse deleted;
  grpc::ClientContext with_values;
  EXPECT_STATUS(kv_->DeleteRange(&with_values, deletion, &deleted), StatusCode::UNKNOWN,
                kTooManyRequests);
  EXPECT_TRUE(server_.ranges().empty());
  EXPECT_EQ(server_.proposals().size(), proposals);

  deletion.set_prev_kv(false);
  grpc::ClientContext without_values;
  EXPECT_TRUE(kv_->DeleteRange(&without_values, deletion, &deleted).ok());
}

TEST_F(FrontEndMemoryTest, RejectsOnlyLargeDeletionsThatDoNotFit) {
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(Put("long" + std::to_string(i) + std::string(100'000, 'k'), 0).ok());
  }
  etcdserverpb::TxnRequest txn;
  etcdserverpb::DeleteRangeRequest& deletion = *txn.add_failure()->mutable_request_delete_range();
  const auto delete_up_to = [&](const std::string& end) {
    deletion.set_key("long");
    deletion.set_range_end(end);
    etcdserverpb::DeleteRangeResponse response;
    grpc::ClientContext context;
    return kv_->DeleteRange(&context, deletion, &response);
  };
  resident_ = kLimitBytes - (8 << 20);
  const size_t proposals = server_.proposals().size();
  EXPECT_STATUS(delete_up_to("m"), StatusCode::UNKNOWN, kTooManyRequests);
  etcdserverpb::TxnResponse response;
  grpc::ClientContext context;
  EXPECT_STATUS(kv_->Txn(&context, txn, &response), StatusCode::UNKNOWN, kTooManyRequests);
  EXPECT_EQ(server_.proposals().size(), proposals);

  EXPECT_TRUE(delete_up_to("long1").ok());
  resident_ = 0;
  EXPECT_TRUE(delete_up_to("m").ok());
}

TEST_F(FrontEndMemoryTest, StreamedRangeReadContinues) {
  resident_ = kLimitBytes;
  while (!limit_.Reached()) {
  }
  RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  grpc::ClientContext context;
  const auto stream = kv_->RangeStream(&context, request);
  int rows = 0;
  etcdserverpb::RangeStreamResponse message;
  while (stream->Read(&message)) rows += message.range_response().kvs_size();
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_EQ(rows, 1000);
}

TEST_F(FrontEndMemoryTest, RejectsLargeRequestsBeforeReceivingThem) {
  resident_ = kLimitBytes;
  while (!limit_.Reached()) {
  }
  const size_t before = server_.proposals().size();
  EXPECT_STATUS(Put("a", 1 << 20), StatusCode::UNKNOWN, kTooManyRequests);
  EXPECT_EQ(server_.proposals().size(), before);
  resident_ = 0;
  while (limit_.Reached()) {
  }
  EXPECT_TRUE(Put("a", 1 << 20).ok());
}

}  // namespace
}  // namespace kvorum::api
