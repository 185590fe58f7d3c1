#include "tests/net/tls/fixture.h"

#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/files/env.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::tls {

SocketPair::SocketPair() {
  CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds_) == 0);
}

SocketPair::~SocketPair() {
  Close(0);
  Close(1);
}

void SocketPair::Close(int which) {
  if (fds_[which] >= 0) close(fds_[which]);
  fds_[which] = -1;
}

TlsTest::TlsTest() {
  UseForServer(
      ca_.Issue({.common_name = "server", .dns_names = {"localhost"}, .ips = {"127.0.0.1"}}));
  client_options_.trusted_ca_file = Write("ca.pem", ca_.cert_pem());
}

std::string TlsTest::Write(std::string_view name, const std::string& bytes) {
  std::string path = dir_ / name;
  EXPECT_OK(PosixEnv().WriteFile(path, bytes));
  return path;
}

void TlsTest::UseForServer(const CertificatePair& pair) {
  server_options_.cert_file = Write("server.pem", pair.cert_pem);
  server_options_.key_file = Write("server-key.pem", pair.key_pem);
}

void TlsTest::UseForClient(const CertificatePair& pair) {
  client_options_.cert_file = Write("client.pem", pair.cert_pem);
  client_options_.key_file = Write("client-key.pem", pair.key_pem);
}

void TlsTest::Connect(const std::string& server_name) {
  StatusOr<std::shared_ptr<Context>> server = Context::New(server_options_);
  StatusOr<std::shared_ptr<Context>> client = Context::New(client_options_);
  ASSERT_OK(server.status());
  ASSERT_OK(client.status());
  server_context_ = *server;
  client_context_ = *client;
  Reconnect(server_name);
}

void TlsTest::Reconnect(const std::string& server_name) {
  server_.reset();
  client_.reset();
  sockets_ = std::make_unique<SocketPair>();
  server_done_ = server_failed_ = client_done_ = client_failed_ = false;
  StatusOr<std::unique_ptr<Session>> server =
      Session::NewServer(server_context_.get(), sockets_->server());
  StatusOr<std::unique_ptr<Session>> client =
      Session::NewClient(client_context_.get(), sockets_->client(), server_name);
  ASSERT_OK(server.status());
  ASSERT_OK(client.status());
  server_ = *std::move(server);
  client_ = *std::move(client);
}

bool TlsTest::StepServer() {
  if (server_done_ || server_failed_) return false;
  const Progress progress = server_->Handshake();
  server_done_ = progress == Progress::kDone;
  server_failed_ = progress == Progress::kFailed;
  if (server_failed_) sockets_->CloseServer();
  return server_done_ || server_failed_;
}

bool TlsTest::StepClient() {
  if (client_failed_) return false;
  const bool was_done = client_done_;
  Progress progress = Progress::kDone;
  if (!client_done_) {
    progress = client_->Handshake();
    client_done_ = progress == Progress::kDone;
  }
  if (client_done_ && !server_done_) {
    char byte;
    size_t n = 0;
    progress = client_->Read(&byte, 1, &n);
  }
  client_failed_ = progress == Progress::kFailed;
  if (client_failed_) sockets_->CloseClient();
  return client_failed_ || client_done_ != was_done;
}

void TlsTest::Run() {
  // A handshake has at most four flights, so one that needs this many rounds is stuck.
  for (int round = 0; round < 32; ++round) {
    StepClient();
    StepServer();
  }
}

void TlsTest::ConnectAndRun(const std::string& server_name) {
  Connect(server_name);
  if (server_ == nullptr || client_ == nullptr) return;
  Run();
}

void TlsTest::ExpectTransfer(Session* from, Session* to, const std::string& bytes) {
  std::string received;
  std::string buffer(100'000, '\0');
  size_t sent = 0;
  while (received.size() < bytes.size()) {
    size_t n = 0;
    if (sent < bytes.size()) {
      const Progress progress = from->Write(bytes.data() + sent, bytes.size() - sent, &n);
      ASSERT_TRUE(progress == Progress::kDone || progress == Progress::kWantWrite) << from->error();
      sent += n;
    }
    const Progress progress = to->Read(buffer.data(), buffer.size(), &n);
    ASSERT_TRUE(progress == Progress::kDone || progress == Progress::kWantRead) << to->error();
    received.append(buffer, 0, n);
  }
  EXPECT_TRUE(received == bytes);
}

}  // namespace kvorum::tls
