// A member that cannot serve its clients moves them to the other members.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "api/main/rpc_deflector.h"
#include "api/rpc/stream_registry.h"
#include "base/threads/notification.h"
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
  static constexpr char kRange[] = "/etcdserverpb.KV/Range";
  static constexpr char kNoSpace[] = "etcdserver: mvcc: database space exceeded";
  static constexpr Duration kLongTimeout = std::chrono::seconds(60);
  static constexpr char kGoAgent[] = "grpc-go/1.80.0";

  // The beginning of the first GOAWAY of a graceful close, after its length.
  static std::string GoAway() {
    return Frame(FrameType::kGoAway, 0, 0, BigEndian(0x7fffffff, 4) + BigEndian(0, 4)).substr(3);
  }
  // Returns a PutRequest or a RangeRequest, whose first fields are alike.
  static std::string RequestFor(const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    return put.SerializeAsString();
  }
  // Opens a watch on stream 1, and waits for the headers of its response.
  static void OpenWatch(RawHttp2Client* client, const std::string& metadata = "") {
    etcdserverpb::WatchRequest watch;
    watch.mutable_create_request()->set_key("k");
    client->Send(Frame(FrameType::kHeaders, kEndHeaders, 1,
                       CallHead("/etcdserverpb.Watch/Watch") + metadata) +
                 Frame(FrameType::kData, 0, 1, Message(watch.SerializeAsString())));
    client->ReadUntil(Frame(FrameType::kHeaders, kEndHeaders, 1, "").substr(3));
  }
  // Returns true if a GOAWAY has arrived since the last read.
  static bool WasSentAway(RawHttp2Client* client) {
    constexpr uint8_t kAcknowledges = 1;
    client->Send(Frame(FrameType::kSettings, 0, 0, ""));
    return client->ReadUntil(Frame(FrameType::kSettings, kAcknowledges, 0, "")).contains(GoAway());
  }
  // Waits until a new connection that keeps writing has been sent away.
  void AwaitRound() {
    const auto channel = NewChannel();
    do {
      grpc::ClientContext context;
      etcdserverpb::TxnResponse response;
      etcdserverpb::KV::NewStub(channel)->Txn(&context, TxnWithPut(), &response);
    } while (channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY);
  }
  // Sends one attempt of a write, with clientv3's metadata.
  grpc::Status Attempt(const etcdserverpb::TxnRequest& txn, Duration timeout) {
    if (go_client_ == nullptr) {
      grpc::ChannelArguments arguments;
      arguments.SetUserAgentPrefix(kGoAgent);
      go_client_ = etcdserverpb::KV::NewStub(
          grpc::CreateCustomChannel(address(), grpc::InsecureChannelCredentials(), arguments));
    }
    grpc::ClientContext context;
    context.AddMetadata("client-api-version", "3.7");
    if (timeout != Duration::max())
      context.set_deadline(std::chrono::system_clock::now() + timeout);
    etcdserverpb::TxnResponse response;
    return go_client_->Txn(&context, txn, &response);
  }
  static etcdserverpb::TxnRequest TxnWithPut(size_t value_bytes = 1) {
    etcdserverpb::TxnRequest txn;
    etcdserverpb::PutRequest* const put = txn.add_failure()->mutable_request_put();
    put->set_key("k");
    put->set_value(std::string(value_bytes, 'v'));
    return txn;
  }
  // Sends the requests on one new connection. Returns which were reset with REFUSED_STREAM.
  std::vector<bool> Deflected(const std::string& method, const std::vector<std::string>& requests,
                              const std::string& agent = kGoAgent, bool clientv3 = true) {
    std::string frames;
    for (uint32_t i = 0; i < requests.size(); ++i) {
      frames += Frame(FrameType::kHeaders, kEndHeaders, 2 * i + 1,
                      CallHead(method) + HeadLine("user-agent", agent) +
                          (clientv3 ? HeadLine("client-api-version", "3.7") : "")) +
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

  std::unique_ptr<etcdserverpb::KV::Stub> go_client_;
};

TEST_F(SheddingTest, SendsGoAwayOnOldConnectionsAndOnNewOnesThatAreUsed) {
  RawHttp2Client before(address());
  OpenWatch(&before);
  server_.shedding = Error::kDiskExhausted;
  EXPECT_THAT(before.ReadUntil(GoAway()), testing::HasSubstr(GoAway()));
  AwaitRound();
  RawHttp2Client idle(address());
  for (int round = 0; round < 2; ++round) {
    const TimePoint connected = SystemClock().Now();
    AwaitRound();
    EXPECT_GE(SystemClock().Now() - connected, std::chrono::milliseconds(500));
  }
  EXPECT_FALSE(WasSentAway(&idle));
}

TEST_F(SheddingTest, KeepsItsConnectionsWithoutALeader) {
  server_.members.resize(3);
  RawHttp2Client client(address());
  OpenWatch(&client, HeadLine("hasleader", "true"));
  server_.leader = false;
  const std::string end = Frame(FrameType::kHeaders, kEndHeaders | kEndStream, 1, "").substr(3);
  const std::string received = client.ReadUntil(end);
  EXPECT_TRUE(received.contains(end));
  EXPECT_FALSE(received.contains(GoAway()) || WasSentAway(&client));
}

TEST_F(SheddingTest, ALowDiskSendsOnlyWritersAway) {
  RawHttp2Client watcher(address());
  OpenWatch(&watcher);
  server_.shedding = Error::kNoSpace;
  for (int round = 0; round < 2; ++round) AwaitRound();
  EXPECT_FALSE(WasSentAway(&watcher));
}

TEST_F(SheddingTest, ClientsThatReturnDoNotDoubleTheConnections) {
  constexpr size_t kClients = 300;
  std::list<RawHttp2Client> clients;
  const auto connect = [&] {
    clients.emplace_back(address()).Send(
        Frame(FrameType::kHeaders, kEndHeaders, 1, CallHead("/etcdserverpb.Lease/LeaseKeepAlive")));
    WasSentAway(&clients.back());  // The member has accepted the connection.
  };
  while (clients.size() < kClients) connect();
  server_.shedding = Error::kDiskExhausted;
  // A watch ends with the next round, whether or not its connection is drained.
  const auto watches = etcdserverpb::Watch::NewStub(NewChannel());
  for (int round = 0; round < 3; ++round) {
    grpc::ClientContext context;
    EXPECT_FALSE(watches->Watch(&context)->Finish().ok());
    for (RawHttp2Client& client : clients) {
      if (WasSentAway(&client)) connect();
    }
  }
  EXPECT_GT(clients.size(), kClients);
  EXPECT_LT(clients.size(), 2 * kClients);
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
  for (int round = 0; round < 2; ++round) AwaitRound();
  EXPECT_TRUE(creates());
  context.TryCancel();
}

TEST_F(SheddingTest, ResetsTheFirstAttemptOfARead) {
  EXPECT_FALSE(Deflected(kRange, {RequestFor("a")}).front()) << "it is healthy";
  server_.shedding = Error::kDiskExhausted;
  EXPECT_THAT(Deflected(kRange, {RequestFor("b"), RequestFor("b"), RequestFor("c")}),
              testing::ElementsAre(true, false, true));
}

// A reset would fail a write that another member has already reset, or that exceeds 256 KiB.
TEST_F(SheddingTest, RefusesEveryAttemptOfAWriteWithItsCause) {
  EXPECT_TRUE(Attempt(TxnWithPut(), kLongTimeout).ok()) << "it is healthy";
  for (const Error reason : {Error::kNoSpace, Error::kDiskExhausted}) {
    server_.shedding = reason;
    for (int attempt = 0; attempt < 100; ++attempt) {
      EXPECT_STATUS(Attempt(TxnWithPut(), kLongTimeout), grpc::CANCELLED, kNoSpace);
    }
    EXPECT_STATUS(Attempt(TxnWithPut(512 << 10), kLongTimeout), grpc::CANCELLED, kNoSpace);
  }
  EXPECT_FALSE(Deflected(kPut, {RequestFor("a")}).front());
  EXPECT_EQ(server_.proposals().size(), 1u) << "a deflected write must have no effect";
}

TEST_F(SheddingTest, HandlesAWriteAsUsualShortlyBeforeItsDeadline) {
  server_.shedding = server_.propose_error = Error::kNoSpace;
  grpc::Status status;
  do {
    status = Attempt(TxnWithPut(), std::chrono::milliseconds(90));
  } while (status.error_code() == grpc::DEADLINE_EXCEEDED ||
           status.error_code() == grpc::UNAVAILABLE);
  EXPECT_STATUS(status, grpc::RESOURCE_EXHAUSTED, kNoSpace);
}

TEST_F(SheddingTest, ResetsTheFirstAttemptOfAWriteWithoutClientv3) {
  server_.shedding = Error::kNoSpace;
  EXPECT_THAT(Deflected(kPut, {RequestFor("a"), RequestFor("a")}, kGoAgent, /*clientv3=*/false),
              testing::ElementsAre(true, false));
}

TEST_F(SheddingTest, TheCompactionClaimOfAClientWithOneEndpointGetsThrough) {
  etcdserverpb::TxnRequest claim;
  etcdserverpb::Compare* const compare = claim.add_compare();
  compare->set_key("compact_rev_key");
  compare->set_version(1);
  etcdserverpb::PutRequest* const put = claim.add_success()->mutable_request_put();
  put->set_key(compare->key());
  put->set_value("7");
  claim.add_failure()->mutable_request_range()->set_key(compare->key());
  // As in the API server, the request has no deadline, and clientv3 backs off between attempts.
  server_.shedding = Error::kNoSpace;
  grpc::Status status = grpc::Status::CANCELLED;
  for (int attempt = 0; attempt < 100 && !status.ok(); ++attempt) {
    Notification().WaitFor(std::chrono::milliseconds(25));
    status = Attempt(claim, Duration::max());
  }
  EXPECT_TRUE(status.ok());
}

TEST_F(SheddingTest, DeflectsNothingThatWouldNotBeRetriedElsewhere) {
  server_.shedding = Error::kDiskExhausted;
  EXPECT_FALSE(Deflected(kRange, {RequestFor("a")}, "grpc-python/1.70.0").front());
  EXPECT_FALSE(Deflected("/etcdserverpb.Maintenance/Status", {""}).front());
  EXPECT_FALSE(Deflected("/etcdserverpb.Lease/LeaseKeepAlive", {""}).front());
  server_.shedding = Error::kEmptyBootstrap;
  EXPECT_NE(Attempt(TxnWithPut(), kLongTimeout).error_code(), grpc::CANCELLED);
}

TEST_F(SheddingTest, DeflectsOnlyRequestsThatNeedSpaceFromALowDisk) {
  etcdserverpb::TxnRequest deletes;
  deletes.add_success()->mutable_request_delete_range()->set_key("a");
  server_.shedding = Error::kNoSpace;
  EXPECT_TRUE(Attempt(deletes, kLongTimeout).ok());
  server_.shedding = Error::kDiskExhausted;
  EXPECT_STATUS(Attempt(deletes, kLongTimeout), grpc::CANCELLED, kNoSpace);
}

TEST_F(SheddingTest, AGoClientWithoutAnotherEndpointDoesNotSpin) {
  server_.shedding = Error::kEmptyBootstrap;
  const TimePoint begin = SystemClock().Now();
  etcdserverpb::RangeRequest read;
  read.set_key("k");
  read.set_serializable(true);
  EXPECT_FALSE(Deflected(kRange, {read.SerializeAsString()}).front());
  EXPECT_GE(SystemClock().Now() - begin, std::chrono::milliseconds(500));
}

TEST(RecentAttemptsTest, OnlyAClientWithoutAnotherEndpointKeepsReturning) {
  // Returns the first attempt that is handled as usual, if the pauses before them repeat.
  const auto first_handled = [](const std::vector<int>& pauses_ms) {
    RecentAttempts attempts;
    TimePoint now;
    for (size_t i = 0; i < 1000; ++i) {
      now += std::chrono::milliseconds(pauses_ms[i % pauses_ms.size()]);
      if (attempts.KeepsReturning(/*hash=*/1, now)) return static_cast<int>(i);
    }
    return -1;
  };
  EXPECT_EQ(first_handled({25}), RecentAttempts::kMaxRetries);
  EXPECT_EQ(first_handled({200}), RecentAttempts::kMaxRetries) << "a distant client";
  EXPECT_EQ(first_handled({25, 1}), -1) << "with three endpoints, every other retry is immediate";
  EXPECT_EQ(first_handled({2}), -1) << "identical requests of concurrent callers";
  EXPECT_EQ(first_handled({500}), -1) << "a periodic write";
}

TEST_F(SheddingTest, IsUnreadyButAlive) {
  server_.shedding = Error::kNoSpace;
  EXPECT_THAT(HttpGet(address(), "/readyz"), testing::HasSubstr("[-]shedding_clients failed"));
  for (const char* path : {"/readyz?exclude=shedding_clients", "/livez", "/health"}) {
    EXPECT_THAT(HttpGet(address(), path), testing::StartsWith("HTTP/1.1 200")) << path;
  }
}

TEST_F(SheddingTest, GatewayClosesItsConnectionAfterARefusal) {
  const auto closes = [&](const std::string& path) {
    RawClient client = RawClient::Connect(address());
    client.Send("POST /v3/" + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n" +
                R"({"key":"aw=="})");
    return client.ReadUntil("\r\n\r\n").contains("Connection: close");
  };
  server_.propose_error = Error::kNoLeader;
  server_.leader = false;
  EXPECT_FALSE(closes("kv/put"));
  server_.leader = true;
  server_.shedding = server_.propose_error = Error::kNoSpace;
  EXPECT_TRUE(closes("kv/put"));
  EXPECT_FALSE(closes("kv/range"));
  server_.shedding = Error::kDiskExhausted;
  EXPECT_TRUE(closes("kv/range")) << "its data is getting old";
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
