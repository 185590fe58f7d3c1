// Tests Stream with Asio and Beast, with and without TLS.

#include "net/tls/session/stream.h"

#include <gmock/gmock.h>

#include <memory>
#include <optional>
#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

#include "net/tls/session/material.h"
#include "tests/net/tls/fixture.h"

namespace kvorum::tls {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;

std::string Pattern(size_t size) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 131 >> 7);
  return bytes;
}

class StreamTest : public TlsTest {
 protected:
  // Wraps the sockets in streams, which also get the sessions if `with_tls` is set.
  void MakeStreams(bool with_tls) {
    Connect();
    for (auto* const stream : {&a_, &b_}) {
      const int fd = dup(stream == &a_ ? sockets_->server() : sockets_->client());
      Stream::Socket socket(io_);
      socket.assign(asio::generic::stream_protocol(AF_UNIX, 0), fd);
      stream->emplace(std::move(socket));
    }
    sockets_.reset();
    if (with_tls) Handshakes();
  }

  void Handshakes() {
    const int server_fd = a_->socket().native_handle();
    const int client_fd = b_->socket().native_handle();
    a_->Handshake(*Session::NewServer(server_context_.get(), server_fd),
                  [](Stream::Error error) { EXPECT_FALSE(error) << error.message(); });
    b_->Handshake(*Session::NewClient(client_context_.get(), client_fd, "localhost"),
                  [](Stream::Error error) { EXPECT_FALSE(error) << error.message(); });
    Loop();
  }

  void Loop() {
    io_.restart();
    io_.run();
  }

  // Both sides send at the same time.
  void ExpectExchange(size_t bytes) {
    const std::string from_a = Pattern(bytes);
    const std::string from_b = Pattern(bytes + 1);
    std::string at_a(from_b.size(), '\0');
    std::string at_b(from_a.size(), '\0');
    int done = 0;
    const auto count = [&done](Stream::Error error, size_t) {
      EXPECT_FALSE(error) << error.message();
      ++done;
    };
    asio::async_write(*a_, asio::buffer(from_a), count);
    asio::async_write(*b_, asio::buffer(from_b), count);
    asio::async_read(*a_, asio::buffer(at_a), count);
    asio::async_read(*b_, asio::buffer(at_b), count);
    Loop();
    EXPECT_EQ(done, 4);
    EXPECT_TRUE(at_a == from_b);
    EXPECT_TRUE(at_b == from_a);
  }

  asio::io_context io_;
  std::optional<Stream> a_;
  std::optional<Stream> b_;
};

TEST_F(StreamTest, PlainBytesTravelBothWaysAtOnce) {
  MakeStreams(false);
  EXPECT_EQ(a_->session(), nullptr);
  ExpectExchange(3'000'000);
}

TEST_F(StreamTest, MegabytesTravelBothWaysAtOnceInTls) {
  MakeStreams(true);
  ExpectExchange(1);
  ExpectExchange(5'000'000);
}

TEST_F(StreamTest, AnEofThatArrivedWithTheLastBytesIsNotMissed) {
  MakeStreams(true);
  ASSERT_EQ(a_->TryWrite({asio::buffer("last", 4)}), 4);
  a_->socket().close();
  std::string bytes(100, '\0');
  b_->async_read_some(asio::buffer(bytes), [](Stream::Error, size_t n) { EXPECT_EQ(n, 4); });
  Loop();
  EXPECT_TRUE(b_->session()->exhausted());
  Stream::Error end;
  b_->async_read_some(asio::buffer(bytes), [&](Stream::Error error, size_t) { end = error; });
  Loop();
  EXPECT_EQ(end, asio::error::eof);
}

// A context whose reload lasts until the test finishes it.
class ReloadingContext : public Context {
 public:
  explicit ReloadingContext(Context* real) : real_(real) {}

  const Options& options() const override { return real_->options(); }
  StatusOr<std::shared_ptr<const Material>> ForServer() override {
    return std::make_shared<const Material>(Material{.server = true, .reload = reload_});
  }
  StatusOr<std::shared_ptr<const Material>> ForClient() override { return real_->ForClient(); }

  void Finish() {
    reload_->result.server = real_->ForServer();
    reload_->done.Notify();
  }

 private:
  Context* const real_;
  const std::shared_ptr<Reload> reload_ = std::make_shared<Reload>();
};

TEST_F(StreamTest, AHandshakeWaitsForAReloadWithoutBlockingTheLoop) {
  MakeStreams(false);
  ReloadingContext context(server_context_.get());
  std::optional<Stream::Error> result;
  a_->Handshake(*Session::NewServer(&context, a_->socket().native_handle()),
                [&result](Stream::Error error) { result = error; });
  b_->Handshake(
      *Session::NewClient(client_context_.get(), b_->socket().native_handle(), "localhost"),
      [](Stream::Error error) { EXPECT_FALSE(error) << error.message(); });
  for (int handlers = 0; handlers < 4; ++handlers) io_.run_one();
  EXPECT_FALSE(result.has_value());
  context.Finish();
  Loop();
  EXPECT_EQ(result, Stream::Error());
  ExpectExchange(1);
}

TEST_F(StreamTest, CloseEndsTheWaitForAReload) {
  MakeStreams(false);
  ReloadingContext context(server_context_.get());
  Stream::Error result;
  a_->Handshake(*Session::NewServer(&context, a_->socket().native_handle()),
                [&result](Stream::Error error) { result = error; });
  a_->Close();
  Loop();
  EXPECT_EQ(result, asio::error::operation_aborted);
}

TEST_F(StreamTest, BeastSpeaksHttpOverIt) {
  MakeStreams(true);
  http::request<http::string_body> request(http::verb::post, "/raft/snapshot", 11);
  request.body() = Pattern(2'000'000);
  request.prepare_payload();
  http::response<http::string_body> response(http::status::ok, 11);
  response.body() = Pattern(1'000'000);
  response.prepare_payload();

  boost::beast::flat_buffer server_buffer;
  boost::beast::flat_buffer client_buffer;
  http::request_parser<http::string_body> received;
  http::response_parser<http::string_body> parsed;
  received.body_limit(boost::none);
  parsed.body_limit(boost::none);
  http::async_write(*b_, request, [&](Stream::Error error, size_t) {
    ASSERT_FALSE(error) << error.message();
    http::async_read(*b_, client_buffer, parsed,
                     [](Stream::Error error, size_t) { EXPECT_FALSE(error) << error.message(); });
  });
  http::async_read(*a_, server_buffer, received, [&](Stream::Error error, size_t) {
    ASSERT_FALSE(error) << error.message();
    http::async_write(*a_, response,
                      [](Stream::Error error, size_t) { EXPECT_FALSE(error) << error.message(); });
  });
  Loop();
  EXPECT_TRUE(received.get().body() == request.body());
  EXPECT_TRUE(parsed.get().body() == response.body());
}

TEST_F(StreamTest, SmallBuffersOfOneWriteAreOneRecord) {
  MakeStreams(true);
  const std::string head = "HTTP/1.1 200 OK\r\n\r\n";
  const std::string body = "{}";
  size_t written = 0;
  std::array<asio::const_buffer, 3> chunks{asio::buffer(head), asio::const_buffer(),
                                           asio::buffer(body)};
  a_->async_write_some(chunks, [&](Stream::Error error, size_t n) {
    EXPECT_FALSE(error);
    written = n;
  });
  Loop();
  EXPECT_EQ(written, head.size() + body.size());
  std::string received(100, '\0');
  b_->async_read_some(asio::buffer(received), [&](Stream::Error error, size_t n) {
    EXPECT_FALSE(error);
    received.resize(n);
  });
  Loop();
  EXPECT_EQ(received, head + body);
}

TEST_F(StreamTest, CloseCompletesThePeersRead) {
  MakeStreams(true);
  Stream::Error end;
  char byte;
  b_->async_read_some(asio::buffer(&byte, 1), [&](Stream::Error error, size_t) { end = error; });
  asio::post(io_, [&] { a_->Close(); });
  Loop();
  EXPECT_EQ(end, asio::error::eof);
}

TEST_F(StreamTest, CloseCancelsALocalRead) {
  MakeStreams(true);
  Stream::Error end;
  char byte;
  a_->async_read_some(asio::buffer(&byte, 1), [&](Stream::Error error, size_t) { end = error; });
  asio::post(io_, [&] { a_->Close(); });
  Loop();
  EXPECT_EQ(end, asio::error::operation_aborted);
}

TEST_F(StreamTest, CloseCancelsAStalledHandshake) {
  MakeStreams(false);
  Stream::Error end;
  a_->Handshake(*Session::NewServer(server_context_.get(), a_->socket().native_handle()),
                [&](Stream::Error error) { end = error; });
  asio::post(io_, [&] { asio::post(io_, [&] { a_->Close(); }); });
  Loop();
  EXPECT_EQ(end, asio::error::operation_aborted);
}

TEST_F(StreamTest, FailedHandshakeReportsTheReason) {
  MakeStreams(false);
  Stream::Error end;
  a_->Handshake(*Session::NewServer(server_context_.get(), a_->socket().native_handle()),
                [&](Stream::Error error) { end = error; });
  EXPECT_EQ(b_->TryWrite({boost::asio::buffer("GET /health HTTP/1.1\r\n\r\n", 24)}), 24u);
  Loop();
  EXPECT_EQ(end, Stream::kTlsFailed());
  EXPECT_EQ(a_->session()->error(), "tls: first record does not look like a TLS handshake");
}

TEST_F(StreamTest, TryWriteAcceptsAsMuchAsFits) {
  MakeStreams(true);
  const std::string bytes = Pattern(50'000'000);
  size_t sent = 0;
  while (const size_t n = a_->TryWrite({asio::buffer(bytes) + sent})) sent += n;
  ASSERT_GT(sent, 0u);
  ASSERT_LT(sent, bytes.size());
  std::string received(bytes.size(), '\0');
  int done = 0;
  asio::async_write(*a_, asio::buffer(bytes) + sent, [&](Stream::Error error, size_t) {
    EXPECT_FALSE(error);
    ++done;
  });
  asio::async_read(*b_, asio::buffer(received), [&](Stream::Error error, size_t) {
    EXPECT_FALSE(error);
    ++done;
  });
  Loop();
  EXPECT_EQ(done, 2);
  EXPECT_TRUE(received == bytes);
}

}  // namespace
}  // namespace kvorum::tls
