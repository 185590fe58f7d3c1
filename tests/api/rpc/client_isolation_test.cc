// Bursts get backpressure, and a client that stops reading or sending does not block the others.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/metrics/metrics.h"
#include "base/threads/notification.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/raw_http2.h"
#include "tests/testing/captured_log.h"

namespace kvorum::api {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

constexpr char kIsolationRangePath[] = "/etcdserverpb.KV/Range";
constexpr int kIsolationRows = 20;
constexpr auto kWindowUpdateFrame = static_cast<FrameType>(8);

// The range "k" has 2 MB, which is twice the budget. A raw client sends no WINDOW_UPDATE unless
// the test does, so it receives only the first 64 KiB of its responses.
class ClientIsolationTest : public FrontEndTest {
 protected:
  void SetUp() override { options_.list_memory_bytes = 1 << 20; }
  void Start(Duration stall_timeout) {
    options_.stall_timeout = stall_timeout;
    StartFrontEnd();
    kv_ = etcdserverpb::KV::NewStub(NewChannel());
    for (int i = 0; i < kIsolationRows; ++i) Put("k" + std::to_string(10 + i), 100000);
  }
  void Put(const std::string& key, size_t value_bytes) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(std::string(value_bytes, 'v'));
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(kv_->Put(&context, request, &response).ok());
  }
  static RangeRequest Keys(const std::string& key, const std::string& end = "") {
    RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    return request;
  }
  grpc::Status Get(const RangeRequest& request, Duration timeout = std::chrono::seconds(30)) {
    RangeResponse response;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + timeout);
    return kv_->Range(&context, request, &response);
  }
  // Returns the frames of `count` calls, on the streams 1, 3, 5 and so on.
  static std::string Calls(int count, const std::string& path, const std::string& data,
                           uint8_t data_flags = kEndStream) {
    std::string frames;
    for (uint32_t stream = 1; count-- > 0; stream += 2) {
      frames += Frame(FrameType::kHeaders, kEndHeaders, stream, CallHead(path)) +
                Frame(FrameType::kData, data_flags, stream, data);
    }
    return frames;
  }
  // Returns a client that has requested the range 12 times and has received its first bytes.
  std::unique_ptr<RawHttp2Client> NewFrozenClient() {
    auto client = std::make_unique<RawHttp2Client>(address());
    client->Send(Calls(12, kIsolationRangePath, Message(Keys("k", "l").SerializeAsString())));
    client->ReadUntil("vvvv");
    return client;
  }
  static std::string WindowUpdate(uint32_t stream, uint32_t bytes) {
    return Frame(kWindowUpdateFrame, 0, stream, BigEndian(bytes, 4));
  }

  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

TEST_F(ClientIsolationTest, ABurstOfGetsOnOneConnectionIsServed) {
  Start(std::chrono::hours(1));
  Put("a", 50000);
  constexpr int kCalls = 500;
  RawHttp2Client client(address());
  constexpr uint32_t kLargeWindow = 1 << 30;
  constexpr int kInitialWindowSetting = 4;
  const std::string get = Message(Keys("a").SerializeAsString());
  // The last call requests a key that marks its response. The windows open only after all calls.
  Put("last-key", 5000);
  const uint32_t last = 2 * kCalls + 1;
  client.Send(Calls(kCalls, kIsolationRangePath, get));
  client.ReadUntil("vvvv");
  ASSERT_TRUE(Get(Keys("a")).ok());
  client.Send(
      Frame(FrameType::kHeaders, kEndHeaders, last, CallHead(kIsolationRangePath)) +
      Frame(FrameType::kData, kEndStream, last, Message(Keys("last-key").SerializeAsString())) +
      Frame(FrameType::kSettings, 0, 0,
            BigEndian(kInitialWindowSetting, 2) + BigEndian(kLargeWindow, 4)) +
      WindowUpdate(0, kLargeWindow));
  EXPECT_NE(client.ReadUntil("last-key").find("last-key"), std::string::npos);
}

TEST_F(ClientIsolationTest, LargeWritesBeyondAClientsShareWaitToBeProposed) {
  server_.settings.log_bounds.uncommitted_bytes = 800000;  // The share is 100,000 bytes.
  Start(std::chrono::hours(1));
  server_.hold = true;
  std::thread first([this] { Put("a", 200000); });
  server_.AwaitHeld(1);
  etcdserverpb::PutRequest request;
  request.set_key("b");
  request.set_value(std::string(200000, 'v'));
  etcdserverpb::PutResponse response;
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::milliseconds(200));
  EXPECT_EQ(kv_->Put(&context, request, &response).error_code(),
            grpc::StatusCode::DEADLINE_EXCEEDED);
  EXPECT_EQ(server_.proposals().size(), kIsolationRows + 1u);
  server_.hold = false;
  std::thread second([this] { Put("c", 200000); });
  server_.Release();
  first.join();
  second.join();
}

TEST_F(ClientIsolationTest, AFrozenClientBlocksNeitherGetsNorRangesThatFit) {
  Start(std::chrono::hours(1));
  server_.wants_pool = true;
  const auto frozen = NewFrozenClient();
  EXPECT_TRUE(Get(Keys("k10")).ok());
  EXPECT_TRUE(Get(Keys("k10", "k12")).ok());
  EXPECT_EQ(server_.ranges().size(), 3u) << "only one of the frozen client's ranges is read";
  EXPECT_EQ(Get(Keys("k", "l"), std::chrono::milliseconds(50)).error_code(),
            grpc::StatusCode::DEADLINE_EXCEEDED);
}

TEST_F(ClientIsolationTest, AnUnreadRangeStreamDoesNotBlockAnotherOfTheSameClient) {
  Start(std::chrono::hours(1));
  RawHttp2Client client(address());
  const std::string path = "/etcdserverpb.KV/RangeStream";
  client.Send(Calls(2, path, Message(Keys("k", "l").SerializeAsString())) +
              WindowUpdate(0, 4 << 20) + WindowUpdate(3, 4 << 20));
  EXPECT_NE(client.ReadUntil("k29").find("k29"), std::string::npos);
}

TEST_F(ClientIsolationTest, AFrozenClientIsEvictedWhenAnotherNeedsItsMemory) {
  Start(std::chrono::milliseconds(500));
  const std::string log = LogOf(
      [this] {
        const auto frozen = NewFrozenClient();
        EXPECT_TRUE(Get(Keys("k", "l")).ok());
        frozen->ReadToEnd();
      },
      "evicting");
  EXPECT_THAT(log, testing::HasSubstr("does not read its responses"));
  EXPECT_THAT(metrics::Default().Text(),
              testing::ContainsRegex("kvorum_client_evictions_total [1-9]"));
}

// The client takes several stall timeouts, while another client waits for its memory.
TEST_F(ClientIsolationTest, ASlowClientIsNotEvicted) {
  constexpr Duration kTimeout = std::chrono::seconds(1);
  Start(kTimeout);
  const auto slow = NewFrozenClient();
  etcdserverpb::KV::Stub other(NewChannel());
  grpc::ClientContext waiting_context;
  std::thread waiting([&] {
    RangeResponse response;
    other.Range(&waiting_context, Keys("k", "l"), &response);
  });
  for (const TimePoint end = SystemClock().Now() + 2 * kTimeout; SystemClock().Now() < end;) {
    slow->Send(WindowUpdate(0, 100) + WindowUpdate(1, 100));
    // This range cannot be admitted, so its deadline paces the loop.
    EXPECT_FALSE(Get(Keys("k", "l"), std::chrono::milliseconds(20)).ok());
  }
  slow->Send(WindowUpdate(0, 4 << 20) + WindowUpdate(1, 4 << 20));
  EXPECT_NE(slow->ReadUntil("k29").find("k29"), std::string::npos);
  waiting_context.TryCancel();
  waiting.join();
}

TEST_F(ClientIsolationTest, AClientThatDoesNotCompleteItsRequestsIsEvicted) {
  options_.grpc_memory_bytes = 64 << 20;  // 16 MiB are for requests
  Start(std::chrono::milliseconds(500));
  RawHttp2Client frozen(address());
  const std::string begun = Message(std::string(1 << 20, 'x')).substr(0, 10);
  const std::string log = LogOf(
      [&] {
        frozen.Send(Calls(30, "/etcdserverpb.KV/Put", begun, /*data_flags=*/0));
        frozen.ReadToEnd();
      },
      "evicting");
  EXPECT_THAT(log, testing::HasSubstr("does not complete its requests"));
}

TEST_F(ClientIsolationTest, ASingleKeyReadDoesNotWaitForTheThreadsOfRangeReads) {
  Start(std::chrono::hours(1));
  server_.wants_pool = true;
  const auto release = std::make_shared<Notification>();
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(server_.RunOnReadPool([release] { release->Wait(); }));
  EXPECT_TRUE(Get(Keys("k10")).ok());
  release->Notify();
}

}  // namespace
}  // namespace kvorum::api
