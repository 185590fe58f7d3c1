// Connects a session to an HTTP/2 client in memory, without a socket.

#include "api/transport/grpc_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/api/http/http2_client.h"
#include "tests/api/raw_http2.h"
#include "tests/api/transport/take_output.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr size_t kMaxMessageBytes = 1 << 20;
const Http2Client::Headers kGrpc = {{"content-type", "application/grpc"}, {"te", "trailers"}};

class Call final : public GrpcStream {
 public:
  Call() : GrpcStream(&context) {}

  CallContext context;
  std::string path;
  std::vector<std::string> messages;
  std::vector<grpc::Status> refusals;
  bool half_closed = false;
  bool written = false;
  bool over = false;
};

class GrpcSessionTest : public testing::Test, protected GrpcEvents {
 protected:
  ~GrpcSessionTest() override { session_.EndAll(); }

  std::shared_ptr<GrpcStream> NewStream() override {
    calls_.push_back(std::make_shared<Call>());
    return calls_.back();
  }
  void OnCall(GrpcStream* stream, std::string_view path) override { Of(stream).path = path; }
  void OnMessage(GrpcStream* stream, ReceivedMessage message) override {
    if (message.refusal.ok()) {
      Of(stream).messages.push_back(message.bytes.ToString());
      if (handlers_read_) session_.ResumeReading(stream);
    } else {
      Of(stream).refusals.push_back(message.refusal);
    }
  }
  void OnHalfClosed(GrpcStream* stream) override { Of(stream).half_closed = true; }
  void OnWritten(GrpcStream* stream) override { Of(stream).written = true; }
  void OnOver(GrpcStream* stream) override { Of(stream).over = true; }
  static Call& Of(GrpcStream* stream) { return *static_cast<Call*>(stream); }

  std::string TakeOutput() { return api::TakeOutput(&session_, 1 << 20); }
  // Exchanges bytes until neither side has any more to send.
  void Talk() {
    client_.RunUntil([] { return false; });
  }
  int32_t Begin(const std::string& body, const Http2Client::Headers& more = {}, bool open = false) {
    Http2Client::Headers headers = kGrpc;
    headers.insert(headers.end(), more.begin(), more.end());
    const int32_t stream = client_.Submit("POST", "/a.Service/Method", body, headers, open);
    Talk();
    return stream;
  }

  MessageBudget messages_{8 << 20};
  MessageBudget call_costs_{32 << 20};
  GrpcSession::Options options_ = {.max_message_bytes = kMaxMessageBytes,
                                   .max_concurrent_streams = 0,
                                   .keepalive_min_time = std::chrono::hours(1),
                                   .messages = &messages_,
                                   .calls = &call_costs_};
  std::vector<std::shared_ptr<Call>> calls_;
  bool goes_on_ = true;
  bool handlers_read_ = true;
  GrpcSession session_{&options_, this};
  Http2Client client_{
      [this](const std::string& bytes) { goes_on_ = session_.Receive(bytes) && goes_on_; },
      [this] { return TakeOutput(); }};
};

TEST_F(GrpcSessionTest, ServesARequest) {
  const int32_t stream = Begin(Message("one"), {{"grpc-timeout", "10S"}, {"hasleader", "true"}});
  ASSERT_EQ(calls_.size(), 1u);
  Call& call = *calls_[0];
  EXPECT_EQ(call.path, "/a.Service/Method");
  EXPECT_THAT(call.messages, ElementsAre("one"));
  EXPECT_TRUE(call.half_closed);
  EXPECT_EQ(call.context.Find("hasleader"), "true");
  EXPECT_EQ(call.context.Find(":authority"), "x");
  EXPECT_EQ(call.context.Find("te"), std::nullopt);
  EXPECT_GT(call.context.deadline, SystemClock().Now());
  EXPECT_LE(call.context.deadline, SystemClock().Now() + std::chrono::seconds(10));

  session_.SendMessage(&call, ByteBuffer(std::string("two")));
  session_.SendStatus(&call, grpc::Status::OK);
  const auto& response = client_.Await(stream);
  EXPECT_EQ(response.headers.at(":status"), "200");
  EXPECT_EQ(response.headers.at("content-type"), "application/grpc");
  EXPECT_EQ(response.headers.at("grpc-status"), "0");
  EXPECT_FALSE(response.headers.contains("grpc-message"));
  EXPECT_EQ(response.body, Message("two"));
  EXPECT_EQ(response.error_code, 0u);
  EXPECT_TRUE(call.over);
}

TEST_F(GrpcSessionTest, AnErrorNeedsNoMessage) {
  const int32_t stream = Begin(Message(""));
  session_.SendStatus(calls_[0].get(), {StatusCode::UNAVAILABLE, "100 % gone"});
  const auto& response = client_.Await(stream);
  EXPECT_EQ(response.headers.at("grpc-status"), "14");
  EXPECT_EQ(response.headers.at("grpc-message"), "100 %25 gone");
  EXPECT_EQ(response.body, "");
}

TEST_F(GrpcSessionTest, ReassemblesFragmentedMessages) {
  const std::string body = Message("first") + Message("") + Message(std::string(100000, 'x'));
  const int32_t stream = Begin("", {}, /*open=*/true);
  for (size_t at = 0; at < body.size();) {
    const size_t size = at < 30 ? 1 : 20011;
    client_.SendMore(stream, body.substr(at, size), true);
    Talk();
    at += size;
  }
  ASSERT_EQ(calls_[0]->messages.size(), 3u);
  EXPECT_EQ(calls_[0]->messages[0], "first");
  EXPECT_EQ(calls_[0]->messages[2].size(), 100000u);
  EXPECT_FALSE(calls_[0]->half_closed);
  EXPECT_EQ(messages_.taken(), 0u);
}

TEST_F(GrpcSessionTest, LargestMessageGetsAFlowControlWindow) {
  Begin(Message(std::string(kMaxMessageBytes, 'x')));
  ASSERT_EQ(calls_[0]->messages.size(), 1u);
  EXPECT_TRUE(calls_[0]->half_closed);
}

TEST_F(GrpcSessionTest, UnreadDataStopsAtTheFlowControlWindow) {
  handlers_read_ = false;
  std::string body;
  for (int i = 0; i < 200; ++i) body += Message(std::string(1000, 'x'));
  const int32_t stream = Begin(body);
  Call& call = *calls_[0];
  EXPECT_EQ(call.messages.size(), 1u);
  EXPECT_EQ(nghttp2_session_get_stream_remote_window_size(client_.session(), stream), 0);
  for (size_t taken = 1; taken < 200; ++taken) {
    EXPECT_FALSE(call.half_closed);
    session_.ResumeReading(&call);
    Talk();
    ASSERT_EQ(call.messages.size(), taken + 1);
  }
  EXPECT_TRUE(call.half_closed);
}

TEST_F(GrpcSessionTest, LargeMessagesOfDifferentSizesAllArrive) {
  const int32_t stream = Begin("", {}, /*open=*/true);
  for (const size_t size : {200'000, 100'000, 200'000, 40'000, 1'000'000, 70'000, 1'000'000}) {
    client_.SendMore(stream, Message(std::string(size, 'x')), true);
    Talk();
    ASSERT_EQ(calls_[0]->messages.back().size(), size);
  }
}

TEST_F(GrpcSessionTest, OnlyTheFirstLargeRequestWaitsForAWindow) {
  const std::string request = Message(std::string(200'000, 'x'));
  Begin(request);
  client_.Submit("POST", "/a.Service/Method", request, kGrpc);
  client_.Flush();  // The client receives nothing meanwhile.
  EXPECT_EQ(calls_.at(1)->messages.size(), 1u);
}

TEST_F(GrpcSessionTest, BacklogsInGrownWindowsShareTheMessageBudget) {
  Begin(Message(std::string(kMaxMessageBytes - 5, 'x')));
  handlers_read_ = false;
  const std::string empty_messages(kMaxMessageBytes, '\0');
  while (calls_.back()->refusals.empty() && calls_.size() < 20) {
    Begin(empty_messages, {}, /*open=*/true);
    EXPECT_EQ(calls_.back()->messages.size(), 1u) << "the backlog stays undecoded";
  }
  // The first RPC, 2 MiB of the connection's own, most of the budget's 8 MiB, and the refused RPC.
  EXPECT_GE(calls_.size(), 10u);
  EXPECT_LE(calls_.size(), 12u);
  ASSERT_EQ(calls_.back()->refusals.size(), 1u);
  EXPECT_EQ(calls_.back()->refusals[0].error_message(), "etcdserver: too many requests");
  session_.EndAll();
  EXPECT_EQ(messages_.taken(), 0u);
}

TEST_F(GrpcSessionTest, TheMemoryLimitRefusesOnlyLargeMessages) {
  server::MemoryLimit reached(1, &SystemClock());
  options_.memory = &reached;
  const std::string small = Message("a keepalive");
  const int32_t stream = Begin(small.substr(0, 7), {}, /*open=*/true);
  client_.SendMore(stream, small.substr(7) + Message(std::string(20'000, 'x')), true);
  EXPECT_THAT(calls_[0]->messages, ElementsAre("a keepalive"));
  EXPECT_EQ(calls_[0]->refusals.size(), 1u);
}

TEST_F(GrpcSessionTest, TrailersNeedNoWindow) {
  const std::string response(100, 'x');
  const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0};
  const int32_t stream = Begin(Message(""));
  session_.SendMessage(calls_[0].get(), ByteBuffer(response));
  Talk();
  nghttp2_submit_settings(client_.session(), NGHTTP2_FLAG_NONE, &window, 1);
  Talk();
  session_.SendStatus(calls_[0].get(), {StatusCode::UNAVAILABLE, "stopped"});
  EXPECT_EQ(client_.Await(stream).headers.at("grpc-status"), "14");
  EXPECT_TRUE(calls_[0]->over);
}

TEST_F(GrpcSessionTest, ResponseHeadersNameTheEncodings) {
  const int32_t stream = Begin(Message(""), {{"grpc-encoding", "gzip"}});
  ByteBuffer response(std::string("zipped"));
  response.MarkCompressed();
  session_.SendMessage(calls_[0].get(), std::move(response));
  session_.SendStatus(calls_[0].get(), grpc::Status::OK);
  EXPECT_EQ(client_.Await(stream).headers.at("grpc-encoding"), "gzip");
  EXPECT_EQ(client_.Await(stream).body, Message("zipped", /*compressed=*/true));

  const int32_t unsupported = Begin(Message(""), {{"grpc-encoding", "snappy"}});
  session_.SendStatus(calls_[1].get(), {StatusCode::UNIMPLEMENTED, ""});
  EXPECT_EQ(client_.Await(unsupported).headers.at("grpc-accept-encoding"), "identity,deflate,gzip");
}

// For frames that nghttp2's client would not send. The session allows one stream at a time.
class RawGrpcSessionTest : public GrpcSessionTest {
 protected:
  RawGrpcSessionTest() {
    options_.max_concurrent_streams = 1;
    raw_.emplace(&options_, static_cast<GrpcEvents*>(this));
    settings_ = Exchange(NGHTTP2_CLIENT_MAGIC + Frame(FrameType::kSettings, 0, 0, ""));
    Exchange(Frame(FrameType::kSettings, kAck, 0, ""));
  }
  ~RawGrpcSessionTest() override { raw_->EndAll(); }

  // Returns the session's response to `frames`.
  std::string Exchange(const std::string& frames) {
    EXPECT_TRUE(raw_->Receive(frames));
    return api::TakeOutput(&*raw_, 1 << 20);
  }
  static std::string Open(uint32_t stream, const std::string& more = "") {
    return Frame(FrameType::kHeaders, kEndHeaders, stream, CallHead("/a/B") + more);
  }
  static std::string Reset(uint32_t stream, uint32_t code) {
    return Frame(FrameType::kRstStream, 0, stream, BigEndian(code, 4));
  }

  std::optional<GrpcSession> raw_;
  std::string settings_;  // the session's first output
};

TEST_F(RawGrpcSessionTest, OnlyTheStreamAboveTheLimitIsRefused) {
  const std::string limit = BigEndian(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 2) + BigEndian(1, 4);
  EXPECT_TRUE(settings_.starts_with(Frame(FrameType::kSettings, 0, 0, limit)));
  EXPECT_EQ(Exchange(Open(1) + Open(3)), Reset(3, NGHTTP2_REFUSED_STREAM));
  EXPECT_FALSE(calls_.at(0)->over);
  EXPECT_EQ(Exchange(Reset(1, NGHTTP2_CANCEL) + Open(5)), "");
  EXPECT_EQ(calls_.at(1)->path, "/a/B");
}

TEST_F(RawGrpcSessionTest, UnreadRefusalsAreBounded) {
  uint32_t stream = 1;
  for (; stream < 30'000; stream += 2) Exchange(Open(stream));
  while (stream < 60'000 && raw_->Receive(Open(stream))) stream += 2;
  EXPECT_GT(stream, 40'000u) << "refusals that the client has read do not count";
  EXPECT_THAT(std::string(raw_->end_reason()), HasSubstr("without reading"));
}

TEST_F(RawGrpcSessionTest, MalformedHeadersResetOnlyTheirStream) {
  const std::string request = Frame(FrameType::kData, kEndStream, 1, Message("ignored"));
  EXPECT_EQ(Exchange(Open(1, HeadLine("Token", "x")) + request), Reset(1, NGHTTP2_PROTOCOL_ERROR));
  EXPECT_EQ(calls_.at(0)->path, "");
  EXPECT_THAT(calls_[0]->messages, ElementsAre());
  EXPECT_EQ(Exchange(Open(3)), "");
  EXPECT_EQ(calls_.at(1)->path, "/a/B");
}

TEST_F(RawGrpcSessionTest, TrailersMustEndTheStreamAndHaveNoPseudoHeaders) {
  const std::string field = HeadLine("x", "y");
  constexpr uint8_t kLast = kEndHeaders | kEndStream;
  EXPECT_EQ(Exchange(Open(1) + Frame(FrameType::kHeaders, kEndHeaders, 1, field)),
            Reset(1, NGHTTP2_PROTOCOL_ERROR));
  EXPECT_EQ(Exchange(Open(3) + Frame(FrameType::kHeaders, kLast, 3, HeadLine(":path", "/"))),
            Reset(3, NGHTTP2_PROTOCOL_ERROR));
  EXPECT_TRUE(calls_.at(0)->over && calls_.at(1)->over);
  EXPECT_EQ(Exchange(Open(5) + Frame(FrameType::kHeaders, kLast, 5, field)), "");
  EXPECT_TRUE(calls_.at(2)->half_closed);
}

TEST_F(GrpcSessionTest, RejectsAnOversizedMessageByItsLengthPrefix) {
  const std::string begun("\0\x2b\xc0\0\0some of 700 MiB", 20);
  const int32_t stream = Begin(begun, {}, /*open=*/true);
  ASSERT_EQ(calls_[0]->refusals.size(), 1u);
  EXPECT_EQ(calls_[0]->refusals[0].error_message(),
            "grpc: received message larger than max (734003200 vs. 1048576)");
  session_.SendStatus(calls_[0].get(), calls_[0]->refusals[0]);
  const auto& response = client_.Await(stream);
  EXPECT_EQ(response.headers.at("grpc-status"), "8");
  EXPECT_EQ(response.error_code, 0u) << "no error of HTTP/2's";
}

TEST_F(GrpcSessionTest, RejectsATruncatedMessage) {
  Begin(Message("whole") + Message("cut off").substr(0, 8));
  EXPECT_THAT(calls_[0]->messages, ElementsAre("whole"));
  ASSERT_EQ(calls_[0]->refusals.size(), 1u);
  EXPECT_EQ(calls_[0]->refusals[0].error_message(), "unexpected EOF");
}

TEST_F(GrpcSessionTest, UnfinishedMessagesShareABudget) {
  const std::string begun = Message(std::string(kMaxMessageBytes, 'x')).substr(0, 10);
  size_t refused = 0;
  while (refused == 0 && calls_.size() < 100) {
    Begin(begun, {}, /*open=*/true);
    refused = calls_.back()->refusals.size();
  }
  EXPECT_GE(calls_.size(), 8u);
  ASSERT_EQ(refused, 1u);
  EXPECT_EQ(calls_.back()->refusals[0].error_message(), "etcdserver: too many requests");
  for (int32_t stream = 1; stream < 200; stream += 2) client_.Reset(stream);
  Talk();
  EXPECT_EQ(messages_.taken(), 0u);
}

TEST_F(GrpcSessionTest, CallsShareABudget) {
  call_costs_.Add(31 << 20);
  uint32_t refusal = 0;
  while (refusal == 0 && calls_.size() < 1000) {
    const int32_t stream = Begin("", {}, /*open=*/true);
    refusal = client_.response(stream).error_code;
  }
  EXPECT_GT(calls_.size(), 100u);
  EXPECT_EQ(refusal, uint32_t{NGHTTP2_REFUSED_STREAM});
  const size_t open = calls_.size();
  client_.Reset(1);
  Talk();
  calls_.erase(calls_.begin());
  Begin("");
  EXPECT_EQ(calls_.size(), open) << "there is room for one again";
  call_costs_.GiveBack(31 << 20);
}

TEST_F(GrpcSessionTest, UnreadResponsesAreBoundedByAShareOfTheCallBudget) {
  Talk();
  const std::string response(60 << 10, 'x');
  while (calls_.size() < 1000) {
    const size_t before = calls_.size();
    client_.Submit("POST", "/a.Service/Method", Message(""), kGrpc);
    client_.Flush();
    if (calls_.size() == before) break;
    ASSERT_FALSE(calls_.back()->path.empty()) << "rejected after " << before << " calls";
    session_.SendMessage(calls_.back().get(), ByteBuffer(response));
    session_.SendStatus(calls_.back().get(), grpc::Status::OK);
  }
  EXPECT_GT(call_costs_.taken(), 27u << 20);
  EXPECT_LT(call_costs_.taken(), 29u << 20) << "an eighth of 32 MiB is left for other clients";
}

TEST_F(GrpcSessionTest, RejectsNonGrpcHeaders) {
  const struct {
    std::string method;
    Http2Client::Headers headers;
    std::string http_status;
    std::string message;
  } cases[] = {
      {"POST", {}, "415", "invalid gRPC request content-type \"\""},
      {"POST",
       {{"content-type", "text/plain"}},
       "415",
       "invalid gRPC request content-type \"text/plain\""},
      {"GET", kGrpc, "405", "Received a HEADERS frame with :method \"GET\" which should be POST"},
      {"POST",
       {{"content-type", "application/grpc"}, {"grpc-timeout", ""}},
       "400",
       "malformed grpc-timeout: transport: timeout string is too short: \"\""},
      {"POST",
       {{"content-type", "application/grpc"}, {"grpc-timeout", "12x"}},
       "400",
       "malformed grpc-timeout: transport: timeout unit is not recognized: \"12x\""},
      {"POST",
       {{"content-type", "application/grpc"}, {"x-bin", "!"}},
       "400",
       "malformed binary metadata \"!\" in header \"x-bin\""},
  };
  for (const auto& c : cases) {
    const auto& response = client_.Ask(c.method, "/a.Service/Method", "", c.headers);
    EXPECT_EQ(response.headers.at(":status"), c.http_status);
    EXPECT_EQ(response.headers.at("grpc-message"), c.message);
    EXPECT_EQ(calls_.back()->path, "") << "nobody hears of it";
  }
  EXPECT_TRUE(goes_on_);
}

// etcd clients before 3.5 send this :authority.
TEST_F(GrpcSessionTest, AcceptsAnyAuthorityHeader) {
  const std::string authority = "#initially=[http://127.0.0.1:2379]";
  const std::string head = HeadLine(":method", "POST") + HeadLine(":scheme", "http") +
                           HeadLine(":path", "/a/B") + HeadLine(":authority", authority) +
                           HeadLine("content-type", "application/grpc");
  Talk();
  session_.Receive(Frame(FrameType::kHeaders, kEndHeaders | kEndStream, 1, head));
  ASSERT_EQ(calls_.size(), 1u);
  EXPECT_TRUE(calls_[0]->half_closed);
}

TEST_F(GrpcSessionTest, EndlessHeadersCloseTheConnection) {
  Http2Client::Headers many = kGrpc;
  for (size_t i = 0; i < kMaxHeaderFields; ++i) many.emplace_back("x", "y");
  client_.Submit("POST", "/a.Service/Method", "", many);
  Talk();
  EXPECT_FALSE(goes_on_);
  EXPECT_EQ(session_.end_reason(), "a request has too many header fields");
}

TEST_F(GrpcSessionTest, LargeMetadataIsChargedToTheBudgetOfCalls) {
  // HPACK sends a repeated field as one byte. The budget holds fewer than 200 such requests.
  const Http2Client::Headers large(60, {"a", std::string(3000, 'a')});
  int32_t stream = 0;
  for (int i = 0; i < 200; ++i) stream = Begin("", large, /*open=*/true);
  EXPECT_EQ(client_.response(stream).error_code, uint32_t{NGHTTP2_REFUSED_STREAM});
  EXPECT_GT(session_.open_streams(), 100u);
  EXPECT_GT(call_costs_.taken(), session_.open_streams() * 60 * 3000);
  EXPECT_TRUE(goes_on_);

  session_.EndAll();
  calls_.clear();
  EXPECT_EQ(session_.SampleTransfers().call_budget_bytes, 0u);
  EXPECT_EQ(call_costs_.taken(), 0u);
}

TEST_F(GrpcSessionTest, ClientDisconnectCancelsItsRpc) {
  const int32_t stream = Begin(Message("one"), {}, /*open=*/true);
  session_.SendMessage(calls_[0].get(), ByteBuffer(std::string("two")));
  client_.Reset(stream);
  Talk();
  EXPECT_TRUE(calls_[0]->over);
  EXPECT_EQ(session_.open_streams(), 0u);
  EXPECT_FALSE(session_.over());
}

TEST_F(GrpcSessionTest, TooManyPingsCloseTheConnection) {
  Begin("", {}, /*open=*/true);
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(goes_on_) << i;
    nghttp2_submit_ping(client_.session(), NGHTTP2_FLAG_NONE, nullptr);
    Talk();
  }
  EXPECT_FALSE(goes_on_);
  EXPECT_EQ(session_.end_reason(), "too_many_pings");
}

TEST_F(GrpcSessionTest, PingsAfterResponseDataAreNotCounted) {
  Begin("", {}, /*open=*/true);
  for (int i = 0; i < 10; ++i) {
    session_.SendMessage(calls_[0].get(), ByteBuffer(std::string("more")));
    Talk();
    nghttp2_submit_ping(client_.session(), NGHTTP2_FLAG_NONE, nullptr);
    Talk();
  }
  EXPECT_TRUE(goes_on_);
}

TEST_F(GrpcSessionTest, DefersAPingAckUntilReleasedOrTheNextPing) {
  Begin("", {}, /*open=*/true);
  ASSERT_TRUE(session_.Receive(Frame(FrameType::kPing, 0, 0, "the 1st.")));
  EXPECT_TRUE(session_.owes_ping());
  EXPECT_FALSE(session_.wants_to_send());
  ASSERT_TRUE(session_.Receive(Frame(FrameType::kPing, 0, 0, "the 2nd.")));
  EXPECT_EQ(TakeOutput(), Frame(FrameType::kPing, kAck, 0, "the 1st."));
  session_.AckPing();
  session_.AckPing();
  EXPECT_EQ(TakeOutput(), Frame(FrameType::kPing, kAck, 0, "the 2nd."));
  EXPECT_FALSE(session_.owes_ping());
}

TEST_F(GrpcSessionTest, PingAcksDoNotAccumulate) {
  GrpcSession::Options long_timeouts = options_;
  long_timeouts.keepalive_min_time = Duration::zero();
  GrpcSession session(&long_timeouts, this);
  ASSERT_TRUE(session.Receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
                              Frame(FrameType::kSettings, 0, 0, "") +
                              Frame(FrameType::kHeaders, kEndHeaders, 1, CallHead("/a/B"))));
  int pings = 0;
  while (pings < 2000 && session.Receive(Frame(FrameType::kPing, 0, 0, "12345678"))) ++pings;
  EXPECT_EQ(session.end_reason(), "the client sends pings without reading their acknowledgements");
  session.EndAll();
}

TEST_F(GrpcSessionTest, ClosesAfterTheLastRpc) {
  const int32_t stream = Begin(Message("one"));
  session_.GoAway();
  Talk();
  EXPECT_FALSE(session_.over());
  session_.SendStatus(calls_[0].get(), grpc::Status::OK);
  EXPECT_EQ(client_.Await(stream).headers.at("grpc-status"), "0");
  EXPECT_TRUE(session_.over());
}

// GOAWAY tells the client that the RPC was not processed, so it retries on another connection.
TEST_F(GrpcSessionTest, DoesNotStartAnRpcAfterGoAway) {
  Begin(Message("one"));
  session_.GoAway();  // not sent yet
  const int32_t late = client_.Submit("POST", "/a.Service/Method", Message("two"), kGrpc);
  client_.Flush();
  EXPECT_EQ(calls_.size(), 1u);
  Talk();
  EXPECT_EQ(client_.response(late).error_code, uint32_t{NGHTTP2_REFUSED_STREAM});
  EXPECT_FALSE(calls_[0]->over);
}

TEST_F(GrpcSessionTest, DoesNotStartAnRpcAfterTooManyPings) {
  Begin("", {}, /*open=*/true);
  for (int i = 0; i < 4; ++i) nghttp2_submit_ping(client_.session(), NGHTTP2_FLAG_NONE, nullptr);
  client_.Submit("POST", "/a.Service/Method", Message("two"), kGrpc);
  client_.Flush();
  EXPECT_FALSE(goes_on_);
  EXPECT_EQ(calls_.size(), 1u);
}

}  // namespace
}  // namespace kvorum::api
