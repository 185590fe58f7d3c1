// A member that cannot serve its clients moves them to the other members.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "api/rpc/stream_registry.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/http_get.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

class SheddingTest : public FrontEndTest {
 protected:
  using Error = server::Error;
  static constexpr char kPut[] = "/etcdserverpb.KV/Put";
  static constexpr char kGoAgent[] = "grpc-go/1.80.0";

  // The beginning of the first GOAWAY of a graceful close, after its length.
  static std::string GoAway() {
    return Frame(FrameType::kGoAway, 0, 0, BigEndian(0x7fffffff, 4) + BigEndian(0, 4)).substr(3);
  }
  static std::string PutOf(const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    return put.SerializeAsString();
  }
  // Sends the requests on one new connection. Returns which were reset with REFUSED_STREAM.
  std::vector<bool> Deflected(const std::string& method, const std::vector<std::string>& requests,
                              const std::string& agent = kGoAgent) {
    std::string frames;
    for (uint32_t i = 0; i < requests.size(); ++i) {
      frames += Frame(FrameType::kHeaders, kEndHeaders, 2 * i + 1,
                      CallHead(method) + HeadLine("user-agent", agent)) +
                Frame(FrameType::kData, kEndStream, 2 * i + 1, Message(requests[i]));
    }
    RawHttp2Client client(address());
    client.Send(frames + Frame(FrameType::kGoAway, 0, 0, BigEndian(0, 8)));
    const std::string received = client.ReadToEnd();
    constexpr int kRefusedStream = 7;
    std::vector<bool> deflected;
    for (uint32_t i = 0; i < requests.size(); ++i) {
      const std::string reset =
          Frame(FrameType::kRstStream, 0, 2 * i + 1, BigEndian(kRefusedStream, 4));
      deflected.push_back(received.find(reset) != std::string::npos);
    }
    return deflected;
  }
};

TEST_F(SheddingTest, SendsGoAwayOnOldAndNewConnections) {
  RawHttp2Client before(address());
  server_.shedding = Error::kDiskExhausted;
  EXPECT_THAT(before.ReadUntil(GoAway()), testing::HasSubstr(GoAway()));
  const TimePoint connected = SystemClock().Now();
  RawHttp2Client after(address());
  EXPECT_THAT(after.ReadUntil(GoAway()), testing::HasSubstr(GoAway()));
  EXPECT_GE(SystemClock().Now() - connected, std::chrono::milliseconds(500));
}

TEST_F(SheddingTest, SendsGoAwayWithoutALeader) {
  server_.members.resize(3);
  RawHttp2Client client(address());
  server_.leader = false;
  EXPECT_THAT(client.ReadUntil(GoAway()), testing::HasSubstr(GoAway()));
}

TEST_F(SheddingTest, OpenKeepalivesAndNewStatusRequestsGetThrough) {
  const auto channel = NewChannel();
  grpc::ClientContext context;
  const auto leases = etcdserverpb::Lease::NewStub(channel);
  const auto stream = leases->LeaseKeepAlive(&context);
  const auto renews = [&] {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(1);
    etcdserverpb::LeaseKeepAliveResponse response;
    return stream->Write(request) && stream->Read(&response);
  };
  ASSERT_TRUE(renews());
  server_.stalled = true;
  while (channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) ASSERT_TRUE(renews());
  EXPECT_TRUE(renews());
  grpc::ClientContext status_context;
  etcdserverpb::StatusResponse status;
  EXPECT_TRUE(
      etcdserverpb::Maintenance::NewStub(channel)->Status(&status_context, {}, &status).ok());
  context.TryCancel();
}

TEST_F(SheddingTest, AWatchWithoutAnotherEndpointDoesNotSpin) {
  server_.shedding = Error::kDiskExhausted;
  const auto watches = etcdserverpb::Watch::NewStub(NewChannel());
  const TimePoint begin = SystemClock().Now();
  for (int attempt = 0; attempt < 3; ++attempt) {
    grpc::ClientContext context;
    EXPECT_STATUS(watches->Watch(&context)->Finish(), grpc::StatusCode::UNAVAILABLE,
                  "etcdserver: this member's disk is full");
  }
  EXPECT_GE(SystemClock().Now() - begin, kShedInterval);
}

TEST_F(SheddingTest, WatchesContinueWhileOnlyWritesAreRefused) {
  server_.shedding = Error::kNoSpace;
  const auto watches = etcdserverpb::Watch::NewStub(NewChannel());
  grpc::ClientContext context;
  const auto stream = watches->Watch(&context);
  const auto creates = [&] {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("k");
    etcdserverpb::WatchResponse response;
    return stream->Write(request) && stream->Read(&response) && response.created();
  };
  EXPECT_TRUE(creates());
  for (int round = 0; round < 2; ++round) RawHttp2Client(address()).ReadUntil(GoAway());
  EXPECT_TRUE(creates());
  context.TryCancel();
}

TEST_F(SheddingTest, DeflectsTheFirstAttemptOfAGoClient) {
  EXPECT_THAT(Deflected(kPut, {PutOf("a")}), testing::ElementsAre(false)) << "it is healthy";
  server_.shedding = Error::kNoSpace;
  EXPECT_THAT(Deflected(kPut, {PutOf("b"), PutOf("b"), PutOf("c")}),
              testing::ElementsAre(true, false, true));
  ASSERT_EQ(server_.proposals().size(), 2u) << "a deflected write must have no effect";
  EXPECT_EQ(server_.proposals().back().put().key(), "b");
}

TEST_F(SheddingTest, DeflectsNothingThatWouldNotBeRetriedElsewhere) {
  server_.shedding = Error::kDiskExhausted;
  EXPECT_FALSE(Deflected(kPut, {PutOf("a")}, "grpc-python/1.70.0").front());
  EXPECT_FALSE(Deflected("/etcdserverpb.Maintenance/Status", {""}).front());
  EXPECT_FALSE(Deflected("/etcdserverpb.Lease/LeaseKeepAlive", {""}).front());
  server_.shedding = Error::kEmptyBootstrap;
  EXPECT_FALSE(Deflected("/etcdserverpb.Cluster/MemberRemove", {""}).front());
}

TEST_F(SheddingTest, DeflectsOnlyRequestsThatNeedSpaceFromALowDisk) {
  constexpr char kTxn[] = "/etcdserverpb.KV/Txn";
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_delete_range()->set_key("a");
  const std::string deletes = txn.SerializeAsString();
  txn.add_failure()->mutable_request_put()->set_key("b");
  server_.shedding = Error::kNoSpace;
  EXPECT_THAT(Deflected(kTxn, {deletes, txn.SerializeAsString()}),
              testing::ElementsAre(false, true));
  server_.shedding = Error::kDiskExhausted;
  EXPECT_TRUE(Deflected(kTxn, {deletes}).front());
}

TEST_F(SheddingTest, AGoClientWithoutAnotherEndpointDoesNotSpin) {
  server_.shedding = server_.propose_error = Error::kDiskStalled;
  const TimePoint begin = SystemClock().Now();
  EXPECT_THAT(Deflected(kPut, {PutOf("a"), PutOf("a")}), testing::ElementsAre(true, false));
  EXPECT_GE(SystemClock().Now() - begin, std::chrono::milliseconds(500));
}

TEST_F(SheddingTest, IsUnreadyButAlive) {
  server_.shedding = Error::kNoSpace;
  EXPECT_THAT(HttpGet(address(), "/readyz"), testing::HasSubstr("[-]shedding_clients failed"));
  for (const char* path : {"/readyz?exclude=shedding_clients", "/livez", "/health"}) {
    EXPECT_THAT(HttpGet(address(), path), testing::StartsWith("HTTP/1.1 200")) << path;
  }
}

TEST_F(SheddingTest, GatewayClosesItsConnectionAfterAResponse) {
  const auto respond = [&] {
    RawClient client = RawClient::Connect(address());
    client.Send("POST /v3/maintenance/status HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}");
    return client.ReadUntil("\r\n\r\n");
  };
  EXPECT_THAT(respond(), testing::Not(testing::HasSubstr("Connection: close")));
  server_.shedding = Error::kDiskExhausted;
  EXPECT_THAT(respond(), testing::HasSubstr("Connection: close"));
}

TEST_F(SheddingTest, OnlyAnEmptyBootstrapRefusesSerializableReads) {
  const auto read = [this] {
    grpc::ClientContext context;
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_serializable(true);
    etcdserverpb::RangeResponse response;
    return etcdserverpb::KV::NewStub(NewChannel())->Range(&context, request, &response);
  };
  server_.shedding = Error::kOutvoted;
  EXPECT_TRUE(read().ok());
  server_.shedding = Error::kEmptyBootstrap;
  EXPECT_THAT(read().error_message(), testing::HasSubstr("bootstrapped empty"));
}

}  // namespace
}  // namespace kvorum::api
