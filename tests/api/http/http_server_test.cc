#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>

#include "net/http/server.h"
#include "net/http/server_connection.h"
#include "tests/api/http/http_fixture.h"

namespace kvorum::api {
namespace {

using State = http::BodyChunk::State;

std::string Body(const std::string& response) {
  const size_t end = response.find("\r\n\r\n");
  return end == std::string::npos ? "" : response.substr(end + 4);
}

class HttpServerTest : public HttpTest {
 protected:
  HttpServerTest() {
    OnHttpThread([this] {
      router_.Mount("/echo/", [](auto exchange) { EchoWhole(exchange); });
      router_.Mount("/pieces/", [](auto exchange) {
        exchange->StartResponse(200, {{"Content-Type", "text/plain"}});
        EchoChunks(exchange);
      });
      router_.Mount("/path/", [](auto exchange) {
        http::Reply reply;
        reply.body = exchange->request().path + "?" + exchange->request().query;
        exchange->Respond(std::move(reply));
      });
    });
  }
};

TEST_F(HttpServerTest, ReadsABodyWithContentLength) {
  const std::string response = Talk(
      "POST /echo/ HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
      "Content-Length: 5\r\n\r\nhello");
  EXPECT_EQ(response.substr(0, 17), "HTTP/1.1 200 OK\r\n");
  EXPECT_NE(response.find("\r\nContent-Length: 5\r\n"), std::string::npos);
  EXPECT_NE(response.find("\r\nConnection: close\r\n"), std::string::npos);
  EXPECT_NE(response.find("\r\nDate: "), std::string::npos);
  EXPECT_EQ(Body(response), "hello");
}

TEST_F(HttpServerTest, ReadsAChunkedBodyLargerThanOneChunk) {
  const std::string large(3 * http::kChunkBytes + 17, 'x');
  const std::string response = Talk(
      "POST /echo/ HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
      "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n30011\r\n" +
      large + "\r\n0\r\n\r\n");
  EXPECT_EQ(Body(response), "abc" + large);
}

TEST_F(HttpServerTest, RespondsToChunksWhileTheBodyIsStreaming) {
  RawClient client = Connect();
  client.Send("POST /pieces/ HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n");
  EXPECT_EQ(Body(client.ReadUntil("[a]\r\n")), "3\r\n[a]\r\n");
  client.Send("2\r\nbc\r\n");
  EXPECT_EQ(client.ReadUntil("[bc]\r\n"), "4\r\n[bc]\r\n");
  client.Send("0\r\n\r\n");
  EXPECT_EQ(client.ReadAll(), "2\r\n[]\r\n0\r\n\r\n");
}

TEST_F(HttpServerTest, Http10ResponsesAreNotChunked) {
  const std::string response = Talk("POST /pieces/ HTTP/1.0\r\nContent-Length: 2\r\n\r\nab");
  EXPECT_EQ(response.substr(0, 17), "HTTP/1.0 200 OK\r\n");
  EXPECT_EQ(response.find("Transfer-Encoding"), std::string::npos);
  EXPECT_EQ(Body(response), "[ab]");
}

TEST_F(HttpServerTest, Sends100ContinueWhenExpected) {
  RawClient client = Connect();
  client.Send(
      "POST /echo/ HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
  EXPECT_EQ(client.ReadUntil("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  client.Send("hi");
  EXPECT_EQ(Body(client.ReadUntil("hi")), "hi");
}

TEST_F(HttpServerTest, DrainsAnUnreadBodyAndReusesTheConnection) {
  RawClient client = Connect();
  client.Send("POST /path/a HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n" +
              std::string(100000, 'x') + "GET /path/b HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_EQ(Body(client.ReadUntil("/path/a?")), "/path/a?");
  EXPECT_EQ(Body(client.ReadUntil("/path/b?")), "/path/b?");
}

TEST_F(HttpServerTest, ClosesTheConnectionIfTheBodyIsTooLargeToDrain) {
  const size_t size = 2 * http::kDrainBytes + 4 * http::kChunkBytes;
  const std::string response = Talk(
      "POST /path/a HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999\r\n"
      "\r\n" +
      std::string(size, 'x'));
  EXPECT_EQ(Body(response), "/path/a?");
  EXPECT_NE(response.find("Connection: close"), std::string::npos);
}

TEST_F(HttpServerTest, DoesNotWaitForABodyWithout100Continue) {
  const std::string response =
      Talk("POST /path/a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n");
  EXPECT_EQ(Body(response), "/path/a?");
}

TEST_F(HttpServerTest, ReportsTruncatedAndMalformedBodies) {
  RawClient client = Connect();
  client.Send("POST /echo/ HTTP/1.1\r\nHost: x\r\nContent-Length: 50\r\n\r\nhello");
  client.HalfClose();
  EXPECT_EQ(Body(client.ReadAll()), "broken");
  EXPECT_EQ(Body(Talk("POST /echo/ HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                      "zz\r\nhello\r\n")),
            "broken");
}

TEST_F(HttpServerTest, PathsAreDecoded) {
  EXPECT_EQ(Body(Talk("GET /path/%41%2fb?c%41 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")),
            "/path/A/b?c%41");
  EXPECT_EQ(Body(Talk("GET http://x:1/path/a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")),
            "/path/a?");
}

TEST_F(HttpServerTest, RejectsMalformedHeaders) {
  EXPECT_EQ(Talk("GET /path/%4 HTTP/1.1\r\nHost: x\r\n\r\n").substr(0, 26),
            "HTTP/1.1 400 Bad Request\r\n");
  EXPECT_EQ(Talk("garbage without any sense\r\n\r\n").substr(0, 26),
            "HTTP/1.1 400 Bad Request\r\n");
  const std::string large = "A: " + std::string(http::ServerOptions().head_bytes, 'a');
  EXPECT_EQ(Talk("GET / HTTP/1.1\r\nHost: x\r\n" + large).substr(0, 12), "HTTP/1.1 431");
  EXPECT_EQ(Talk("POST /echo/ HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n").substr(0, 12),
            "HTTP/1.1 400");
}

// Beast's field container would throw at 64 KiB.
TEST_F(HttpServerTest, FieldsAndTrailersMayBeLong) {
  RawClient other = Connect();
  other.Send("GET /path/a HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_EQ(Body(other.ReadUntil("/path/a?")), "/path/a?");
  for (const size_t size : {65'533, 65'534, 70'000}) {
    const std::string large = "A: " + std::string(size, 'x') + "\r\n";
    EXPECT_EQ(
        Body(Talk("GET /path/b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" + large + "\r\n")),
        "/path/b?");
    EXPECT_EQ(Body(Talk("POST /echo/ HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
                        "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n" +
                        large + "\r\n")),
              "abc");
  }
  other.Send("GET /path/c HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_EQ(Body(other.ReadUntil("/path/c?")), "/path/c?");
}

TEST_F(HttpServerTest, RequiresAHostHeader) {
  EXPECT_EQ(Talk("GET /path/a HTTP/1.1\r\n\r\n"),
            "HTTP/1.1 400 Bad Request: missing required Host header\r\n"
            "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"
            "400 Bad Request: missing required Host header");
  EXPECT_EQ(Body(Talk("GET /path/a HTTP/1.0\r\n\r\n")), "/path/a?");
}

TEST_F(HttpServerTest, RejectsOtherExpectHeaders) {
  EXPECT_EQ(Talk("POST /echo/ HTTP/1.1\r\nHost: x\r\nExpect: 200-ok\r\n\r\n"),
            "HTTP/1.1 417 Expectation Failed\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
}

TEST_F(HttpServerTest, RedirectsNonCanonicalPaths) {
  const auto location = [this](const std::string& path) {
    const std::string response =
        Talk("POST " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    const size_t at = response.find("Location: ");
    return at == std::string::npos ? ""
                                   : response.substr(at + 10, response.find("\r\n", at) - at - 10);
  };
  EXPECT_EQ(location("/path//a?b=//"), "/path/a?b=//");
  EXPECT_EQ(location("/path/./b/../a"), "/path/a");
  EXPECT_EQ(location("/../path"), "/path/");
  EXPECT_EQ(location("/path"), "/path/");
  EXPECT_EQ(location("/path/"), "");
  EXPECT_EQ(location("/path/a/"), "");
  EXPECT_EQ(location("/nothing"), "");
  EXPECT_EQ(Body(Talk("GET /path HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")),
            "<a href=\"/path/\">Temporary Redirect</a>.\n\n");
  EXPECT_EQ(location("//%3Cb%3E%0d%0aX:%20%22"), "/%3Cb%3E%0D%0AX:%20%22");
  EXPECT_EQ(Body(Talk("GET //%3Cb%3E?a&'b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")),
            "<a href=\"/%3Cb%3E?a&amp;&#39;b\">Temporary Redirect</a>.\n\n");
}

TEST_F(HttpServerTest, NotifiesTheHandlerOfAClientDisconnect) {
  std::promise<void> called;
  std::promise<void> gone;
  OnHttpThread([&] {
    router_.Mount("/wait/", [&](const std::shared_ptr<http::Exchange>& exchange) {
      exchange->OnGone([&gone, exchange] {
        exchange->Respond(http::Reply());
        gone.set_value();
      });
      exchange->ReadBody([&called](const http::BodyChunk&) { called.set_value(); });
    });
  });
  {
    RawClient client = Connect();
    client.Send("POST /wait/ HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx");
    called.get_future().wait();
  }
  EXPECT_EQ(gone.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
}

// The read that watches for a disconnect consumes the EOF, before or after the response.
TEST_F(HttpServerTest, ClosesAWatchedConnectionWhenTheClientDoes) {
  OnHttpThread([this] {
    router_.Mount("/before/", [](const std::shared_ptr<http::Exchange>& exchange) {
      exchange->OnGone([exchange] { exchange->Respond({.body = "done"}); });
    });
    router_.Mount("/after/", [](const std::shared_ptr<http::Exchange>& exchange) {
      exchange->OnGone([] {});
      exchange->Respond({.body = "done"});
    });
  });
  RawClient early = Connect();
  early.Send("GET /before/ HTTP/1.1\r\nHost: x\r\n\r\n");
  early.HalfClose();
  EXPECT_EQ(Body(early.ReadAll()), "done");

  RawClient late = Connect();
  late.Send("GET /after/ HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_EQ(Body(late.ReadUntil("done")), "done");
  late.HalfClose();
  EXPECT_EQ(late.ReadAll(), "");
}

// The handler writes until the socket is full, and resumes when the client reads.
TEST_F(HttpServerTest, StalledClientAppliesBackpressureToTheWriter) {
  constexpr size_t kChunk = 1 << 20;
  std::atomic<int> written{0};
  std::shared_ptr<http::Exchange> held;
  std::promise<void> begun;
  std::function<void(absl::Status)> go_on = [&](const absl::Status& taken) {
    if (taken.ok() && ++written < 64) {
      held->Write(std::string(kChunk, 'x'), go_on);
    } else {
      std::exchange(held, nullptr)->End();
    }
  };
  OnHttpThread([&] {
    router_.Mount("/flood/", [&](std::shared_ptr<http::Exchange> exchange) {
      held = std::move(exchange);
      held->StartResponse(200, {});
      held->Write(std::string(kChunk, 'x'), go_on);
      begun.set_value();
    });
  });
  RawClient client = Connect();
  client.Send("GET /flood/ HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  begun.get_future().wait();
  for (int i = 0; i < 100; ++i) OnHttpThread([] {});  // Lets the handler write all that it can.
  EXPECT_LT(written, 8);
  const std::string all = client.ReadAll();
  EXPECT_EQ(written, 64);
  EXPECT_GT(all.size(), 64 * kChunk);
}

TEST_F(HttpServerTest, CloseFailsABlockedWrite) {
  std::promise<bool> result;
  OnHttpThread([&] {
    router_.Mount("/large/", [&](const std::shared_ptr<http::Exchange>& exchange) {
      exchange->StartResponse(200, {});
      exchange->Write(std::string(64 << 20, 'x'), [&result, exchange](const absl::Status& taken) {
        result.set_value(taken.ok());
        exchange->End();
      });
    });
  });
  RawClient client = Connect();
  client.Send("GET /large/ HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_EQ(client.ReadUntil("OK"), "HTTP/1.1 200 OK");
  OnHttpThread([this] { server_.CloseAll(); });
  EXPECT_FALSE(result.get_future().get());
}

TEST_F(HttpServerTest, EndWhenIdleClosesIdleConnectionsAndDrainsTheOthers) {
  RawClient idle = Connect();
  idle.Send("GET /path/a HTTP/1.1\r\nHost: x\r\n\r\n");
  idle.ReadUntil("/path/a?");
  RawClient busy = Connect();
  busy.Send("POST /pieces/ HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\na");
  busy.ReadUntil("[a]\r\n");
  OnHttpThread([this] { server_.EndWhenIdle(); });
  EXPECT_EQ(idle.ReadAll(), "");
  busy.Send("b");
  EXPECT_EQ(busy.ReadAll(), "3\r\n[b]\r\n0\r\n\r\n");
}

}  // namespace
}  // namespace kvorum::api
