// Tests connected sessions: names, ALPN, data in both directions, and closing.

#include "net/tls/session/session.h"

#include <gmock/gmock.h>
#include <openssl/crypto.h>
#include <sys/socket.h>

#include <string>

#include "tests/net/tls/fixture.h"

namespace kvorum::tls {
namespace {

using testing::ElementsAre;

using SessionTest = TlsTest;

TEST_F(SessionTest, ConnectsWithoutClientCertificate) {
  ConnectAndRun();
  EXPECT_EQ(ServerError(), "");
  EXPECT_EQ(ClientError(), "");
  EXPECT_TRUE(Connected());
  EXPECT_EQ(server_->peer().common_name, "");
  EXPECT_EQ(client_->peer().common_name, "server");
  EXPECT_TRUE(client_->peer().verified);
  EXPECT_THAT(client_->peer().dns_names, ElementsAre("localhost"));
  EXPECT_THAT(client_->peer().ip_addresses, ElementsAre("127.0.0.1"));
}

TEST_F(SessionTest, UsesThePostQuantumKeyExchangeIfOpenSslHasIt) {
  Connect();
  (void)client_->Handshake();
  (void)server_->Handshake();
  std::string hello(256, '\0');
  ASSERT_GT(recv(sockets_->client(), hello.data(), hello.size(), MSG_PEEK), 0);
  // The ServerHello's extension key_share: its type, its length, and the group.
  const std::string hybrid("\x00\x33\x04\x64\x11\xec", 6);
  const std::string x25519("\x00\x33\x00\x24\x00\x1d", 6);
  EXPECT_THAT(hello, testing::HasSubstr(OpenSSL_version_num() >= 0x30500000 ? hybrid : x25519));
  Run();
  EXPECT_TRUE(Connected());
}

TEST_F(SessionTest, BytesTravelBothWays) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  std::string large(3'000'000, '\0');
  for (size_t i = 0; i < large.size(); ++i) large[i] = static_cast<char>(i * 31 >> 5);
  ExpectTransfer(client_.get(), server_.get(), "GET / HTTP/1.1\r\n\r\n");
  ExpectTransfer(server_.get(), client_.get(), large);
  ExpectTransfer(client_.get(), server_.get(), large);
}

TEST_F(SessionTest, SessionsAreNotResumed) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  ExpectTransfer(server_.get(), client_.get(), "after any ticket");
  for (int i = 0; i < 3; ++i) {
    Reconnect();
    Run();
    ASSERT_TRUE(Connected());
    EXPECT_EQ(client_->peer().common_name, "server");  // A resumed session would lack this.
  }
}

TEST_F(SessionTest, PendingIsTrueWhileBytesAreBuffered) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  size_t n = 0;
  ASSERT_EQ(server_->Write("0123456789", 10, &n), Progress::kDone);
  ASSERT_EQ(server_->Write("abc", 3, &n), Progress::kDone);
  char bytes[100];
  ASSERT_EQ(client_->Read(bytes, 4, &n), Progress::kDone);
  EXPECT_EQ(n, 4u);
  EXPECT_TRUE(client_->pending());
  ASSERT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kDone);
  EXPECT_EQ(std::string(bytes, n), "456789abc");
  EXPECT_FALSE(client_->pending());
  EXPECT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kWantRead);
  EXPECT_FALSE(client_->pending());
}

TEST_F(SessionTest, CloseNotifyAfterDataIsPending) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  size_t n = 0;
  ASSERT_EQ(server_->Write("last", 4, &n), Progress::kDone);
  server_->SendEnd();
  char bytes[100];
  ASSERT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kDone);
  EXPECT_EQ(n, 4u);
  EXPECT_TRUE(client_->pending());
  EXPECT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kEnd);
  EXPECT_FALSE(client_->pending());
}

TEST_F(SessionTest, ClientsOfferAlpnOnlyIfConfigured) {
  server_options_.alpn = client_options_.alpn = {"h2"};
  ConnectAndRun();
  EXPECT_TRUE(Connected());
  EXPECT_EQ(server_->alpn(), "");
  client_options_.client_alpn = {"http/1.1", "h2"};
  ConnectAndRun();
  EXPECT_EQ(server_->alpn(), "h2");
  EXPECT_EQ(client_->alpn(), "h2");
  client_options_.client_alpn = {"foo"};
  ConnectAndRun();
  EXPECT_EQ(ServerError(), "tls: client requested unsupported application protocols ([\"foo\"])");
  EXPECT_EQ(ClientError(), "remote error: tls: no application protocol");
}

TEST_F(SessionTest, ExposesTheNamesOfARejectedPeer) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  server_options_.allowed_cns = {"bob"};
  UseForClient(ca_.Issue({.common_name = "eve", .dns_names = {"e"}, .ips = {"10.0.0.1"}}));
  ConnectAndRun("localhost");
  EXPECT_EQ(ServerError(), "client certificate authentication failed");
  EXPECT_EQ(server_->server_name(), "localhost");
  EXPECT_THAT(server_->peer().dns_names, ElementsAre("e"));
  EXPECT_THAT(server_->peer().ip_addresses, ElementsAre("10.0.0.1"));
}

TEST_F(SessionTest, APartOfARecordIsNotPending) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  // Relay a record by hand, without its last byte.
  SocketPair other;
  size_t n = 0;
  ASSERT_EQ(server_->Write("hello", 5, &n), Progress::kDone);
  char record[100];
  const ssize_t size = recv(sockets_->client(), record, sizeof(record), 0);
  ASSERT_GT(size, 5);
  ASSERT_EQ(send(sockets_->server(), record, static_cast<size_t>(size) - 1, 0), size - 1);
  char bytes[100];
  EXPECT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kWantRead);
  EXPECT_FALSE(client_->pending());
  ASSERT_EQ(send(sockets_->server(), record + size - 1, 1, 0), 1);
  EXPECT_EQ(client_->Read(bytes, sizeof(bytes), &n), Progress::kDone);
  EXPECT_EQ(n, 5u);
}

TEST_F(SessionTest, OrderlyShutdown) {
  ConnectAndRun();
  size_t n = 0;
  char byte;
  ASSERT_EQ(server_->Write("x", 1, &n), Progress::kDone);
  server_->SendEnd();
  server_->SendEnd();
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kDone);
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kEnd);
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kEnd);
  // The other direction stays open.
  ASSERT_EQ(client_->Write("y", 1, &n), Progress::kDone);
  EXPECT_EQ(server_->Read(&byte, 1, &n), Progress::kDone);
}

TEST_F(SessionTest, WriteAfterPeerDisconnectIsAnErrorNotEof) {
  ConnectAndRun();
  server_->SendEnd();
  sockets_->CloseServer();
  size_t n = 0;
  char byte;
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kEnd);
  EXPECT_EQ(client_->Write("x", 1, &n), Progress::kFailed);
  EXPECT_THAT(client_->error(), testing::HasSubstr(": write: broken pipe"));
}

TEST_F(SessionTest, WritesNothingAfterSendingCloseNotify) {
  ConnectAndRun();
  client_->SendEnd();
  size_t n = 0;
  EXPECT_EQ(client_->Write("x", 1, &n), Progress::kFailed);
  EXPECT_EQ(client_->error(), "tls: protocol is shutdown");
}

TEST_F(SessionTest, ARefusalIsReadThoughTheWriteBeforeItFailed) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  Connect();
  // The client finishes its handshake before the server notices the missing certificate.
  while (client_->Handshake() != Progress::kDone) server_->Handshake();
  ASSERT_EQ(server_->Handshake(), Progress::kFailed);
  sockets_->CloseServer();
  size_t n = 0;
  EXPECT_EQ(client_->Write("x", 1, &n), Progress::kFailed);
  EXPECT_EQ(client_->error(), "remote error: tls: certificate required");
}

TEST_F(SessionTest, EofWithoutCloseNotify) {
  ConnectAndRun();
  sockets_->CloseServer();
  size_t n = 0;
  char byte;
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kEnd);
  // The write must not raise SIGPIPE, which would kill the test.
  EXPECT_EQ(client_->Write("x", 1, &n), Progress::kFailed);
  EXPECT_THAT(client_->error(), testing::HasSubstr(": write: broken pipe"));
  EXPECT_EQ(client_->Write("x", 1, &n), Progress::kFailed);
}

TEST_F(SessionTest, EofInsideARecordIsAnError) {
  ConnectAndRun();
  ASSERT_EQ(send(sockets_->server(), "\x17\x03\x03\x00\x20half", 9, 0), 9);
  sockets_->CloseServer();
  size_t n = 0;
  char byte;
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kFailed);
  EXPECT_EQ(client_->error(), "unexpected EOF");
}

TEST_F(SessionTest, ARecordThatDoesNotDecryptIsAnErrorOfBothSides) {
  ConnectAndRun();
  const std::string forged = std::string("\x17\x03\x03\x00\x40", 5) + std::string(64, 'x');
  ASSERT_EQ(send(sockets_->server(), forged.data(), forged.size(), 0), 69);
  size_t n = 0;
  char byte;
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kFailed);
  EXPECT_EQ(client_->error(), "local error: tls: bad record MAC");
  EXPECT_EQ(server_->Read(&byte, 1, &n), Progress::kFailed);
  EXPECT_EQ(server_->error(), "remote error: tls: bad record MAC");
}

TEST_F(SessionTest, ResetErrorNamesBothEndpoints) {
  ConnectAndRun();
  // Unread bytes turn a close into a reset.
  size_t n = 0;
  char byte;
  ASSERT_EQ(client_->Write("unread", 6, &n), Progress::kDone);
  sockets_->CloseServer();
  EXPECT_EQ(client_->Read(&byte, 1, &n), Progress::kFailed);
  EXPECT_EQ(client_->error(), "read unix @->@: read: connection reset by peer");
  EXPECT_EQ(client_->TimeoutError(), "read unix @->@: i/o timeout");
}

TEST_F(SessionTest, ServerNameIsTheClientsSni) {
  ConnectAndRun("localhost");
  EXPECT_TRUE(Connected()) << ClientError();
  EXPECT_EQ(server_->server_name(), "localhost");
  ConnectAndRun("127.0.0.1");
  EXPECT_EQ(server_->server_name(), "");
}

TEST_F(SessionTest, KeysOfAllKinds) {
  for (const KeyKind kind : {KeyKind::kEcP256, KeyKind::kRsa2048, KeyKind::kEd25519}) {
    const CertificatePair pair = ca_.Issue({.common_name = "s", .ips = {"127.0.0.1"}, .key = kind});
    server_options_.trusted_ca_file = dir_ / "ca.pem";
    UseForServer(pair);
    UseForClient(pair);
    for (const Version version : {Version::kTls12, Version::kTls13}) {
      server_options_.max_version = version;
      ConnectAndRun();
      EXPECT_TRUE(Connected()) << ServerError() << ClientError();
    }
  }
}

TEST_F(SessionTest, MlDsaCertificatesNeedTheSignatureOfTheTrustedCa) {
  if (OpenSSL_version_num() < 0x30500000) GTEST_SKIP() << "this OpenSSL lacks ML-DSA";
  const CertificateAuthority ca("post-quantum", {.key = KeyKind::kMlDsa87});
  const CertificateOptions leaf{.common_name = "s", .ips = {"127.0.0.1"}, .key = KeyKind::kMlDsa44};
  server_options_.trusted_ca_file = Write("ca.pem", ca.cert_pem());
  UseForServer(ca.Issue(leaf));
  UseForClient(ca.Issue(leaf));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  for (const KeyKind kind : {KeyKind::kMlDsa87, KeyKind::kMlDsa44, KeyKind::kEcP256}) {
    UseForClient(CertificateAuthority("post-quantum", {.key = kind}).Issue(leaf));
    ConnectAndRun();
    EXPECT_NE(ServerError().find("unknown authority"), std::string::npos) << ServerError();
  }
}

TEST_F(SessionTest, ASessionOutlivesItsContext) {
  ConnectAndRun();
  server_context_.reset();
  client_context_.reset();
  ExpectTransfer(server_.get(), client_.get(), std::string(100'000, 'x'));
}

}  // namespace
}  // namespace kvorum::tls
