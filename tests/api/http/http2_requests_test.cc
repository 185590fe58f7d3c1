#include "api/http/http2_requests.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>

#include "api/main/grpc_front.h"
#include "tests/api/fake_server.h"
#include "tests/api/http/http2_client.h"
#include "tests/api/http/http_fixture.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

using State = http::BodyChunk::State;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr size_t kHttp2WindowBytes = 64 << 10;
constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

constexpr auto kWindowUpdate = static_cast<FrameType>(8);
constexpr auto kContinuation = static_cast<FrameType>(9);
const std::string kNoSettings = Frame(FrameType::kSettings, 0, 0, "");

class Http2Test : public HttpTest {
 protected:
  Http2Test() {
    loops_.Start();
    grpc_ = GrpcFront::Start(FrontEndOptions(), &loops_, &member_, nullptr);
    OnHttpThread([this] {
      router_.Mount("/echo/", [](auto exchange) { EchoWhole(exchange); });
      router_.Mount("/pieces/", [](auto exchange) {
        exchange->StartResponse(200, {{"Content-Type", "text/plain"}});
        EchoChunks(exchange);
      });
      router_.Mount("/show/", [](auto exchange) {
        const http::Request& request = exchange->request();
        http::Reply reply;
        reply.headers = {{"X-Multi", "a\r\nb"}};
        reply.body = request.method + " " + request.path + "?" + request.query + " " +
                     *request.Header("Host");
        exchange->Respond(std::move(reply));
      });
      router_.Mount("/held/", [this](auto exchange) {
        held_.push_back(exchange);
        exchange->OnGone([this] { ++gone_; });
        exchange->ReadBody([this](const http::BodyChunk&) { ++bodies_read_; });
      });
    });
  }
  ~Http2Test() override {
    LetGo();
    grpc_->Shutdown(Duration::zero());
    member_.Stop();
    grpc_->Join(SystemClock().Now());
    loops_.Finish();
    OnHttpThread([] {});  // The HTTP thread may still hold a connection.
  }
  void LetGo() {
    OnHttpThread([this] {
      for (const auto& exchange : std::exchange(held_, {})) exchange->Respond(http::Reply());
    });
  }
  std::unique_ptr<RawClient> ConnectHttp2(bool serves_grpc = true) {
    int fds[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    fcntl(fds[1], F_SETFL, O_NONBLOCK);
    OnHttpThread([&] {
      tls::Stream stream(*http::AdoptSocket(io_, fds[1]));
      auto requests = std::make_shared<Http2Requests>(stream, server_.state(), serves_grpc);
      loops_.RunOn(0,
                   [&] { grpc_->loop(0).Serve(stream.socket().release(), nullptr, "", requests); });
    });
    return std::make_unique<RawClient>(fds[0]);
  }
  std::unique_ptr<Http2Client> Client(RawClient* raw) {
    return std::make_unique<Http2Client>([raw](const std::string& bytes) { raw->Send(bytes); },
                                         [raw] { return raw->ReadSome(); });
  }
  // Returns the grpc-status of a unary call.
  static std::string CallGrpc(Http2Client* client) {
    const auto& response = client->Ask("POST", "/grpc.health.v1.Health/Check", std::string(5, '\0'),
                                       {{"content-type", "application/grpc+proto"}});
    return response.headers.contains("grpc-status") ? response.headers.at("grpc-status") : "none";
  }
  // Expects the server to close the connection after `bytes`, whatever it sends first.
  void ExpectCut(const std::string& bytes) {
    const auto raw = ConnectHttp2();
    raw->Send(bytes);
    raw->ReadAll();
    ExpectServing();
  }
  void ExpectServing() {
    const auto raw = ConnectHttp2();
    EXPECT_EQ(Client(raw.get())->Ask("GET", "/show/a").headers.at(":status"), "200");
  }
  int gone() {
    int gone = 0;
    OnHttpThread([&] { gone = gone_; });
    return gone;
  }
  size_t held() {
    size_t held = 0;
    OnHttpThread([&] { held = held_.size(); });
    return held;
  }

  FakeServer member_;
  EventLoops loops_{1};
  std::unique_ptr<GrpcFront> grpc_;
  std::vector<std::shared_ptr<http::Exchange>> held_;
  int gone_ = 0;
  int bodies_read_ = 0;
};

TEST_F(Http2Test, ServesARequest) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const auto& response = client->Ask("GET", "/show/%41?b=c");
  EXPECT_EQ(response.headers.at(":status"), "200");
  EXPECT_EQ(response.headers.at("content-length"), "17");
  EXPECT_EQ(response.headers.at("x-multi"), "a  b");
  EXPECT_TRUE(response.headers.contains("date"));
  EXPECT_EQ(response.body, "GET /show/A?b=c x");
  EXPECT_EQ(client->Ask("GET", "/nowhere").headers.at(":status"), "404");
  EXPECT_EQ(client->Ask("GET", "/show/%4").headers.at(":status"), "400");
}

TEST_F(Http2Test, HeadHasNoBody) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const auto& whole = client->Ask("HEAD", "/show/a");
  EXPECT_EQ(whole.headers.at("content-length"), "15");
  EXPECT_EQ(whole.body, "");
  EXPECT_EQ(client->Ask("HEAD", "/pieces/a").body, "");
}

TEST_F(Http2Test, BodiesLargerThanAnyWindow) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  std::string large;
  for (int i = 0; large.size() < 10 * kHttp2WindowBytes; ++i) large += std::to_string(i) + ",";
  EXPECT_TRUE(client->Ask("POST", "/echo/", large).body == large);
  EXPECT_TRUE(client->Ask("POST", "/echo/", large).body == large) << "windows open again";
}

TEST_F(Http2Test, RespondsToChunksWhileTheBodyIsStreaming) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t stream = client->Submit("POST", "/pieces/", "a", {}, /*open=*/true);
  ASSERT_TRUE(client->RunUntil([&] { return client->response(stream).body == "[a]"; }));
  client->SendMore(stream, "bc", true);
  ASSERT_TRUE(client->RunUntil([&] { return client->response(stream).body == "[a][bc]"; }));
  client->SendMore(stream, "", false);
  EXPECT_EQ(client->Await(stream).body, "[a][bc][]");
}

TEST_F(Http2Test, OneStreamDoesNotWaitForAnother) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const std::string full(kHttp2WindowBytes, 'x');
  for (int i = 0; i < 5; ++i) client->Submit("POST", "/pieces/", "", {}, true);
  client->Submit("POST", "/held/", full, {}, true);
  EXPECT_EQ(client->Ask("POST", "/echo/", full + full).body.size(), 2 * full.size());
}

TEST_F(Http2Test, Sends100ContinueWhenExpected) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t stream =
      client->Submit("POST", "/echo/", "", {{"expect", "100-continue"}}, /*open=*/true);
  ASSERT_TRUE(client->RunUntil([&] { return !client->response(stream).informational.empty(); }));
  client->SendMore(stream, "hi", false);
  EXPECT_EQ(client->Await(stream).body, "hi");
  EXPECT_THAT(client->response(stream).informational, ElementsAre("100"));
}

TEST_F(Http2Test, ResponseDoesNotWaitForTheRestOfTheBody) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t stream = client->Submit("POST", "/show/", "a", {}, /*open=*/true);
  EXPECT_EQ(client->Await(stream).headers.at(":status"), "200");
  EXPECT_EQ(client->response(stream).error_code, 0u);
}

TEST_F(Http2Test, AnEarlyResponseLetsAModerateBodyFinish) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const auto post = [&](const Http2Client::Headers& headers) {
    const int32_t stream = client->Submit("POST", "/nowhere", "", headers, /*open=*/true);
    EXPECT_TRUE(client->RunUntil([&] { return !client->response(stream).body.empty(); }));
    client->Ask("GET", "/show/a");  // A reset would precede this response.
    return stream;
  };
  const int32_t small = post({{"content-length", "300000"}});
  ASSERT_FALSE(client->response(small).closed);
  client->SendMore(small, std::string(300'000, 'x'), /*open=*/false);
  EXPECT_EQ(client->Await(small).error_code, 0u);
  EXPECT_TRUE(client->response(post({{"content-length", "4000000000"}})).closed);
  EXPECT_TRUE(client->response(post({{"content-length", "3"}, {"expect", "100-continue"}})).closed);
}

TEST_F(Http2Test, ResponseStaysChargedUntilItIsRead) {
  std::atomic<int> charges = 0;
  OnHttpThread([&] {
    router_.Mount("/large/", [&](auto exchange) {
      http::Reply reply;
      reply.body = std::string(10 * kHttp2WindowBytes, 'x');
      ++charges;
      reply.charge = {nullptr, [&](const void*) { --charges; }};
      exchange->Respond(std::move(reply));
    });
  });
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t read = client->Submit("GET", "/large/");
  const int32_t reset = client->Submit("GET", "/large/");
  ASSERT_TRUE(client->RunUntil([&] {
    return !client->response(read).headers.empty() && !client->response(reset).headers.empty();
  }));
  EXPECT_EQ(charges, 2);
  client->Reset(reset);
  client->Await(read);
  while (charges > 0) std::this_thread::yield();
}

TEST_F(Http2Test, NotifiesTheHandlerOfAClientDisconnect) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t stream = client->Submit("POST", "/held/", "a");
  client->Flush();
  while (held() < 1) std::this_thread::yield();
  client->Reset(stream);
  client->Flush();
  while (gone() < 1) std::this_thread::yield();
  EXPECT_EQ(client->Ask("GET", "/show/a").headers.at(":status"), "200");
  LetGo();
}

TEST_F(Http2Test, TruncatedBodyIsAnError) {
  auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  std::promise<void> reading;
  std::promise<State> state;
  OnHttpThread([&] {
    router_.Mount("/cut/", [&](auto exchange) {
      exchange->ReadBody([&, exchange](const http::BodyChunk& first) {
        EXPECT_EQ(first.state, State::kMore);
        reading.set_value();
        exchange->ReadBody([&, exchange](const http::BodyChunk& rest) {
          exchange->Respond(http::Reply());
          state.set_value(rest.state);
        });
      });
    });
  });
  client->Submit("POST", "/cut/", "a", {}, /*open=*/true);
  client->Flush();
  reading.get_future().wait();
  raw->HalfClose();
  EXPECT_EQ(state.get_future().get(), State::kBroken);
}

TEST_F(Http2Test, RejectsOversizedHeaders) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const std::string large(20 << 10, 'a');
  EXPECT_EQ(
      client->Ask("GET", "/show/", "", {{"a", large}, {"b", large}, {"c", large}, {"d", large}})
          .headers.at(":status"),
      "431");
  EXPECT_EQ(client->Ask("GET", "/show/a").headers.at(":status"), "200");
}

TEST_F(Http2Test, FinishingDuringAWriteResetsOnlyThatStream) {
  std::promise<Status> written;
  OnHttpThread([&] {
    router_.Mount("/cut/", [&](auto exchange) {
      exchange->StartResponse(200, {});
      exchange->Write(std::string(10 * kHttp2WindowBytes, 'x'),
                      [&](const Status& status) { written.set_value(status); });
      exchange->End();
    });
  });
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  EXPECT_EQ(client->Ask("GET", "/cut/").error_code, uint32_t{NGHTTP2_CANCEL});
  EXPECT_FALSE(written.get_future().get().ok());
  EXPECT_EQ(CallGrpc(client.get()), "0");
}

TEST_F(Http2Test, ABodyMustMatchItsContentLength) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const auto post = [&](const std::string& length) {
    return client->Ask("POST", "/echo/", "abc", {{"content-length", length}});
  };
  EXPECT_EQ(post("2").error_code, uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_EQ(post("4").error_code, uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_EQ(post("three").headers.at(":status"), "400");
  EXPECT_EQ(post("3").body, "abc");
}

// A proxy can put the waiting requests of all its clients on one connection.
TEST_F(Http2Test, ServesHundredsOfConcurrentRequests) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  for (int i = 0; i < 500; ++i) client->Submit("GET", "/held/");
  EXPECT_EQ(client->Ask("GET", "/show/a").headers.at(":status"), "200");
  EXPECT_EQ(held(), 500u);
}

TEST_F(Http2Test, ResetRequestsStayChargedUntilTheirHandlersFinish) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  // HPACK sends a repeated field as one byte.
  const Http2Client::Headers large(20, {"a", std::string(3000, 'a')});
  std::vector<int32_t> streams;
  do {
    streams.push_back(client->Submit("GET", "/held/", "", large));
    ASSERT_LT(streams.size(), kHttp2ConnectionBytes / 60000);
  } while (client->Ask("GET", "/show/a", "", large).error_code != NGHTTP2_REFUSED_STREAM);
  // A request reaches its handler within two turns of the event loop.
  for (int turn = 0; turn < 2; ++turn) OnHttpThread([] {});
  for (const int32_t stream : streams) client->Reset(stream);
  EXPECT_EQ(CallGrpc(client.get()), "0");
  // The last accepted request may have left capacity for one more.
  client->Submit("GET", "/held/", "", large);
  EXPECT_EQ(client->Ask("GET", "/show/a", "", large).error_code, uint32_t{NGHTTP2_REFUSED_STREAM});
  LetGo();
  OnHttpThread([] {});  // The exchanges finish in the next turn of the event loop.
  EXPECT_EQ(client->Ask("GET", "/show/a", "", large).headers.at(":status"), "200");
}

// Reads and discards the body, then responds with status 200.
void DiscardBodyAndRespond(const std::shared_ptr<http::Exchange>& exchange) {
  exchange->ReadBody([exchange](const http::BodyChunk& chunk) {
    if (chunk.state == State::kMore) return DiscardBodyAndRespond(exchange);
    exchange->Respond(http::Reply());
  });
}

TEST_F(Http2Test, UploadsBeyondTheBudgetWaitForTheirHandlers) {
  OnHttpThread(
      [this] { router_.Mount("/later/", [this](auto exchange) { held_.push_back(exchange); }); });
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  client->Ask("GET", "/show/a");  // receives the server's settings and window
  const std::string body(60'000, 'x');
  std::vector<int32_t> streams(kHttp2ConnectionBytes / body.size());
  for (int32_t& stream : streams) stream = client->Submit("POST", "/later/", body);
  client->Flush();
  client->Ask("GET", "/show/a");
  OnHttpThread([this] {
    for (const auto& exchange : std::exchange(held_, {})) DiscardBodyAndRespond(exchange);
  });
  for (const int32_t stream : streams) ASSERT_EQ(client->Await(stream).error_code, 0u);
}

TEST_F(Http2Test, DiscardedBodiesDoNotBlockTheConnection) {
  OnHttpThread([this] {
    router_.Mount("/later/", [this](auto exchange) { held_.push_back(exchange); });
    router_.Mount("/stuck/", [this](auto exchange) {
      held_.push_back(exchange);
      exchange->StartResponse(200, {});
      exchange->Write("a", [](const Status&) {});
    });
  });
  const std::string body(60'000, 'x');
  for (const bool reset : {false, true}) {
    const auto raw = ConnectHttp2();
    const auto client = Client(raw.get());
    client->Ask("GET", "/show/a");
    std::vector<int32_t> streams(kHttpConnectionWindowBytes / body.size() + 1);
    for (int32_t& stream : streams)
      stream = client->Submit("POST", reset ? "/later/" : "/stuck/", body);
    client->Flush();  // uses up the connection's window
    if (reset) {
      for (const int32_t stream : streams) client->Reset(stream);
    }
    EXPECT_EQ(CallGrpc(client.get()), "0") << "reset: " << reset;
  }
}

TEST_F(Http2Test, UnreadResponsesAreBounded) {
  constexpr size_t kResponseBytes = 200 << 10;
  OnHttpThread([this] {
    router_.Mount("/large/", [](auto exchange) {
      exchange->Respond({.headers = {}, .body = std::string(kResponseBytes, 'x')});
    });
  });
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const nghttp2_settings_entry closed_window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0};
  nghttp2_submit_settings(client->session(), NGHTTP2_FLAG_NONE, &closed_window, 1);
  std::vector<int32_t> streams(kHttp2ConnectionBytes / kResponseBytes + 1);
  for (int32_t& stream : streams) stream = client->Submit("GET", "/large/");
  ASSERT_TRUE(client->RunUntil([&] { return !client->response(streams.back()).headers.empty(); }));
  EXPECT_EQ(client->response(streams[300]).headers.at(":status"), "200");
  EXPECT_EQ(client->response(streams.back()).headers.at(":status"), "503");
}

// -- dispatch --------------------------------------------------------------------------------

TEST_F(Http2Test, HttpAndGrpcShareAConnectionInAnyOrder) {
  for (const bool grpc_first : {false, true}) {
    const auto raw = ConnectHttp2();
    const auto client = Client(raw.get());
    if (grpc_first) {
      EXPECT_EQ(CallGrpc(client.get()), "0");
    }
    const int32_t open = client->Submit("POST", "/pieces/", "a", {}, /*open=*/true);
    ASSERT_TRUE(client->RunUntil([&] { return client->response(open).body == "[a]"; }));
    EXPECT_EQ(CallGrpc(client.get()), "0");
    client->SendMore(open, "b", /*open=*/false);
    EXPECT_THAT(client->Await(open).body, HasSubstr("[a][b]"));
  }
}

TEST_F(Http2Test, GrpcHeadersReachAnHttpHandlerUnchecked) {
  OnHttpThread([this] {
    router_.Mount("/headers/", [](auto exchange) {
      http::Reply reply;
      for (const auto& [name, value] : exchange->request().headers) reply.body += value + ";";
      exchange->Respond(std::move(reply));
    });
  });
  const auto raw = ConnectHttp2();
  const Http2Client::Headers headers = {
      {"grpc-timeout", "soon"}, {"a-bin", "?"}, {"content-type", "text/plain"}};
  EXPECT_EQ(Client(raw.get())->Ask("PUT", "/headers/", "", headers).body, "x;soon;?;text/plain;");
}

TEST_F(Http2Test, RouterGetsEveryRequestWithoutGrpc) {
  const auto raw = ConnectHttp2(/*serves_grpc=*/false);
  EXPECT_EQ(
      Client(raw.get())->Ask("POST", "/echo/", "a", {{"content-type", "application/grpc"}}).body,
      "a");
}

TEST_F(Http2Test, ShutdownWaitsForResponses) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  const int32_t stream = client->Submit("POST", "/held/", "a");
  client->Flush();
  while (held() < 1) std::this_thread::yield();
  grpc_->Shutdown(Duration::zero());
  LetGo();
  EXPECT_EQ(client->Await(stream).headers.at(":status"), "200");
  EXPECT_FALSE(client->RunUntil([] { return false; })) << "then the connection ends";
}

// -- hostile clients -------------------------------------------------------------------------

TEST_F(Http2Test, ClosesNonHttp2Connections) {
  ExpectCut("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  ExpectCut(std::string(kPreface) + std::string(4096, '\xff'));
  ExpectCut(std::string(kPreface) + Frame(FrameType::kData, 0, 1, "data before any request"));
  ExpectCut(kPreface + kNoSettings +
            Frame(FrameType::kHeaders, 4, 1, "\xff\xff\xff\xff\xff no block"));
  ExpectCut(kPreface + kNoSettings + Frame(FrameType::kHeaders, 4, 2, "\x82"));
}

TEST_F(Http2Test, ClosesOnAControlFrameFlood) {
  std::string settings;
  std::string pings;
  for (int i = 0; i < 3000; ++i) {
    settings += kNoSettings;
    pings += Frame(FrameType::kPing, 0, 0, "12345678");
  }
  ExpectCut(kPreface + settings);
  ExpectCut(kPreface + kNoSettings + pings);
}

TEST_F(Http2Test, ClosesOnAnEndlessHeaderBlock) {
  std::string more;
  for (int i = 0; i < 100; ++i) more += Frame(kContinuation, 0, 1, "");
  ExpectCut(kPreface + kNoSettings + Frame(FrameType::kHeaders, 0, 1, "\x82") + more);
  std::string bytes = kPreface + kNoSettings + Frame(FrameType::kHeaders, 0, 1, "\x82");
  for (int i = 0; i < 64; ++i) bytes += Frame(kContinuation, 0, 1, std::string(16384, '\x82'));
  ExpectCut(bytes);
}

TEST_F(Http2Test, ClosesOnTooManyProvokedStreamResets) {
  const auto raw = ConnectHttp2();
  const auto client = Client(raw.get());
  std::string requests = client->TakeOutput();
  for (int i = 0; i < 3000; ++i) {
    const auto stream = static_cast<uint32_t>(client->Submit("GET", "/held/"));
    // Overflows the flow control window.
    requests += client->TakeOutput() + Frame(kWindowUpdate, 0, stream, "\x7f\xff\xff\xff");
  }
  raw->Send(requests);
  client->RunUntil([] { return false; });  // Runs until the server closes the connection.
  LetGo();
  ExpectServing();
}

}  // namespace
}  // namespace kvorum::api
