#pragma once
// A raw TLS client for sending arbitrary bytes to a server.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <cerrno>
#include <memory>
#include <string>
#include <utility>

#include "net/tls/session/context.h"
#include "net/tls/session/session.h"
#include "tests/api/http/raw_client.h"

namespace kvorum::api {

class TlsClient {
 public:
  // `options` configures the client. `client_alpn` lists the protocols that it offers.
  TlsClient(const std::string& address, const tls::Options& options)
      : fd_(RawClient::Connect(address).Release()) {
    fcntl(fd_, F_SETFL, fcntl(fd_, F_GETFL) | O_NONBLOCK);
    auto context = tls::Context::New(options);
    EXPECT_TRUE(context.ok()) << context.status();
    context_ = *context;
    auto session = tls::Session::NewClient(context_.get(), fd_, "127.0.0.1");
    EXPECT_TRUE(session.ok()) << session.status();
    session_ = *std::move(session);
    while (Wait(session_->Handshake())) {
    }
  }
  ~TlsClient() { close(fd_); }
  TlsClient(const TlsClient&) = delete;

  void Send(const std::string& bytes) {
    size_t sent = 0;
    while (sent < bytes.size()) {
      size_t n = 0;
      const auto progress = session_->Write(bytes.data() + sent, bytes.size() - sent, &n);
      sent += n;
      if (progress != tls::Progress::kDone && !Wait(progress)) return;
    }
  }
  void End() {
    session_->SendEnd();
    shutdown(fd_, SHUT_WR);
  }
  // Returns at least one byte, or "" at the end of the stream.
  std::string ReadSome() {
    std::string bytes(65536, '\0');
    for (;;) {
      size_t n = 0;
      const auto progress = session_->Read(bytes.data(), bytes.size(), &n);
      if (progress == tls::Progress::kDone) return bytes.substr(0, n);
      if (!Wait(progress)) return "";
    }
  }
  // Reads until `text` arrives or the stream ends, and returns the bytes read.
  std::string ReadUntil(const std::string& text) {
    std::string all;
    while (all.find(text) == std::string::npos) {
      const std::string more = ReadSome();
      if (more.empty()) break;
      all += more;
    }
    return all;
  }
  std::string ReadAll() { return ReadUntil(std::string(1, '\0') + "never sent"); }

  // Waits until the server closes the socket, which may be later than its TLS alert.
  void AwaitClosed() {
    char bytes[4096];
    pollfd wait = {.fd = fd_, .events = POLLIN, .revents = 0};
    ssize_t n = 1;
    while (n > 0 || (n < 0 && errno == EAGAIN)) {
      ASSERT_EQ(poll(&wait, 1, 20000), 1) << "the server does not close";
      n = recv(fd_, bytes, sizeof(bytes), 0);
    }
  }

  tls::Session& session() { return *session_; }

 private:
  // Waits for the socket if `progress` requires it. Returns true if the caller should retry.
  bool Wait(tls::Progress progress) {
    using tls::Progress;
    if (progress != Progress::kWantRead && progress != Progress::kWantWrite) return false;
    pollfd wait = {.fd = fd_,
                   .events = static_cast<short>(progress == Progress::kWantRead ? POLLIN : POLLOUT),
                   .revents = 0};
    return poll(&wait, 1, 20000) > 0;
  }

  const int fd_;
  std::shared_ptr<tls::Context> context_;
  std::unique_ptr<tls::Session> session_;
};

}  // namespace kvorum::api
