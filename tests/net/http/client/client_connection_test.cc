#include "net/http/client/client_connection.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <memory>
#include <string>

#include "net/http/client/proxy_selector.h"
#include "net/http/listen.h"
#include "tests/server/peer/raw_http.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/no_more_threads.h"

namespace kvorum::http {
namespace {

constexpr Duration kWaitTimeout = std::chrono::minutes(2);

// Resolves a few names to loopback addresses. "silent" gets no answer before the test ends.
class ClientConnectionTest : public testing::Test {
 protected:
  ~ClientConnectionTest() override { end_->Notify(); }

  std::future<Status> Connect(const std::string& host, Duration timeout) {
    const std::string& address = listener_.address();
    return ConnectTo(host + address.substr(address.find(':')), timeout);
  }
  std::future<Status> ConnectTo(const std::string& address, Duration timeout) {
    const auto url = http::ParseEndpointUrl("http://" + address);
    const auto connected = std::make_shared<std::promise<Status>>();
    io_.loop().Post([this, url, timeout, connected] {
      const auto connection =
          http::ClientConnection::New(&io_.loop(), {.resolver = resolver_, .proxies = proxies_});
      connection->Connect(*url, timeout, [this, connection, connected](const Status& status) {
        refused_ = connection->refused();
        connected->set_value(status);
      });
    });
    return connected->get_future();
  }
  void SetProxy(const std::string& value, bool enabled = true) {
    const http::ProxyRules rules(
        [&](const std::string& name) { return name == "HTTP_PROXY" ? value : ""; });
    proxies_ = std::make_shared<http::ProxySelector>(rules, enabled);
  }

  std::shared_ptr<http::ProxySelector> proxies_;
  bool refused_ = false;
  const std::shared_ptr<absl::Notification> end_ = std::make_shared<absl::Notification>();
  const std::shared_ptr<http::Resolver> resolver_ = std::make_shared<http::Resolver>(
      [end = end_](const std::string& host) -> http::Resolver::Found {
        if (host == "silent") end->WaitForNotification();
        if (host == "two") {
          return {.error = {},
                  .addresses = {boost::asio::ip::make_address("127.0.0.2"),
                                boost::asio::ip::make_address("127.0.0.1")}};
        }
        if (host != "silent" && host != "other")
          return {.error = boost::asio::error::host_not_found};
        return {.error = {}, .addresses = {boost::asio::ip::make_address("127.0.0.1")}};
      });
  server::peer::RawListener listener_;
  http::IoThread io_{"test"};
};

TEST_F(ClientConnectionTest, StalledLookupDoesNotBlockOthers) {
  auto silent = Connect("silent", kWaitTimeout);
  EXPECT_OK(Connect("other", kWaitTimeout).get());
  io_.Stop();
  EXPECT_CODE(kCancelled, silent.get());
}

TEST_F(ClientConnectionTest, LookupFailsIfNoThreadCanBeStarted) {
  const NoMoreThreads full;
  EXPECT_CODE(kUnavailable, Connect("other", kWaitTimeout).get());
}

TEST_F(ClientConnectionTest, LookupCountsTowardTheConnectTimeout) {
  EXPECT_CODE(kDeadlineExceeded, Connect("silent", std::chrono::milliseconds(1)).get());
}

TEST_F(ClientConnectionTest, EverySpellingOfAnAddressIsDialedWithoutALookup) {
  for (const char* host : {"", "[::ffff:127.0.0.1]", "[::FFFF:7f00:1]", "u:p,q@127.0.0.1"}) {
    EXPECT_OK(Connect(host, kWaitTimeout).get()) << host;
  }
}

TEST_F(ClientConnectionTest, AnAddressThatDropsPacketsLeavesTimeForTheNext) {
  const std::string& address = listener_.address();
  const auto url = http::ParseEndpointUrl("http://127.0.0.2" + address.substr(address.find(':')));
  ASSERT_OK_AND_ASSIGN(const http::BoundSocket full, http::Listen(*url, false));
  // With a backlog of 0, the kernel queues one connection and drops the SYNs of further ones.
  ASSERT_EQ(listen(full.fd, 0), 0);
  EXPECT_OK(Connect("127.0.0.2", kWaitTimeout).get());
  EXPECT_OK(Connect("two", std::chrono::seconds(6)).get());
  close(full.fd);
}

TEST_F(ClientConnectionTest, ReadsABodyInLargeChunks) {
  constexpr size_t kBodyBytes = 16 << 10;
  const auto url = http::ParseEndpointUrl("http://" + listener_.address());
  const auto connection = http::ClientConnection::New(&io_.loop(), {});
  std::promise<Status> connected;
  io_.loop().Post([&] {
    connection->Connect(*url, kWaitTimeout,
                        [&](const Status& status) { connected.set_value(status); });
  });
  const std::unique_ptr<server::peer::RawConnection> server = listener_.Accept();
  ASSERT_OK(connected.get_future().get());
  server->Send("HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(kBodyBytes) + "\r\n\r\n" +
               std::string(kBodyBytes, 'x'));
  // The first chunk is the rest of the read that returned the headers.
  std::promise<size_t> second_chunk;
  const auto on_second = [&](const StatusOr<std::string_view>& chunk) {
    second_chunk.set_value(chunk.value_or("").size());
  };
  const auto on_first = [&](const StatusOr<std::string_view>& /*chunk*/) {
    connection->ReadSome(kWaitTimeout, on_second);
  };
  io_.loop().Post([&] {
    connection->ReadHead(kWaitTimeout, [&](const Status& /*status*/) {
      connection->ReadSome(kWaitTimeout, on_first);
    });
  });
  EXPECT_GT(second_chunk.get_future().get(), kBodyBytes / 2);
  io_.Stop();
}

TEST_F(ClientConnectionTest, ReturnsAllChunksThatHaveArrivedWithoutWaitingForMore) {
  const auto url = http::ParseEndpointUrl("http://" + listener_.address());
  const auto connection = http::ClientConnection::New(&io_.loop(), {});
  std::promise<Status> has_head;
  io_.loop().Post([&] {
    connection->Connect(*url, kWaitTimeout, [&](const Status& /*status*/) {
      connection->ReadHead(kWaitTimeout, [&](const Status& status) { has_head.set_value(status); });
    });
  });
  const std::unique_ptr<server::peer::RawConnection> server = listener_.Accept();
  server->Send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
  ASSERT_OK(has_head.get_future().get());
  const auto read_after = [&](const std::string& bytes) {
    server->Send(bytes);
    std::promise<std::string> read;
    io_.loop().Post([&] {
      connection->ReadSome(kWaitTimeout, [&](const StatusOr<std::string_view>& chunk) {
        read.set_value(std::string(chunk.value_or("failed")));
      });
    });
    return read.get_future().get();
  };
  EXPECT_EQ(read_after("2\r\nab\r\n1\r\nc\r\n"), "abc");
  EXPECT_EQ(read_after("1\r\nd\r\n3\r\ne"), "de");
  EXPECT_EQ(read_after("fg\r"), "fg");
  EXPECT_EQ(read_after("\nnot a size\r\n"), "failed");
  io_.Stop();
}

TEST_F(ClientConnectionTest, AProxyIsUsedAsATunnel) {
  SetProxy("a:b@" + listener_.address());
  auto connected = ConnectTo("unresolvable:2380", kWaitTimeout);
  const auto proxy = listener_.Accept();
  EXPECT_EQ(proxy->ReadUntil("\r\n\r\n"),
            "CONNECT unresolvable:2380 HTTP/1.1\r\nHost: unresolvable:2380\r\n"
            "Proxy-Authorization: Basic YTpi\r\n\r\n");
  proxy->Send("HTTP/1.0 200 Connection established\r\n\r\n");
  EXPECT_OK(connected.get());
}

TEST_F(ClientConnectionTest, FailuresOfAProxyAreNotMistakenForThoseOfTheServer) {
  SetProxy(listener_.address());
  auto denied = ConnectTo("peer:2380", kWaitTimeout);
  const auto proxy = listener_.Accept();
  proxy->Send("HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno");
  EXPECT_EQ(denied.get().message(), "dial tcp: proxy " + listener_.address() +
                                        " responded to CONNECT peer:2380 with status 403");
  EXPECT_CODE(kDeadlineExceeded, ConnectTo("peer:2380", std::chrono::milliseconds(50)).get());

  const std::string closed_port = server::peer::RawListener().address();
  SetProxy(closed_port);
  EXPECT_CODE(kUnavailable, ConnectTo("peer:2380", kWaitTimeout).get());
  EXPECT_FALSE(refused_) << "the peer would be reported as exited";
}

TEST_F(ClientConnectionTest, AnIgnoredProxyIsReportedOnce) {
  SetProxy("unresolvable:1", /*enabled=*/false);
  const auto connect = [this] { EXPECT_OK(Connect("other", kWaitTimeout).get()); };
  EXPECT_NE(LogOf(connect).find("--use-proxy-environment"), std::string::npos);
  EXPECT_EQ(LogOf(connect), "");
}

TEST(DialedUrlTest, TheZoneIsDecodedAndThePortHasADefault) {
  ASSERT_OK_AND_ASSIGN(const Url url, http::ParseEndpointUrl("https://[fe80::1%25eth0]:"));
  EXPECT_EQ(url.hostname(), "fe80::1%eth0");
  EXPECT_EQ(http::HostHeader(url), "[fe80::1]:443");
  EXPECT_EQ(http::TlsServerName(url), "fe80::1");
  EXPECT_EQ(http::DialPort(*http::ParseEndpointUrl("http://a:")), "80");
}

TEST(EndpointUrlTest, KeepsTheTextAsGiven) {
  ASSERT_OK_AND_ASSIGN(const Url url, http::ParseEndpointUrl("HTTPS://a:1"));
  EXPECT_EQ(url.text, "HTTPS://a:1");
  EXPECT_TRUE(url.is_secure());
  EXPECT_EQ(url.port(), "1");
}

TEST(EndpointUrlTest, UnixSocketNameIsNotATcpAddress) {
  ASSERT_OK_AND_ASSIGN(const Url url, http::ParseEndpointUrl("unixs://name:99999"));
  EXPECT_EQ(url.socket_path(), "name:99999");
  EXPECT_EQ(http::DialPort(url), "443");
  EXPECT_EQ(http::HostHeader(url), "localhost");
  EXPECT_EQ(http::TlsServerName(url), "name");
  EXPECT_EQ(http::TlsServerName(*http::ParseEndpointUrl("unixs:///run/a")), "localhost");
  EXPECT_FALSE(http::ParseEndpointUrl("unix://").ok());
}

TEST_F(ClientConnectionTest, DoesNotTruncateAnInvalidPort) {
  const std::string& address = listener_.address();
  const int port = std::stoi(address.substr(address.find(':') + 1));
  for (const std::string host : {"127.0.0.1:", "other:"}) {
    const std::string beyond = std::to_string(port + 65536);
    EXPECT_EQ(ConnectTo(host + beyond, kWaitTimeout).get(),
              absl::UnavailableError("dial tcp: address " + beyond + ": invalid port"));
  }
}

}  // namespace
}  // namespace kvorum::http
