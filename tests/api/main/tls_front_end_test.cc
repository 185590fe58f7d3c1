// Tests the front end with TLS: gRPC and all HTTP versions on one port, which clients are rejected,
// and how rejections are logged.

#include <gmock/gmock.h>
#include <grpc/grpc.h>
#include <grpcpp/security/credentials.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/files/env.h"
#include "base/strings.h"
#include "net/tls/session/reload_status.h"
#include "proto/rpc.grpc.pb.h"
#include "server/version.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/http2_client.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/http_get.h"
#include "tests/api/raw_http2.h"
#include "tests/api/tls_client.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/row_batch.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::api {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::Not;
using testing::Pair;

constexpr char kGet[] = "GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";

class TlsFrontEndTest : public testing::Test {
 protected:
  TlsFrontEndTest() {
    // Keeps gRPC initialized between tests, because its shutdown may wait 10 s for a client timer.
    [[maybe_unused]] static const bool kept = (grpc_init(), true);
    const CertificatePair server = ca_.Issue({.common_name = "server", .ips = {"127.0.0.1"}});
    options_.tls.cert_file = Write("server.pem", server.cert_pem);
    options_.tls.key_file = Write("server-key.pem", server.key_pem);
    options_.tls.alpn = {"h2"};
    options_.client_urls = {"https://127.0.0.1:0"};
    client_.trusted_ca_file = Write("ca.pem", ca_.cert_pem());
  }
  ~TlsFrontEndTest() override { Stop(); }
  std::string Write(std::string_view name, const std::string& bytes) {
    EXPECT_OK(PosixEnv().WriteFile(dir_ / name, bytes));
    return dir_ / name;
  }
  void Start() {
    auto front_end = FrontEnd::Listen(options_);
    ASSERT_OK(front_end);
    front_end_ = *std::move(front_end);
    front_end_->ServeMetrics(&server_);
    ASSERT_OK(front_end_->Start(&server_));
  }
  void Stop() {
    if (front_end_ == nullptr) return;
    front_end_->Shutdown(std::chrono::seconds(1));
    server_.Stop();
    front_end_->Join();
    front_end_.reset();
  }
  std::string address(size_t i = 0) const { return front_end_->addresses()[i]; }

  void AddRootUser(RowBatch& rows) {
    etcdserverpb::AuthUserAddRequest user;
    user.set_name("root");
    user.mutable_options()->set_no_password(true);
    etcdserverpb::AuthUserGrantRoleRequest grant;
    grant.set_user("root");
    grant.set_role("root");
    ASSERT_EQ(server_.users.AddUser(user, rows), server::Error::kOk);
    ASSERT_EQ(server_.users.GrantRole(grant, rows), server::Error::kOk);
  }
  // Sets the certificate that the client presents from now on.
  void UseForClient(const CertificatePair& pair) {
    client_pair_ = pair;
    client_.cert_file = Write("client.pem", pair.cert_pem);
    client_.key_file = Write("client-key.pem", pair.key_pem);
  }
  std::shared_ptr<grpc::Channel> NewChannel() const {
    grpc::SslCredentialsOptions options;
    options.pem_root_certs = ca_.cert_pem();
    if (client_pair_) {
      options.pem_cert_chain = client_pair_->cert_pem;
      options.pem_private_key = client_pair_->key_pem;
    }
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetMaxReceiveMessageSize(-1);
    return grpc::CreateCustomChannel(address(), grpc::SslCredentials(options), arguments);
  }
  grpc::Status Put(const std::shared_ptr<grpc::Channel>& channel, const std::string& value = "v") {
    auto kv = etcdserverpb::KV::NewStub(channel);
    etcdserverpb::PutRequest request;
    request.set_key("a");
    request.set_value(value);
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    return kv->Put(&context, request, &response);
  }
  std::unique_ptr<TlsClient> Connect(std::vector<std::string> alpn, size_t i = 0) {
    tls::Options options = client_;
    options.client_alpn = std::move(alpn);
    return std::make_unique<TlsClient>(address(i), options);
  }
  // Returns the response to an HTTP/1.1 GET of /version, with these ALPN protocols offered.
  std::string Http1(std::vector<std::string> alpn, size_t i = 0) {
    const auto client = Connect(std::move(alpn), i);
    client->Send(kGet);
    return client->ReadAll();
  }
  std::unique_ptr<Http2Client> Http2(TlsClient* client) {
    return std::make_unique<Http2Client>(
        [client](const std::string& bytes) { client->Send(bytes); },
        [client] { return client->ReadSome(); });
  }
  // Sends `count` pings, each after the previous one was acknowledged. Returns how many were.
  int AcknowledgedPings(int count) {
    const auto client = Connect({"h2"});
    client->Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(FrameType::kSettings, 0, 0, ""));
    for (int i = 0; i < count; ++i) {
      client->Send(Frame(FrameType::kPing, 0, 0, BigEndian(i, 8)));
      const std::string ack = Frame(FrameType::kPing, kAck, 0, BigEndian(i, 8));
      if (client->ReadUntil(ack).find(ack) == std::string::npos) return i;
    }
    return count;
  }
  std::string LogOfRefused() {
    return LogOf([this] {
      const auto client = Connect({"h2"});
      EXPECT_EQ(client->ReadAll(), "");
      client->AwaitClosed();  // The server sends the alert before it logs.
    });
  }

  const CertificateAuthority ca_{"ca"};
  const TempDir dir_;
  std::optional<CertificatePair> client_pair_;
  tls::Options client_;
  FrontEndOptions options_;
  FakeServer server_;
  std::unique_ptr<FrontEnd> front_end_;
};

// -- Accepted clients --

TEST_F(TlsFrontEndTest, GrpcCalls) {
  Start();
  const auto channel = NewChannel();
  for (const size_t size : {1u, 100u << 10, 1u << 20}) {
    const grpc::Status status = Put(channel, std::string(size, 'v'));
    EXPECT_TRUE(status.ok()) << status.error_message();
  }
  auto kv = etcdserverpb::KV::NewStub(channel);
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  etcdserverpb::RangeResponse response;
  grpc::ClientContext context;
  EXPECT_TRUE(kv->Range(&context, request, &response).ok());
  EXPECT_EQ(response.kvs(0).value().size(), 1u << 20);
}

TEST_F(TlsFrontEndTest, ServesConcurrentGrpcClients) {
  Start();
  std::vector<std::thread> clients;
  for (int i = 0; i < 8; ++i) {
    clients.emplace_back([this] {
      const auto channel = NewChannel();
      for (int call = 0; call < 50; ++call) {
        const grpc::Status status = Put(channel, std::string(10000, 'v'));
        EXPECT_TRUE(status.ok()) << status.error_message();
      }
    });
  }
  for (std::thread& client : clients) client.join();
}

TEST_F(TlsFrontEndTest, ServesEveryHttpVersion) {
  options_.cors_origins = {"*"};
  Start();
  const std::string version = StrCat("\"etcdserver\":\"", server::kServerVersion, "\"");
  for (const std::vector<std::string>& alpn :
       {std::vector<std::string>{}, {"http/1.1"}, {"http/1.1", "http/1.0"}}) {
    EXPECT_THAT(Http1(alpn), HasSubstr(version));
  }
  const auto client = Connect({"h2", "http/1.1"});
  EXPECT_EQ(client->session().alpn(), "h2");
  const auto http2 = Http2(client.get());
  EXPECT_THAT(http2->Ask("GET", "/version").body, HasSubstr(version));
  EXPECT_EQ(http2->Ask("GET", "/health").headers.at(":status"), "200");
  EXPECT_THAT(http2->Ask("GET", "/metrics").body, HasSubstr("etcd_server_has_leader 1"));
  EXPECT_THAT(http2->Ask("POST", "/v3/kv/put", R"({"key":"YQ==","value":"Yg=="})").body,
              HasSubstr("\"revision\":\"2\""));
  EXPECT_THAT(http2->Ask("POST", "/v3/kv/range", R"({"key":"YQ=="})").body,
              HasSubstr("\"value\":\"Yg==\""));
  EXPECT_EQ(http2->Ask("GET", "/nowhere").headers.at("access-control-allow-origin"), "*");
}

TEST_F(TlsFrontEndTest, GatewayStreamsOverHttp2) {
  Start();
  const auto client = Connect({"h2", "http/1.1"});
  const auto http2 = Http2(client.get());
  const int32_t stream =
      http2->Submit("POST", "/v3/watch", R"({"create_request":{"key":"YQ=="}})", {}, true);
  ASSERT_TRUE(http2->RunUntil([&] {
    return http2->response(stream).body.find("\"created\":true}}\n") != std::string::npos;
  }));
  http2->Reset(stream);
  EXPECT_EQ(http2->Ask("GET", "/health").headers.at(":status"), "200");
}

// Clients that do not use gRPC's own libraries may also offer HTTP/1.1.
TEST_F(TlsFrontEndTest, ServesGrpcWhenAlpnOffersBothProtocols) {
  Start();
  const auto client = Connect({"h2", "http/1.1"});
  const auto http2 = Http2(client.get());
  const Http2Client::Headers grpc = {{"content-type", "application/grpc"}, {"te", "trailers"}};
  for (int i = 0; i < 3; ++i) {
    const auto& response =
        http2->Ask("POST", "/etcdserverpb.Maintenance/Status", std::string(5, '\0'), grpc);
    EXPECT_EQ(response.headers.at("grpc-status"), "0");
    EXPECT_THAT(response.body, HasSubstr(server::kServerVersion));
  }
}

TEST_F(TlsFrontEndTest, HttpAndGrpcShareAConnectionWithAnyAlpnList) {
  Start();
  const Http2Client::Headers grpc = {{"content-type", "application/grpc"}, {"te", "trailers"}};
  etcdserverpb::PutRequest put;
  put.set_key("a");
  for (const std::vector<std::string>& alpn :
       {std::vector<std::string>{"h2"}, {"h2", "http/1.1"}, {"grpc-exp", "h2"}}) {
    for (const bool grpc_first : {false, true}) {
      const auto client = Connect(alpn);
      const auto http2 = Http2(client.get());
      const auto expect_put = [&] {
        const std::string message = Message(put.SerializeAsString());
        EXPECT_THAT(http2->Ask("POST", "/etcdserverpb.KV/Put", message, grpc).headers,
                    Contains(Pair("grpc-status", "0")));
      };
      if (grpc_first) expect_put();
      EXPECT_THAT(http2->Ask("GET", "/health").headers, Contains(Pair(":status", "200")));
      expect_put();
      EXPECT_THAT(http2->Ask("POST", "/v3/kv/range", R"({"key":"YQ=="})").headers,
                  Contains(Pair(":status", "200")));
    }
  }
}

TEST_F(TlsFrontEndTest, ASharedConnectionKeepsTheCertificateIdentity) {
  RowBatch rows;
  ASSERT_NO_FATAL_FAILURE(AddRootUser(rows));
  ASSERT_EQ(server_.users.Enable(rows), server::Error::kOk);
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  options_.tls.client_cert_auth = true;
  Start();
  // Status 9 is "user name not found".
  for (const auto& [name, status] : {std::pair{"root", "0"}, std::pair{"stranger", "9"}}) {
    UseForClient(ca_.Issue({.common_name = name}));
    const auto client = Connect({"h2", "http/1.1"});
    const auto http2 = Http2(client.get());
    EXPECT_THAT(http2->Ask("POST", "/v3/auth/user/list", "{}").body,
                HasSubstr("CommonName of client sending a request against gateway"));
    const auto& response = http2->Ask("POST", "/etcdserverpb.Auth/UserList", Message(""),
                                      {{"content-type", "application/grpc"}});
    EXPECT_THAT(response.headers, Contains(Pair("grpc-status", status))) << name;
  }
}

TEST_F(TlsFrontEndTest, AWriteThatAuthEnableOvertakesIsRepeatedAsItsCertificatesUser) {
  RowBatch rows;
  ASSERT_NO_FATAL_FAILURE(AddRootUser(rows));
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  options_.tls.client_cert_auth = true;
  Start();
  UseForClient(ca_.Issue({.common_name = "root"}));
  const auto client = Connect({"h2"});
  const auto http2 = Http2(client.get());
  etcdserverpb::PutRequest put;
  put.set_key("a");
  server_.hold = true;
  std::thread enabler([&] {
    server_.AwaitHeld(1);
    EXPECT_EQ(server_.users.Enable(rows), server::Error::kOk);
    server_.Release(server::Error::kUserEmpty);
  });
  const auto& response =
      http2->Ask("POST", "/etcdserverpb.KV/Put", Message(put.SerializeAsString()),
                 {{"content-type", "application/grpc"}});
  enabler.join();
  EXPECT_THAT(response.headers, Contains(Pair("grpc-status", "0")));
  const auto proposals = server_.proposals();
  ASSERT_EQ(proposals.size(), 2u);
  EXPECT_EQ(proposals[0].header().username(), "");
  EXPECT_EQ(proposals[1].header().username(), "root");
}

TEST_F(TlsFrontEndTest, PingsAreNotCountedOnAPortThatServesHttp) {
  Start();
  EXPECT_EQ(AcknowledgedPings(20), 20);
}

TEST_F(TlsFrontEndTest, SeparateHttpListenersDispatchByPort) {
  options_.client_http_urls = {"https://localhost:0"};
  Start();
  EXPECT_LT(AcknowledgedPings(20), 20);
  const auto grpc_only = Connect({"h2", "http/1.1"});
  EXPECT_EQ(Http2(grpc_only.get())->Ask("GET", "/health").headers.at(":status"), "415");
  const auto http_only = Connect({"h2"}, 1);
  EXPECT_THAT(Http2(http_only.get())
                  ->Ask("POST", "/etcdserverpb.KV/Range", Message(""),
                        {{"content-type", "application/grpc"}})
                  .headers,
              Contains(Pair(":status", "404")));
}

TEST_F(TlsFrontEndTest, UnknownProtocolsAreRefusedByAlert) {
  Start();
  const std::string reason = "client requested unsupported application protocols";
  const std::string log = LogOf(
      [this] { EXPECT_THAT(Connect({"spdy"})->session().error(), HasSubstr("protocol")); }, reason);
  EXPECT_THAT(log, HasSubstr(reason));
}

TEST_F(TlsFrontEndTest, OneAddressWithAndWithoutTls) {
  options_.client_urls = {"https://127.0.0.1:0", "http://127.0.0.1:0"};
  const std::string log = LogOf([this] { Start(); });
  ASSERT_EQ(front_end_->addresses().size(), 1u);
  EXPECT_THAT(log, HasSubstr("\"serving client traffic securely\",\"traffic\":\"grpc+http\""));
  EXPECT_THAT(log, HasSubstr("serving client traffic insecurely; this is strongly discouraged!"));
  EXPECT_THAT(log, HasSubstr("ignoring key and cert files"));
  EXPECT_TRUE(Put(NewChannel()).ok());
  EXPECT_TRUE(Put(grpc::CreateChannel(address(), grpc::InsecureChannelCredentials())).ok());
  EXPECT_THAT(Http1({}), HasSubstr("HTTP/1.1 200 OK"));
  RawClient plain = RawClient::Connect(address());
  plain.Send(kGet);
  EXPECT_THAT(plain.ReadAll(), HasSubstr("HTTP/1.1 200 OK"));
}

TEST_F(TlsFrontEndTest, UnixSockets) {
  const std::string path = dir_ / "client.sock";
  options_.client_urls = {"unixs://" + path};
  Start();
  EXPECT_EQ(address(), path);
  grpc::SslCredentialsOptions trust;
  trust.pem_root_certs = ca_.cert_pem();
  grpc::ChannelArguments arguments;
  arguments.SetSslTargetNameOverride("127.0.0.1");
  EXPECT_TRUE(
      Put(grpc::CreateCustomChannel("unix:" + path, grpc::SslCredentials(trust), arguments)).ok());
}

TEST_F(TlsFrontEndTest, ServesHttpOnSeparateListeners) {
  options_.client_http_urls = {"https://localhost:0"};
  const std::string log = LogOf([this] { Start(); });
  EXPECT_THAT(log, HasSubstr("\"traffic\":\"grpc\""));
  EXPECT_THAT(log, HasSubstr("\"traffic\":\"http\""));
  EXPECT_TRUE(Put(NewChannel()).ok());
  EXPECT_EQ(Http1({}), "") << "gRPC alone";
  EXPECT_THAT(Http1({}, 1), HasSubstr("HTTP/1.1 200 OK"));
  const auto client = Connect({"h2"}, 1);
  EXPECT_EQ(Http2(client.get())->Ask("GET", "/version").headers.at(":status"), "200");
}

TEST_F(TlsFrontEndTest, HostsAreNotCheckedOverTls) {
  options_.host_whitelist = {"only.this"};
  options_.client_urls = {"https://127.0.0.1:0", "http://127.0.0.1:0"};
  Start();
  EXPECT_THAT(Http1({}), HasSubstr("HTTP/1.1 200 OK"));
  const auto client = Connect({"h2", "http/1.1"});
  EXPECT_EQ(Http2(client.get())->Ask("GET", "/version").headers.at(":status"), "200");
  RawClient plain = RawClient::Connect(address());
  plain.Send(kGet);
  EXPECT_THAT(plain.ReadAll(), HasSubstr("HTTP/1.1 421"));
}

// -- Rejected clients --

TEST_F(TlsFrontEndTest, TrustedCaMakesClientCertificatesMandatory) {
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  Start();
  const std::string log = LogOfRefused();
  EXPECT_THAT(log, HasSubstr("\"level\":\"warn\""));
  EXPECT_THAT(log, HasSubstr("\"msg\":\"rejected connection on client endpoint\","
                             "\"remote-addr\":\"127.0.0.1:"));
  EXPECT_THAT(log, HasSubstr("\"server-name\":\"\",\"error\":\"tls: client didn't provide a "
                             "certificate\"}"));
  EXPECT_EQ(Put(NewChannel()).error_code(), grpc::StatusCode::UNAVAILABLE);
  UseForClient(CertificateAuthority("other").Issue({.common_name = "stranger"}));
  EXPECT_THAT(LogOfRefused(), HasSubstr("certificate signed by unknown authority"));
  UseForClient(ca_.Issue({.common_name = "friend"}));
  EXPECT_TRUE(Put(NewChannel()).ok());
  EXPECT_THAT(Http1({}), HasSubstr("HTTP/1.1 200 OK"));
}

TEST_F(TlsFrontEndTest, RevokedCertificatesAreRefusedFromTheNextHandshakeOn) {
  const CertificatePair pair = ca_.Issue({.common_name = "client"});
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  options_.tls.crl_file = Write("crl.der", ca_.RevocationListDer({}));
  Start();
  UseForClient(pair);
  const auto channel = NewChannel();
  EXPECT_TRUE(Put(channel).ok());
  Write("crl.der", ca_.RevocationListDer({pair.serial_hex}));
  EXPECT_THAT(LogOfRefused(),
              HasSubstr("transport: certificate serial " + pair.serial_hex + " revoked"));
}

TEST_F(TlsFrontEndTest, ARevocationClosesOnlyTheConnectionsOfItsCertificate) {
  const CertificatePair pair = ca_.Issue({.common_name = "client", .ips = {"127.0.0.1"}});
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  options_.tls.crl_file = Write("crl.der", ca_.RevocationListDer({}));
  options_.metrics_urls = {"https://127.0.0.1:0"};
  Start();
  const auto open_http = [this](const std::string& at) {
    auto client = std::make_unique<TlsClient>(at, client_);
    client->Send("GET /livez HTTP/1.1\r\nHost: x\r\n\r\n");
    EXPECT_THAT(client->ReadUntil("\r\n\r\n"), HasSubstr("HTTP/1.1 "));
    return client;
  };
  UseForClient(ca_.Issue({.common_name = "bystander"}));
  const auto bystander = open_http(address());
  UseForClient(pair);
  const auto http = open_http(address());
  const auto scraper = open_http(front_end_->metrics_addresses()[0]);
  const auto channel = NewChannel();
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  const auto watch = etcdserverpb::Watch::NewStub(channel)->Watch(&context);
  etcdserverpb::WatchRequest create;
  create.mutable_create_request()->set_key("a");
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(create) && watch->Read(&response));

  Write("crl.der", ca_.RevocationListDer({pair.serial_hex}));
  tls::ReloadChangedFiles();
  EXPECT_FALSE(watch->Read(&response));
  EXPECT_EQ(watch->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_FALSE(Put(channel).ok());
  http->AwaitClosed();
  scraper->AwaitClosed();
  bystander->Send(kGet);
  EXPECT_THAT(bystander->ReadAll(), HasSubstr("etcdserver"));
}

TEST_F(TlsFrontEndTest, ClientsOfARemovedCaAreToldToReconnectBeforeTheyAreDisconnected) {
  options_.tls.trusted_ca_file = Write("clients-ca.pem", ca_.cert_pem());
  Start();
  UseForClient(ca_.Issue({.common_name = "client"}));
  const std::string get = "GET /version HTTP/1.1\r\nHost: x\r\n\r\n";
  const auto http1 = Connect({});
  http1->Send(get);
  EXPECT_THAT(http1->ReadUntil("etcdserver"), Not(HasSubstr("Connection: close")));
  const auto http2 = Connect({"h2"});
  http2->Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(FrameType::kSettings, 0, 0, ""));
  http2->ReadUntil(Frame(FrameType::kSettings, kAck, 0, ""));

  Write("clients-ca.pem", CertificateAuthority("next").cert_pem());
  tls::ReloadChangedFiles();
  http1->Send(get);
  EXPECT_THAT(http1->ReadUntil("etcdserver"),
              testing::AllOf(HasSubstr("200 OK"), HasSubstr("Connection: close")));
  // A GOAWAY frame after its length: no flags, stream 0, the highest last stream, and no error.
  const std::string go_away("\x07\0\0\0\0\0\x7f\xff\xff\xff\0\0\0\0", 14);
  EXPECT_THAT(http2->ReadUntil(go_away), HasSubstr(go_away));
}

TEST_F(TlsFrontEndTest, RejectsPlaintextOnATlsPort) {
  Start();
  for (const std::string bytes : {kGet, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"}) {
    const std::string reason =
        "\"error\":\"tls: first record does not look like a TLS handshake\"}";
    const std::string log = LogOf(
        [&] {
          RawClient plain = RawClient::Connect(address());
          plain.Send(bytes);
          EXPECT_EQ(plain.ReadAll(), "");
        },
        reason);
    EXPECT_THAT(log, HasSubstr("\"msg\":\"rejected connection on client endpoint\""));
    EXPECT_THAT(log, HasSubstr(reason));
  }
}

TEST_F(TlsFrontEndTest, RejectsTlsOnAPlaintextPort) {
  options_.client_urls = {"http://127.0.0.1:0"};
  Start();
  EXPECT_NE(Connect({"h2"})->session().error(), "");
}

TEST_F(TlsFrontEndTest, SilentConnectionIsNotLoggedAsRejected) {
  Start();
  const std::string log = LogOf([this] {
    RawClient probe = RawClient::Connect(address());
    probe.HalfClose();
    EXPECT_EQ(probe.ReadAll(), "");
  });
  EXPECT_THAT(log, Not(HasSubstr("rejected")));
}

TEST_F(TlsFrontEndTest, HandshakesDoNotWaitForEachOther) {
  Start();
  std::vector<RawClient> silent;
  for (int i = 0; i < 50; ++i) {
    silent.push_back(RawClient::Connect(address()));
    silent.back().Send(std::string("\x16\x03\x01", 3));
  }
  EXPECT_TRUE(Put(NewChannel()).ok());
}

TEST_F(TlsFrontEndTest, MetricsPortChecksTheClientAddressAgainstItsCertificate) {
  options_.tls.trusted_ca_file = client_.trusted_ca_file;
  options_.metrics_urls = {"https://127.0.0.1:0"};
  Start();
  const auto ask = [this](const CertificatePair& pair) {
    UseForClient(pair);
    TlsClient client(front_end_->metrics_addresses()[0], client_);
    client.Send("GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    return client.ReadAll();
  };
  EXPECT_THAT(ask(ca_.Issue({.common_name = "no names"})), HasSubstr("HTTP/1.1 200 OK"));
  EXPECT_THAT(ask(ca_.Issue({.common_name = "here", .ips = {"127.0.0.1"}})),
              HasSubstr("HTTP/1.1 200 OK"));
  const std::string reason = "x509: certificate is valid for 10.0.0.1, not 127.0.0.1";
  const std::string log = LogOf(
      [&] { EXPECT_EQ(ask(ca_.Issue({.common_name = "elsewhere", .ips = {"10.0.0.1"}})), ""); },
      reason);
  EXPECT_THAT(log, HasSubstr("\"ip-addresses\":[\"10.0.0.1\"]"));
  EXPECT_THAT(log, HasSubstr(reason));
}

TEST_F(TlsFrontEndTest, PortsKeepTheirGuardsWithoutAMember) {
  server::Config config;
  config.client_tls = options_.tls;
  config.client_tls.trusted_ca_file = client_.trusted_ca_file;
  config.listen_client_urls = {"http://127.0.0.1:0", "https://127.0.0.1:0"};
  config.listen_metrics_urls = {"https://127.0.0.1:0"};
  config.host_whitelist = {"listed"};
  const auto waiting = FrontEnd::ServeWithoutMember(
      FrontEndOptions::Of(config), [] { return "http://anna:secret@peer:2380 is down"; });
  ASSERT_OK(waiting);
  const std::string clients = (*waiting)->addresses()[0];
  const std::string metrics = (*waiting)->metrics_addresses()[0];
  client_.client_alpn = {"h2", "http/1.1"};
  const auto get = [this](const std::string& at, const char* path, const char* certified_ip) {
    UseForClient(ca_.Issue({.common_name = "client", .ips = {certified_ip}}));
    TlsClient client(at, client_);
    client.Send(StrCat("GET ", path, " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"));
    return client.ReadAll();
  };
  EXPECT_THAT(HttpGet(clients, "/livez"), HasSubstr("HTTP/1.1 421"));
  EXPECT_THAT(get(clients, "/livez", "10.0.0.1"), HasSubstr("HTTP/1.1 200 OK"));
  EXPECT_EQ(get(metrics, "/livez", "10.0.0.1"), "");
  EXPECT_THAT(get(metrics, "/metrics", "127.0.0.1"), HasSubstr("process_open_fds"));
  EXPECT_THAT(get(metrics, "/readyz", "127.0.0.1"),
              testing::AllOf(HasSubstr("HTTP/1.1 503"), HasSubstr("http://***@peer:2380 is down")));
  EXPECT_EQ(Put(grpc::CreateChannel(clients, grpc::InsecureChannelCredentials())).error_code(),
            grpc::UNAVAILABLE);
}

TEST_F(TlsFrontEndTest, MetricsOverHttp2) {
  options_.metrics_urls = {"https://127.0.0.1:0"};
  Start();
  tls::Options both = client_;
  both.client_alpn = {"h2", "http/1.1"};
  TlsClient client(front_end_->metrics_addresses()[0], both);
  const auto http2 = Http2(&client);
  EXPECT_THAT(http2->Ask("GET", "/metrics").body, HasSubstr("etcd_server_has_leader 1"));
  EXPECT_EQ(http2->Ask("GET", "/version").headers.at(":status"), "404");
}

TEST_F(TlsFrontEndTest, MetricsOverHttp2BeforeTheMemberIsReady) {
  options_.metrics_urls = {"https://127.0.0.1:0"};
  front_end_ = *FrontEnd::Listen(options_);
  front_end_->ServeMetrics(&server_);
  client_.client_alpn = {"h2"};
  TlsClient client(front_end_->metrics_addresses()[0], client_);
  EXPECT_EQ(Http2(&client)->Ask("GET", "/livez").headers.at(":status"), "200");
}

// -- Oversized input --

// An RPC is rejected as soon as its length prefix exceeds the limit, and the next RPC still gets a
// response.
TEST_F(TlsFrontEndTest, RejectsOversizedMessagesByTheirLengthPrefix) {
  options_.client_urls = {"https://127.0.0.1:0", "http://127.0.0.1:0"};
  Start();
  const Http2Client::Headers grpc = {{"content-type", "application/grpc"}, {"te", "trailers"}};
  const std::string begun("\0\x2b\xc0\0\0some of 700 MiB", 20);
  const auto expect_refused = [&](Http2Client* client) {
    for (const char* const method :
         {"/etcdserverpb.KV/Put", "/etcdserverpb.Watch/Watch", "/etcdserverpb.KV/Range"}) {
      const auto& response = client->Await(client->Submit("POST", method, begun, grpc, true));
      EXPECT_EQ(response.headers.at("grpc-status"), "8") << method;
      EXPECT_EQ(response.headers.at("grpc-message"),
                "grpc: received message larger than max (734003200 vs. 2097152)");
    }
    const auto& next =
        client->Ask("POST", "/etcdserverpb.Maintenance/Status", std::string(5, '\0'), grpc);
    EXPECT_EQ(next.headers.at("grpc-status"), "0");
  };
  const auto secure = Connect({"h2"});
  expect_refused(Http2(secure.get()).get());
  RawClient plain = RawClient::Connect(address());
  Http2Client http2([&](const std::string& bytes) { plain.Send(bytes); },
                    [&] { return plain.ReadSome(); });
  expect_refused(&http2);
}

TEST_F(TlsFrontEndTest, EndlessHeadersCloseOnlyTheirConnection) {
  options_.client_urls = {"https://127.0.0.1:0", "http://127.0.0.1:0"};
  Start();
  const auto other = NewChannel();
  EXPECT_TRUE(Put(other).ok());
  // Sends HEADERS without END_HEADERS, followed by CONTINUATION frames full of fields.
  const std::string more = std::string("\0\0\x64\x09\0\0\0\0\1", 9) + std::string(100, '\x90');
  std::string head("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0\0\0\0\1\0\0\0\0\1", 42);
  for (int i = 0; i < 11; ++i) head += more;
  const std::string log = LogOf([&] {
    const auto secure = Connect({"h2"});
    secure->Send(head);
    secure->ReadAll();
    secure->AwaitClosed();
    RawClient plain = RawClient::Connect(address());
    plain.Send(head);
    plain.ReadAll();
  });
  const std::string reason = "\"reason\":\"a request has too many header fields\"";
  const size_t first = log.find(reason);
  ASSERT_NE(first, std::string::npos) << log;
  EXPECT_NE(log.find(reason, first + 1), std::string::npos) << log;
  EXPECT_TRUE(Put(other).ok());
}

// -- Other cases --

TEST_F(TlsFrontEndTest, LogsTheClientAddress) {
  server_.settings.warning_unary_request_duration = Duration::zero();
  Start();
  const auto channel = NewChannel();
  const std::string log = LogOf([&] { EXPECT_TRUE(Put(channel).ok()); });
  EXPECT_THAT(log, HasSubstr("\"msg\":\"request stats\""));
  EXPECT_THAT(log, HasSubstr("\"remote\":\"127.0.0.1:"));
}

TEST_F(TlsFrontEndTest, ANewCertificateIsUsedFromTheNextHandshakeOn) {
  Start();
  const auto channel = NewChannel();
  EXPECT_TRUE(Put(channel).ok());
  const CertificateAuthority other("other");
  const CertificatePair renewed = other.Issue({.common_name = "server", .ips = {"127.0.0.1"}});
  Write("server.pem", renewed.cert_pem);
  Write("server-key.pem", renewed.key_pem);
  EXPECT_FALSE(Put(NewChannel()).ok());
  client_.trusted_ca_file = Write("other.pem", other.cert_pem());
  EXPECT_THAT(Http1({}), HasSubstr("HTTP/1.1 200 OK"));
  EXPECT_TRUE(Put(channel).ok()) << "a connection that is there stays";
}

TEST_F(TlsFrontEndTest, InvalidTlsSettingsFailStartup) {
  const auto error = [this] { return std::string(FrontEnd::Listen(options_).status().message()); };
  options_.tls.cipher_suites = {"TLS_MADE_UP"};
  EXPECT_EQ(error(), "unexpected TLS cipher suite \"TLS_MADE_UP\"");
  options_.tls = {};
  EXPECT_EQ(error(),
            "TLS key/cert (--cert-file, --key-file) must be provided for client url "
            "https://127.0.0.1:0 with HTTPS scheme");
  options_.client_urls = {"http://127.0.0.1:0"};
  options_.metrics_urls = {"https://127.0.0.1:0"};
  EXPECT_EQ(error(),
            "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure "
            "url");
  options_.metrics_urls = {};
  EXPECT_EQ(error(), "");
}

TEST_F(TlsFrontEndTest, ShutdownFailsRequestsWaitingForTheServer) {
  Start();
  server_.hold = true;
  const auto channel = NewChannel();
  grpc::Status status;
  std::thread client([&] { status = Put(channel); });
  server_.AwaitHeld(1);
  const auto undecided = Connect({"h2", "http/1.1"});
  Stop();
  client.join();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(TlsFrontEndTest, InFlightRequestsFinishWithinTheGracePeriod) {
  Start();
  server_.hold = true;
  const auto channel = NewChannel();
  grpc::Status status;
  std::thread client([&] { status = Put(channel); });
  server_.AwaitHeld(1);
  std::thread stopper([this] { front_end_->Shutdown(std::chrono::seconds(10)); });
  server_.Release();
  client.join();
  stopper.join();
  EXPECT_TRUE(status.ok()) << status.error_message();
}

}  // namespace
}  // namespace kvorum::api
