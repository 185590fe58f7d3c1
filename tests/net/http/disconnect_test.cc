// A client may disappear at any point of an exchange, and its socket must then be closed.

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include "net/http/linger.h"
#include "net/http/server.h"
#include "net/http/socket.h"

namespace kvorum::http {
namespace {

// Runs a server on the test's thread, with one TCP connection.
class DisconnectTest : public testing::Test {
 protected:
  static constexpr char kGet[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";

  void SetUp() override {
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof(address);
    ASSERT_EQ(bind(listener, generic, length), 0);
    ASSERT_EQ(listen(listener, 1), 0);
    ASSERT_EQ(getsockname(listener, generic, &length), 0);
    ASSERT_EQ(connect(client_, generic, length), 0);
    stream_.emplace(*AdoptSocket(io_, accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)));
    close(listener);
  }
  ~DisconnectTest() override {
    if (client_ >= 0) close(client_);
    if (server_) server_->CloseAll();
    if (exchange_ != nullptr) exchange_->End();
    io_.poll();
  }

  // Runs the event loop until `done` returns true. Returns false after 20 s.
  bool RunUntil(const std::function<bool()>& done) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!done() && io_.run_one_until(deadline) > 0) {
    }
    return done();
  }
  void Send(const std::string& bytes) {
    ASSERT_EQ(send(client_, bytes.data(), bytes.size(), 0), static_cast<ssize_t>(bytes.size()));
  }
  // Sends `request` and waits until the handler has it.
  void Begin(const std::string& request, Duration reset_check_interval = std::chrono::hours(1)) {
    server_.emplace([this](std::shared_ptr<Exchange> exchange) { exchange_ = std::move(exchange); },
                    ServerOptions{.reset_check_interval = reset_check_interval});
    server_->Serve(*std::move(stream_));
    Send(request);
    ASSERT_TRUE(RunUntil([&] { return exchange_ != nullptr; }));
  }
  void OpenWebSocket(Duration reset_check_interval = std::chrono::hours(1)) {
    Begin("GET / HTTP/1.1\r\nHost: x\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
          reset_check_interval);
    exchange_ = exchange_->OpenWebSocket(Request(), {});
    io_.poll();
  }
  void Reset() {
    const linger abort = {.l_onoff = 1, .l_linger = 0};
    setsockopt(client_, SOL_SOCKET, SO_LINGER, &abort, sizeof(abort));
    close(std::exchange(client_, -1));
  }
  // Starts a write that is larger than the socket buffers.
  void StartBlockedWrite() {
    exchange_->StartResponse(kOk, {});
    exchange_->Write(std::string(64 << 20, 'x'), [this](const Status& status) { sent_ = status; });
    io_.poll();
    ASSERT_FALSE(sent_.has_value());
  }
  void ExpectWriteFails() {
    ASSERT_TRUE(RunUntil([&] { return sent_.has_value(); }));
    EXPECT_FALSE(std::exchange(sent_, std::nullopt)->ok());
  }
  void ExpectGoneAfterReset() {
    exchange_->OnGone([this] { gone_ = true; });
    io_.poll();
    EXPECT_FALSE(gone_);
    Reset();
    EXPECT_TRUE(RunUntil([&] { return gone_; }));
  }
  void EndAndExpectNothingRemains() {
    std::exchange(exchange_, nullptr)->End();
    const ServerState& state = *server_->state();
    EXPECT_TRUE(RunUntil([&] { return state.connections == 0; }));
    EXPECT_EQ(state.open_sockets, 0);
    EXPECT_EQ(state.exchanges, 0);
  }

  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  int client_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::optional<tls::Stream> stream_;
  std::optional<Server> server_;
  std::shared_ptr<Exchange> exchange_;
  std::optional<Status> sent_;
  bool gone_ = false;
};

TEST_F(DisconnectTest, EveryOperationOnADeadStreamFails) {
  std::string bytes(64 << 20, 'x');
  std::optional<tls::Stream::Error> result;
  const auto done = [&](tls::Stream::Error error, size_t) { result = error; };
  const auto fails = [&] {
    return RunUntil([&] { return result.has_value(); }) &&
           std::exchange(result, std::nullopt)->failed();
  };
  stream_->async_write_some(boost::asio::buffer(bytes), done);  // Fills the socket.
  ASSERT_FALSE(fails());
  stream_->async_write_some(boost::asio::buffer(bytes), done);
  Reset();
  ASSERT_TRUE(fails());
  for (int i = 0; i < 3; ++i) {
    stream_->async_write_some(boost::asio::buffer(bytes), done);
    ASSERT_TRUE(fails());
    stream_->async_read_some(boost::asio::buffer(bytes), done);
    ASSERT_TRUE(fails());
  }
}

// Otherwise a slow link would look like a dead one, because a write would time out.
TEST_F(DisconnectTest, APeerSocketIsWritableAgainAfterLittleProgress) {
  const int fd = stream_->socket().native_handle();
  SetPeerSocketOptions(fd);
  const std::string bytes(64 << 10, 'x');
  while (send(fd, bytes.data(), bytes.size(), MSG_DONTWAIT) > 0) {
  }
  EXPECT_LT(PendingOutput::Of(fd, 0).unacknowledged_bytes, size_t{1} << 20);
}

TEST_F(DisconnectTest, DuringAWrite) {
  Begin(kGet);
  StartBlockedWrite();
  Reset();
  ExpectWriteFails();
  EXPECT_EQ(server_->state()->open_sockets, 0);
  exchange_->Write("an error message", [this](const Status& status) { sent_ = status; });
  ExpectWriteFails();
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, AfterBytesThatCameWithTheRequest) {
  Begin(std::string(kGet) + "\r\n", std::chrono::milliseconds(1));
  ExpectGoneAfterReset();
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, AfterBytesThatFollowedTheRequest) {
  Begin(kGet, std::chrono::milliseconds(1));
  Send(kGet);
  ExpectGoneAfterReset();
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, BeforeTheHandlerReadsTheBody) {
  Begin("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{", std::chrono::milliseconds(1));
  ExpectGoneAfterReset();
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, BeforeTheHandlerRegistersItsCallback) {
  Begin(std::string(kGet) + kGet, std::chrono::milliseconds(1));
  Reset();
  ASSERT_TRUE(RunUntil([&] { return server_->state()->open_sockets == 0; }));
  exchange_->OnGone([this] { gone_ = true; });
  EXPECT_TRUE(RunUntil([&] { return gone_; }));
  EndAndExpectNothingRemains();
  EXPECT_EQ(exchange_, nullptr) << "the pipelined request was started";
}

TEST_F(DisconnectTest, AHalfCloseAfterPipelinedRequestsCancelsNothing) {
  Begin(std::string(kGet) + kGet, Duration::zero());
  exchange_->OnGone([this] { gone_ = true; });
  shutdown(client_, SHUT_WR);
  for (int i = 0; i < 100; ++i) io_.run_one();
  EXPECT_FALSE(gone_);
  std::exchange(exchange_, nullptr)->Respond(Reply());
  EXPECT_TRUE(RunUntil([&] { return exchange_ != nullptr; }));
}

TEST_F(DisconnectTest, DuringAWebSocketWrite) {
  OpenWebSocket();
  StartBlockedWrite();
  Reset();
  ExpectWriteFails();
  EXPECT_EQ(server_->state()->open_sockets, 0);
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, OfAWebSocketThatIsNotBeingRead) {
  OpenWebSocket(std::chrono::milliseconds(1));
  ExpectGoneAfterReset();
  EndAndExpectNothingRemains();
}

TEST_F(DisconnectTest, EndAbortsABlockedWebSocketWrite) {
  OpenWebSocket();
  StartBlockedWrite();
  EndAndExpectNothingRemains();
  ExpectWriteFails();
}

}  // namespace
}  // namespace kvorum::http
