// A response reaches the client whoever closes the connection, on every kind of client port.

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "base/threads/notification.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/raw_http2.h"
#include "tests/api/tls_client.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::api {
namespace {

// Indexes into the client URLs of GracefulCloseTest.
enum ClientPort : size_t { kTcpPort, kTlsPort, kUnixPort, kUnixTlsPort };
constexpr ClientPort kAllClientPorts[] = {kTcpPort, kTlsPort, kUnixPort, kUnixTlsPort};

// A connection with or without TLS.
struct ByteChannel {
  std::function<void(const std::string&)> send;
  std::function<std::string()> read;  // returns "" at the end
  std::function<void()> half_close;
};

// An HTTP/2 client with unlimited windows that sends nothing by itself.
class FrameClient {
 public:
  static constexpr uint32_t kMaxStreamId = 0x7fffffff;
  struct Received {
    FrameType type;
    uint8_t flags;
    std::string payload;
  };

  explicit FrameClient(ByteChannel channel) : channel(std::move(channel)) {
    constexpr int kInitialWindowSize = 4;
    Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
         Frame(FrameType::kSettings, 0, 0,
               BigEndian(kInitialWindowSize, 2) + BigEndian(1 << 30, 4)) +
         Frame(FrameType::kWindowUpdate, 0, 0, BigEndian(1 << 30, 4)));
    RoundTrip();
  }

  void Send(const std::string& bytes) const { channel.send(bytes); }
  void SendHeaders(const std::string& method) const {
    Send(Frame(FrameType::kHeaders, kEndHeaders, 1, CallHead(method)));
  }
  void SendRequest(const std::string& request) const {
    Send(Frame(FrameType::kData, kEndStream, 1, Message(request)));
  }
  // Returns when the server has processed everything that was sent.
  void RoundTrip() {
    Send(Frame(FrameType::kPing, 0, 0, "12345678"));
    EXPECT_EQ(Await(FrameType::kPing), "12345678");
  }
  // Returns nullopt at the end of the connection.
  std::optional<Received> Next() {
    if (!Fill(9)) return std::nullopt;
    const auto byte = [this](size_t i) { return static_cast<uint8_t>(unread_[i]); };
    const size_t size = size_t{byte(0)} << 16 | size_t{byte(1)} << 8 | byte(2);
    if (!Fill(9 + size)) return std::nullopt;
    Received frame = {static_cast<FrameType>(byte(3)), byte(4), unread_.substr(9, size)};
    unread_.erase(0, 9 + size);
    return frame;
  }
  // Skips to the next frame of this type and returns its payload.
  std::optional<std::string> Await(FrameType type) {
    while (std::optional<Received> frame = Next()) {
      if (frame->type == type) return frame->payload;
    }
    return std::nullopt;
  }
  // Returns the size of the response body, or 0 if the connection closes before the stream does.
  size_t ReadResponse() {
    size_t bytes = 0;
    while (const std::optional<Received> frame = Next()) {
      if (frame->type == FrameType::kData) bytes += frame->payload.size();
      if (frame->type <= FrameType::kHeaders && (frame->flags & kEndStream) != 0) return bytes;
    }
    return 0;
  }
  // Expects the first GOAWAY and then a PING. Returns the acknowledgement of that PING.
  std::string AwaitShutdownNotice() {
    EXPECT_EQ(Await(FrameType::kGoAway), GoAwayPayload(kMaxStreamId));
    return Frame(FrameType::kPing, kAck, 0, Await(FrameType::kPing).value_or(""));
  }
  static std::string GoAwayPayload(uint32_t last_stream) {
    return BigEndian(last_stream, 4) + BigEndian(0, 4);
  }

  const ByteChannel channel;

 private:
  bool Fill(size_t size) {
    while (unread_.size() < size) {
      const std::string more = channel.read();
      if (more.empty()) return false;
      unread_ += more;
    }
    return true;
  }

  std::string unread_;
};

class GracefulCloseTest : public FrontEndTest {
 protected:
  // More than a socket accepts from the server while the client does not read, but little enough
  // for the server to frame the whole response.
  static constexpr size_t kLargeValueBytes = 400'000;
  static constexpr Duration kLongGrace = std::chrono::minutes(2);

  void SetUp() override {
    const CertificatePair pair = ca_.Issue({.common_name = "server", .ips = {"127.0.0.1"}});
    options_.tls.cert_file = dir_ / "cert.pem";
    options_.tls.key_file = dir_ / "key.pem";
    options_.tls.alpn = {"h2"};
    ASSERT_OK(PosixEnv().WriteFile(options_.tls.cert_file, pair.cert_pem));
    ASSERT_OK(PosixEnv().WriteFile(options_.tls.key_file, pair.key_pem));
    ASSERT_OK(PosixEnv().WriteFile(dir_ / "ca.pem", ca_.cert_pem()));
    options_.client_urls = {"http://127.0.0.1:0", "https://localhost:0", "unix://" + dir_ / "plain",
                            "unixs://" + dir_ / "tls"};
    front_end_ = FrontEnd::Listen(options_).value();
    ASSERT_OK(front_end_->Start(&server_));
    etcdserverpb::PutRequest put;
    put.set_key("k");
    put.set_value(std::string(kLargeValueBytes, 'v'));
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(etcdserverpb::KV::NewStub(NewChannel())->Put(&context, put, &response).ok());
  }
  void TearDown() override {
    if (stopper_.joinable()) stopper_.join();
    FrontEndTest::TearDown();
  }

  ByteChannel Connect(ClientPort port, const std::string& protocol) {
    const std::string address = front_end_->addresses()[port];
    if (port == kTcpPort || port == kUnixPort) {
      const auto raw = std::make_shared<RawClient>(RawClient::Connect(address));
      return {[raw](const std::string& bytes) { raw->Send(bytes); },
              [raw] { return raw->ReadSome(); }, [raw] { raw->HalfClose(); }};
    }
    tls::Options options;
    options.trusted_ca_file = dir_ / "ca.pem";
    options.client_alpn = {protocol};
    const auto tls = std::make_shared<TlsClient>(address, options);
    return {[tls](const std::string& bytes) { tls->Send(bytes); },
            [tls] { return tls->ReadSome(); }, [tls] { tls->End(); }};
  }
  FrameClient ConnectHttp2(ClientPort port) { return FrameClient(Connect(port, "h2")); }
  static std::string RangeOfLargeValue() {
    etcdserverpb::RangeRequest range;
    range.set_key("k");
    return range.SerializeAsString();
  }
  // Returns a client that has received only the headers of a large response.
  FrameClient StartLargeResponse(ClientPort port) {
    FrameClient client = ConnectHttp2(port);
    client.SendHeaders("/etcdserverpb.KV/Range");
    client.SendRequest(RangeOfLargeValue());
    EXPECT_TRUE(client.Await(FrameType::kHeaders));
    return client;
  }
  // Returns a client that has received only the start of a large JSON response.
  ByteChannel StartLargeJsonResponse(ClientPort port) {
    ByteChannel channel = Connect(port, "http/1.1");
    channel.send(
        "POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n"
        R"({"key":"aw=="})");
    EXPECT_TRUE(channel.read().starts_with("HTTP/1.1 200"));
    return channel;
  }
  // Stops the front end and the server on another thread, in the same order as main().
  void StartShutdown(Duration grace) {
    stopper_ = std::thread([this, grace] {
      front_end_->Shutdown(grace);
      server_stopping_.Notify();
      server_.Stop();
      front_end_->Join();
      stopped_.Notify();
    });
  }
  // Runs `close` while a large response is pending, and expects the whole response.
  void ExpectDeliveryDespite(const std::function<void(FrameClient&)>& close) {
    for (const ClientPort port : kAllClientPorts) {
      FrameClient client = StartLargeResponse(port);
      close(client);
      ConnectHttp2(port);  // Its round trip lets the server process the close first.
      EXPECT_GT(client.ReadResponse(), kLargeValueBytes) << "port " << port;
      EXPECT_EQ(client.Await(FrameType::kData), std::nullopt) << "the server closes";
    }
  }

  TempDir dir_;
  const CertificateAuthority ca_{"ca"};
  Notification server_stopping_;
  Notification stopped_;
  std::thread stopper_;
};

TEST_F(GracefulCloseTest, ServesAnRpcThatRacesWithTheFirstGoAway) {
  std::vector<FrameClient> clients;
  for (const ClientPort port : kAllClientPorts) clients.push_back(ConnectHttp2(port));
  StartShutdown(kLongGrace);
  for (FrameClient& client : clients) {
    const std::string ack = client.AwaitShutdownNotice();
    client.SendHeaders("/etcdserverpb.KV/Range");
    client.Send(ack);
    EXPECT_EQ(client.Await(FrameType::kGoAway), FrameClient::GoAwayPayload(1));
    client.SendRequest(RangeOfLargeValue());
    EXPECT_GT(client.ReadResponse(), kLargeValueBytes);
  }
}

TEST_F(GracefulCloseTest, TheServerRunsUntilAnAcceptedRequestHasArrived) {
  FrameClient client = ConnectHttp2(kTcpPort);
  client.SendHeaders("/etcdserverpb.KV/Range");
  client.RoundTrip();
  StartShutdown(kLongGrace);
  client.Send(client.AwaitShutdownNotice());
  EXPECT_FALSE(server_stopping_.WaitFor(std::chrono::milliseconds(200)));
  client.SendRequest(RangeOfLargeValue());
  EXPECT_GT(client.ReadResponse(), kLargeValueBytes);
}

TEST_F(GracefulCloseTest, ShutdownWaitsForClientsThatPauseReading) {
  std::vector<FrameClient> http2_clients;
  std::vector<ByteChannel> http1_clients;
  for (const ClientPort port : kAllClientPorts) {
    http2_clients.push_back(StartLargeResponse(port));
    http1_clients.push_back(StartLargeJsonResponse(port));
  }
  FrameClient& json = http2_clients.emplace_back(ConnectHttp2(kTlsPort));
  json.Send(Frame(FrameType::kHeaders, kEndHeaders, 1,
                  HeadLine(":method", "POST") + HeadLine(":scheme", "https") +
                      HeadLine(":path", "/v3/kv/range") + HeadLine(":authority", "x")) +
            Frame(FrameType::kData, kEndStream, 1, R"({"key":"aw=="})"));
  ASSERT_TRUE(json.Await(FrameType::kHeaders));
  StartShutdown(std::chrono::seconds(16));
  EXPECT_FALSE(stopped_.WaitFor(std::chrono::milliseconds(2500)));
  // Input on a closed socket would cause a reset, which discards the rest of the response.
  for (FrameClient& client : http2_clients) {
    client.Send(Frame(FrameType::kWindowUpdate, 0, 0, BigEndian(1, 4)));
    EXPECT_GT(client.ReadResponse(), kLargeValueBytes);
  }
  for (const ByteChannel& client : http1_clients) {
    client.send("GET /version HTTP/1.1\r\nHost: x\r\n\r\n");
    std::string rest;
    for (std::string more; !(more = client.read()).empty();) rest += more;
    EXPECT_NE(rest.find(R"("count":"1"})"), std::string::npos) << "the last field is missing";
  }
}

TEST_F(GracefulCloseTest, ASnapshotFinishesWithinTheGracePeriod) {
  server_.database_bytes = 16 << 20;
  FrameClient client = ConnectHttp2(kUnixPort);
  client.SendHeaders("/etcdserverpb.Maintenance/Snapshot");
  client.SendRequest("");
  ASSERT_TRUE(client.Await(FrameType::kHeaders));
  StartShutdown(std::chrono::seconds(16));
  EXPECT_FALSE(server_stopping_.WaitFor(std::chrono::milliseconds(1300)));
  EXPECT_GT(client.ReadResponse(), server_.database_bytes);
}

TEST_F(GracefulCloseTest, ClientsThatNeverReadCannotPreventTheShutdown) {
  const FrameClient grpc_client = StartLargeResponse(kTcpPort);
  const ByteChannel json_client = StartLargeJsonResponse(kTcpPort);
  StartShutdown(std::chrono::milliseconds(100));
  EXPECT_TRUE(stopped_.WaitFor(std::chrono::seconds(15)));
}

TEST_F(GracefulCloseTest, IdleClientsDoNotUseUpTheGracePeriod) {
  std::vector<FrameClient> clients;
  for (const ClientPort port : kAllClientPorts) clients.push_back(ConnectHttp2(port));
  const ByteChannel http = Connect(kTcpPort, "http/1.1");
  http.send("GET /version HTTP/1.1\r\nHost: x\r\n\r\n");
  http.read();
  StartShutdown(std::chrono::seconds(10));
  EXPECT_TRUE(stopped_.WaitFor(std::chrono::seconds(8)));
  for (FrameClient& client : clients) {
    client.AwaitShutdownNotice();
    EXPECT_EQ(client.Await(FrameType::kGoAway), FrameClient::GoAwayPayload(0));
  }
}

TEST_F(GracefulCloseTest, ClientGoAwayDoesNotTruncateAResponse) {
  ExpectDeliveryDespite([](FrameClient& client) {
    client.Send(Frame(FrameType::kGoAway, 0, 0, FrameClient::GoAwayPayload(0)));
  });
}

TEST_F(GracefulCloseTest, HalfCloseDoesNotTruncateAResponse) {
  ExpectDeliveryDespite([](FrameClient& client) { client.channel.half_close(); });
}

TEST_F(GracefulCloseTest, ProtocolErrorDoesNotTruncateAFramedResponse) {
  ExpectDeliveryDespite(
      [](FrameClient& client) { client.Send(Frame(FrameType::kData, 0, 0, "on stream 0")); });
}

TEST_F(GracefulCloseTest, AHalfCloseCancelsUnfinishedCallsWhileOutputIsPending) {
  FrameClient client = StartLargeResponse(kUnixPort);
  client.Send(Frame(FrameType::kHeaders, kEndHeaders, 3, CallHead("/etcdserverpb.Watch/Watch")));
  server_.watches.AwaitStreams(1);
  client.channel.half_close();
  server_.watches.AwaitStreams(0);
  EXPECT_GT(client.ReadResponse(), kLargeValueBytes);
}

}  // namespace
}  // namespace kvorum::api
