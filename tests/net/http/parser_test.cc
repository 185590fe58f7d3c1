#include "net/http/parser.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>

#include "base/strings.h"

namespace kvorum::http {
namespace {

using boost::beast::error_code;
using boost::beast::http::error;

constexpr uint32_t kHeadBytes = 1 << 20;
// Sizes of a name or value that Beast's own fields can hold, and sizes that they cannot.
constexpr size_t kSizes[] = {65'533, 65'534, 70'000};
constexpr char kChunkedRequest[] =
    "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";

// Gives a parser bytes as a connection does: what it leaves is offered again with what comes next.
template <bool is_request>
class Feeder {
 public:
  explicit Feeder(uint32_t head_bytes = kHeadBytes) : parser_(head_bytes) {}

  error_code Feed(std::string_view bytes) {
    unread_ += bytes;
    error_code why;
    while (!why && !unread_.empty() && !parser_.is_done()) {
      std::array<char, 1024> body;
      parser_.get().body().data = body.data();
      parser_.get().body().size = body.size();
      const size_t used = parser_.put(boost::asio::buffer(unread_), why);
      body_.append(body.data(), body.size() - parser_.get().body().size);
      unread_.erase(0, used);
      if (why == error::need_buffer) why = {};
    }
    return why == error::need_more ? error_code() : why;
  }
  const Parser<is_request>& parser() const { return parser_; }
  const std::string& unread() const { return unread_; }
  const std::string& body() const { return body_; }

 private:
  Parser<is_request> parser_;
  std::string unread_;
  std::string body_;
};

// The status and the text.
std::string StatusAndText(const std::string& reply) {
  const std::string head =
      "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n";
  const size_t at = reply.find(head);
  if (!reply.starts_with("HTTP/1.1 ") || at == std::string::npos) return reply;
  const std::string status = reply.substr(9, at - 9);
  const std::string text = reply.substr(at + head.size());
  return status == text ? status : status + ", " + text;
}

std::string Refusal(const std::string& head, uint32_t head_bytes = kHeadBytes) {
  Feeder<true> request(head_bytes);
  const error_code why = request.Feed(head);
  return StatusAndText(RefusalOf(why, request.parser(), request.unread()));
}

TEST(Http1ParserTest, AcceptsLongFields) {
  for (const size_t size : kSizes) {
    const std::string large(size, 'x');
    Feeder<true> request;
    ASSERT_FALSE(request.Feed(
        StrCat("GET / HTTP/1.1\r\nHost: x\r\nA: ", large, "\r\n", large, ": b\r\n\r\n")));
    EXPECT_TRUE(request.parser().is_done());
    EXPECT_EQ(request.parser().headers(), (Headers{{"Host", "x"}, {"A", large}, {large, "b"}}));
    Feeder<false> response;
    ASSERT_FALSE(response.Feed("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nA: " + large + "\r\n\r\n"));
    EXPECT_TRUE(response.parser().is_done());
    EXPECT_EQ(response.parser().headers(), (Headers{{"Content-Length", "0"}, {"A", large}}));
  }
}

TEST(Http1ParserTest, TrailersAreDroppedHoweverLong) {
  for (const size_t size : kSizes) {
    Feeder<true> request;
    ASSERT_FALSE(request.Feed(kChunkedRequest));
    ASSERT_FALSE(request.Feed("3\r\nabc\r\n0\r\nHost: y\r\nA: " + std::string(size, 'x')));
    EXPECT_FALSE(request.parser().is_done());
    ASSERT_FALSE(request.Feed("\r\n\r\n"));
    EXPECT_TRUE(request.parser().is_done());
    EXPECT_EQ(request.body(), "abc");
    EXPECT_EQ(request.parser().headers().size(), 2u);
  }
}

// Beast's asserts do not allow for some of these.
TEST(Http1ParserTest, MessageMayBeSplitAnywhere) {
  for (const std::string body : {"0\r\n\r\n", "0\r\nA: b\r\n\r\n", "3\r\nabc\r\n0\r\n\r\n",
                                 "3;x\r\nabc\r\n0\r\nA: b\r\n\r\n"}) {
    const std::string message = kChunkedRequest + body;
    Feeder<true> byte_by_byte;
    for (const char& c : message) ASSERT_FALSE(byte_by_byte.Feed({&c, 1}));
    EXPECT_TRUE(byte_by_byte.parser().is_done()) << body;
    for (size_t i = 1; i < message.size(); ++i) {
      Feeder<true> request;
      ASSERT_FALSE(request.Feed(message.substr(0, i)));
      EXPECT_FALSE(request.parser().is_done());
      ASSERT_FALSE(request.Feed(message.substr(i)));
      EXPECT_TRUE(request.parser().is_done()) << body << " cut at " << i;
      EXPECT_EQ(request.body(), byte_by_byte.body());
      EXPECT_EQ(request.parser().headers(), byte_by_byte.parser().headers());
    }
  }
}

TEST(Http1ParserTest, LimitsHeaderSizeForAnySplit) {
  constexpr uint32_t kLimit = 1000;
  const std::string field = "A: " + std::string(95, 'x') + "\r\n";
  Feeder<true> at_once(kLimit);
  std::string head = "GET / HTTP/1.1\r\nHost: x\r\n";
  for (int i = 0; i < 10; ++i) head += field;
  EXPECT_EQ(at_once.Feed(head), error::header_limit);

  // Each time a field is complete and the next has begun.
  Feeder<true> field_by_field(kLimit);
  ASSERT_FALSE(field_by_field.Feed("GET / HTTP/1.1\r\nHost: x\r\nA"));
  int taken = 0;
  while (taken < 100 && !field_by_field.Feed(field.substr(1) + "A")) ++taken;
  EXPECT_LT(taken, 11);

  EXPECT_EQ(Feeder<true>(kLimit).Feed("GET /" + std::string(kLimit, 'x')), error::header_limit);
}

TEST(Http1ParserTest, TheHostIsCheckedAsInGo) {
  constexpr char kMissing[] = "400 Bad Request: missing required Host header";
  constexpr char kMalformed[] = "400 Bad Request: malformed Host header";
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\n\r\n"), kMissing);
  EXPECT_EQ(Refusal("GET http://x/ HTTP/1.1\r\nA: b\r\n\r\n"), kMissing);
  EXPECT_EQ(Refusal("GET / HTTP/1.0\r\n\r\n"), "");
  EXPECT_EQ(Refusal("CONNECT x:1 HTTP/1.1\r\n\r\n"), "");
  for (const char* good : {"", "x", "x:1", "[fe80::1%25eth0]:2379", "a_b.c-d~"}) {
    EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nhOST: " + std::string(good) + "\r\n\r\n"), "") << good;
  }
  for (const char* bad : {"a b", "a/b", "a@b", "\xc3\xa4", "a\"b"}) {
    EXPECT_EQ(Refusal("GET / HTTP/1.0\r\nHost: " + std::string(bad) + "\r\n\r\n"), kMalformed);
  }
  EXPECT_EQ(Refusal("GET / HTTP/1.0\r\nHost: x\r\nA: b\r\nhost: x\r\n\r\n"), "400 Bad Request");
}

TEST(Http1ParserTest, AcceptsChunkedAndIdentityBodies) {
  constexpr char kUnsupported[] = "501 Not Implemented, Unsupported transfer encoding";
  const auto refusal = [](const std::string& coding) {
    return Refusal("POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: " + coding + "\r\n\r\n");
  };
  EXPECT_EQ(refusal("Chunked"), "");
  for (const char* coding : {"gzip", "gzip, chunked", "identity", ""}) {
    EXPECT_EQ(refusal(coding), kUnsupported) << coding;
  }
}

TEST(Http1ParserTest, RejectsUnsupportedVersions) {
  for (const char* version : {"HTTP/2.0", "HTTP/0.9", "HTTP/3.1"}) {
    EXPECT_EQ(Refusal("GET / " + std::string(version) + "\r\nHost: x\r\n\r\n"),
              "505 HTTP Version Not Supported: unsupported protocol version");
  }
  for (const char* nonsense : {"HTTP/2", "HTTP/x.0", "HTTQ/1.1", "http/1.1", "HTTP/11.1"}) {
    EXPECT_EQ(Refusal("GET / " + std::string(nonsense) + "\r\nHost: x\r\n\r\n"), "400 Bad Request");
  }
}

TEST(Http1ParserTest, RejectsMalformedHeaders) {
  EXPECT_EQ(Refusal("nonsense\r\n\r\n"), "400 Bad Request");
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nHost: x\r\nA: " + std::string(100, 'x') + "\r\n\r\n", 100),
            "431 Request Header Fields Too Large");
  const RequestParser parser(kHeadBytes);
  EXPECT_EQ(StatusAndText(RefusalOf(error::partial_message, parser, "")), "400 Bad Request");
  EXPECT_EQ(RefusalOf(error::end_of_stream, parser, ""), "");
  EXPECT_EQ(RefusalOf(boost::asio::error::connection_reset, parser, ""), "");
  EXPECT_EQ(StatusAndText(BadRequest()), "400 Bad Request");
}

}  // namespace
}  // namespace kvorum::http
