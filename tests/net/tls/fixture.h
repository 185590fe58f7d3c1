#pragma once
// A fixture with two sessions over a socket pair, which the test's thread drives, and their files.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "net/tls/session/session.h"
#include "tests/testing/certificates.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::tls {

// Two connected, non-blocking sockets.
class SocketPair {
 public:
  SocketPair();
  ~SocketPair();
  SocketPair(const SocketPair&) = delete;
  SocketPair& operator=(const SocketPair&) = delete;

  int server() const { return fds_[0]; }
  int client() const { return fds_[1]; }
  void CloseServer() { Close(0); }
  void CloseClient() { Close(1); }

 private:
  void Close(int which);

  int fds_[2] = {-1, -1};
};

// Holds the options and files of both sides. The server has a certificate for localhost and
// 127.0.0.1, and the client trusts its CA. The client's certificate, `client_pair`, is used only if
// a test configures it.
class TlsTest : public testing::Test {
 protected:
  TlsTest();

  // Writes a file in the test's directory and returns its path.
  std::string Write(std::string_view name, const std::string& bytes);
  void UseForServer(const CertificatePair& pair);
  void UseForClient(const CertificatePair& pair);

  // Creates new contexts, sockets and sessions from the options.
  void Connect(const std::string& server_name = "127.0.0.1");
  // Creates new sockets and sessions from the existing contexts.
  void Reconnect(const std::string& server_name = "127.0.0.1");
  // Steps both sides until neither makes progress. A side that fails closes its socket. The client
  // reads after its handshake, because a rejection may arrive only then.
  void Run();
  // Calls Connect and Run.
  void ConnectAndRun(const std::string& server_name = "127.0.0.1");

  // These return "" if that side has not failed.
  std::string ServerError() const { return server_failed_ ? server_->error() : ""; }
  std::string ClientError() const { return client_failed_ ? client_->error() : ""; }
  bool Connected() const { return server_done_ && client_done_ && !client_failed_; }

  // Sends `bytes` through the connection and expects them at the other end.
  void ExpectTransfer(Session* from, Session* to, const std::string& bytes);

  const TempDir dir_;
  const CertificateAuthority ca_{"test-ca"};
  Options server_options_;
  Options client_options_;
  std::shared_ptr<Context> server_context_;
  std::shared_ptr<Context> client_context_;
  std::unique_ptr<SocketPair> sockets_;
  std::unique_ptr<Session> server_;
  std::unique_ptr<Session> client_;
  bool server_done_ = false;
  bool server_failed_ = false;
  bool client_done_ = false;
  bool client_failed_ = false;

 private:
  bool StepServer();
  bool StepClient();
};

}  // namespace kvorum::tls
