#include "api/http/gateway/websocket.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>

#include "tests/api/front_end_fixture.h"
#include "tests/api/http/raw_client.h"

namespace kvorum::api {
namespace {

namespace asio = boost::asio;
namespace websocket = boost::beast::websocket;

const std::string kHandshake =
    "Host: x\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n";

// A WebSocket client that acts like a browser.
class Browser {
 public:
  Browser(const std::string& address, const std::string& path) {
    const size_t colon = address.rfind(':');
    socket_.next_layer().connect({asio::ip::make_address(address.substr(0, colon)),
                                  static_cast<uint16_t>(std::stoi(address.substr(colon + 1)))});
    socket_.handshake("x", path);
  }
  void Send(const std::string& message) { socket_.write(asio::buffer(message)); }
  // Sends `message` in frames of a few bytes.
  void SendInChunks(const std::string& message) {
    for (size_t at = 0; at < message.size(); at += 5) {
      socket_.write_some(at + 5 >= message.size(), asio::buffer(message.substr(at, 5)));
    }
  }
  std::string Read() {
    boost::beast::flat_buffer message;
    boost::system::error_code error;
    socket_.read(message, error);
    return error ? error.message() : boost::beast::buffers_to_string(message.data());
  }
  void Close() { socket_.close(websocket::close_code::normal); }
  websocket::close_code closed_with() const {
    return static_cast<websocket::close_code>(socket_.reason().code);
  }

 private:
  asio::io_context io_;
  websocket::stream<asio::ip::tcp::socket> socket_{io_};
};

class WebSocketTest : public FrontEndTest {
 protected:
  std::string Ask(const std::string& line, const std::string& headers,
                  const std::string& behind = "") {
    RawClient client = RawClient::Connect(address());
    client.Send(line + " HTTP/1.1\r\n" + headers + "\r\n" + behind);
    return client.ReadUntil("\r\n\r\n");
  }
};

TEST_F(WebSocketTest, MessagesCarryRequestsAndResponses) {
  Browser browser(address(), "/v3/watch");
  browser.Send(R"({"create_request":{"key":"YQ=="}})");
  EXPECT_EQ(browser.Read(),
            R"({"result":{"header":{"cluster_id":"9","member_id":"7","revision":"5",)"
            R"("raft_term":"3"},"created":true}})");
  browser.SendInChunks(R"({"create_request":{"key":"YQ=="}})");
  EXPECT_NE(browser.Read().find(R"("watch_id":"1","created":true)"), std::string::npos);
  browser.Close();
  server_.watches.AwaitStreams(0);
}

TEST_F(WebSocketTest, AcceptsAMessageLargerThanABodyChunk) {
  Browser browser(address(), "/v3/watch");
  const std::string key(200'000, 'A');
  browser.Send(R"({"create_request":{"key":")" + key + R"("}})");
  EXPECT_NE(browser.Read().find(R"("created":true)"), std::string::npos);
  EXPECT_EQ(server_.watches.creates().at(0).key.size(), key.size() / 4 * 3);
}

TEST_F(WebSocketTest, ClientDisconnectCancelsTheRpc) {
  {
    Browser browser(address(), "/v3/watch");
    browser.Send(R"({"create_request":{"key":"YQ=="}})");
    browser.Read();
  }
  server_.watches.AwaitStreams(0);
}

TEST_F(WebSocketTest, SendsErrorsAsMessagesAndCloses) {
  Browser browser(address(), "/v3/kv/nothing");
  EXPECT_EQ(browser.Read(), R"({"code":5,"message":"Not Found"})");
  browser.Read();
  EXPECT_EQ(browser.closed_with(), websocket::close_code::normal);
}

TEST_F(WebSocketTest, ReportsServerShutdown) {
  Browser browser(address(), "/v3beta/watch");
  browser.Send(R"({"create_request":{"key":"YQ=="}})");
  browser.Read();
  std::thread stopper([this] { front_end_->Shutdown(std::chrono::seconds(20)); });
  EXPECT_EQ(browser.Read(), R"({"error":{"code":14,"message":"etcdserver: server stopped"}})");
  browser.Read();
  EXPECT_EQ(browser.closed_with(), websocket::close_code::normal);
  stopper.join();
}

TEST_F(WebSocketTest, IncompleteUnaryRequestDoesNotBlockShutdown) {
  Browser browser(address(), "/v3/kv/put");
  browser.Send(R"({"key":"YQ=="})");
  front_end_->Shutdown(std::chrono::hours(1));
  server_.Stop();
  front_end_->Join();
  EXPECT_TRUE(server_.proposals().empty());
}

TEST_F(WebSocketTest, Handshakes) {
  const std::string agreed = Ask("GET /v3/watch", kHandshake);
  EXPECT_EQ(agreed.substr(0, 12), "HTTP/1.1 101");
  EXPECT_NE(agreed.find("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"),
            std::string::npos);
  EXPECT_EQ(agreed.find("Sec-WebSocket-Protocol"), std::string::npos);
  EXPECT_NE(Ask("GET /v3/watch", kHandshake + "Sec-WebSocket-Protocol: Bearer, abc\r\n")
                .find("Sec-WebSocket-Protocol: Bearer\r\n"),
            std::string::npos);

  EXPECT_EQ(Ask("POST /v3/watch", kHandshake).substr(0, 12), "HTTP/1.1 405");
  EXPECT_EQ(Ask("GET /v3/watch", kHandshake, "too early").substr(0, 12), "HTTP/1.1 400");
  EXPECT_EQ(Ask("GET /v3/watch", kHandshake + "Content-Length: 1\r\n", "x").substr(0, 12),
            "HTTP/1.1 400");
  const std::string no_key =
      "Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n";
  const std::string refused = Ask("GET /v3/watch", no_key);
  EXPECT_EQ(refused.substr(0, 12), "HTTP/1.1 400");
  EXPECT_NE(refused.find("Sec-Websocket-Version: 13\r\n"), std::string::npos);
  EXPECT_EQ(Ask("GET /v3/watch", no_key + "Sec-WebSocket-Key: c2hvcnQ=\r\n").substr(0, 12),
            "HTTP/1.1 400");
  EXPECT_EQ(Ask("GET /version", kHandshake).substr(0, 12), "HTTP/1.1 200");
}

TEST(RequestOfWebSocketTest, ForwardsOnlyTheToken) {
  const auto token = [](const http::Headers& headers) {
    const http::Request request =
        RequestOfWebSocket({.method = "GET", .path = "/v3/watch", .query = "", .headers = headers});
    EXPECT_EQ(request.method, "POST");
    EXPECT_LE(request.headers.size(), 1u);
    const std::string* const authorization = request.Header("authorization");
    return authorization == nullptr ? "none" : *authorization;
  };
  EXPECT_EQ(token({{"Grpc-Timeout", "1n"}, {"Authorization", "abc"}}), "abc");
  EXPECT_EQ(token({{"authorization", "Bearer abc"}}), "Bearer abc");
  EXPECT_EQ(token({{"Authorization", "Basic eDp5"}, {"Cookie", "token=def"}}), "Bearer def");
  EXPECT_EQ(token({{"Sec-WebSocket-Protocol", "Bearer, abc"}}), "Bearer abc");
  EXPECT_EQ(token({{"Sec-WebSocket-Protocol", "Bearer,abc"}}), "Bearer abc");
  EXPECT_EQ(token({{"Sec-WebSocket-Protocol", "json"}}), "none");
  EXPECT_EQ(token({{"Cookie", "a=b; token=def; c=d"}, {"Sec-WebSocket-Protocol", "Bearer, abc"}}),
            "Bearer def");
}

}  // namespace
}  // namespace kvorum::api
