#include "api/transport/grpc_headers.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace kvorum::api {
namespace {

TEST(GrpcHeadersTest, ContentTypes) {
  for (const char* const type :
       {"application/grpc", "application/grpc+proto", "application/grpc;charset=utf-8"}) {
    EXPECT_TRUE(IsGrpcContentType(type)) << type;
  }
  for (const char* const type : {"", "application/json", "application/grpc-web", "grpc"}) {
    EXPECT_FALSE(IsGrpcContentType(type)) << type;
  }
}

TEST(GrpcHeadersTest, Timeouts) {
  std::string error;
  EXPECT_EQ(ParseGrpcTimeout("1H", &error), std::chrono::hours(1));
  EXPECT_EQ(ParseGrpcTimeout("2M", &error), std::chrono::minutes(2));
  EXPECT_EQ(ParseGrpcTimeout("3S", &error), std::chrono::seconds(3));
  EXPECT_EQ(ParseGrpcTimeout("4m", &error), std::chrono::milliseconds(4));
  EXPECT_EQ(ParseGrpcTimeout("5u", &error), std::chrono::microseconds(5));
  EXPECT_EQ(ParseGrpcTimeout("99999999n", &error), std::chrono::nanoseconds(99999999));
  EXPECT_GE(ParseGrpcTimeout("99999999H", &error), std::chrono::hours(24 * 365 * 99))
      << "as good as never, and no overflow";
  EXPECT_EQ(error, "");
}

TEST(GrpcHeadersTest, RejectsInvalidTimeouts) {
  const struct {
    const char* text;
    const char* error;
  } cases[] = {
      {"S", "transport: timeout string is too short: \"S\""},
      {"123456789S", "transport: timeout string is too long: \"123456789S\""},
      {"12x", "transport: timeout unit is not recognized: \"12x\""},
      {"-1S", "strconv.ParseUint: parsing \"-1\": invalid syntax"},
  };
  for (const auto& c : cases) {
    std::string error;
    EXPECT_EQ(ParseGrpcTimeout(c.text, &error), std::nullopt);
    EXPECT_EQ(error, c.error);
  }
}

TEST(GrpcHeadersTest, EncodesStatusMessagesWhereRequired) {
  EXPECT_EQ(EncodeGrpcMessage("etcdserver: no leader"), "etcdserver: no leader");
  EXPECT_EQ(EncodeGrpcMessage("100 %\n\xc3\xa4"), "100 %25%0A%C3%A4");
}

TEST(GrpcHeadersTest, BinaryValuesMayBeJoined) {
  EXPECT_TRUE(IsBase64("YQ==,YWI"));
  EXPECT_FALSE(IsBase64("YQ==,!"));
}

TEST(GrpcHeadersTest, GzipResponsesNeedAGzipRequestAndTheClientsConsent) {
  CallContext call;
  EXPECT_FALSE(RespondsWithGzip(call));
  call.encoding = "gzip";
  EXPECT_TRUE(RespondsWithGzip(call));
  call.Add("grpc-accept-encoding", "identity,deflate");
  EXPECT_FALSE(RespondsWithGzip(call));
  call.Add("grpc-accept-encoding", "snappy, gzip");
  EXPECT_TRUE(RespondsWithGzip(call));
  call.encoding = "deflate";
  EXPECT_FALSE(RespondsWithGzip(call));
}

using HeaderFields = std::vector<std::pair<std::string, std::string>>;

bool IsValidRequest(const HeaderFields& fields) {
  HeaderValidator validator;
  for (const auto& [name, value] : fields) validator.Add(name, value);
  return validator.IsValidRequest();
}

bool IsValidField(const std::string& name, const std::string& value) {
  return IsValidRequest({{":method", "POST"}, {":scheme", "http"}, {":path", "/"}, {name, value}});
}

TEST(GrpcHeadersTest, FieldsAreValidated) {
  const HeaderFields valid = {
      {"x-a_b.c", ""}, {"x", " a\tb \xff"}, {"te", "trailers"}, {":authority", ""}};
  for (const auto& [name, value] : valid) EXPECT_TRUE(IsValidField(name, value)) << name;
  const HeaderFields malformed = {{"", "x"},
                                  {"Token", "x"},
                                  {"a b", "x"},
                                  {"a:b", "x"},
                                  {"\xe4", "x"},
                                  {"x", "a\r\nb"},
                                  {"x", std::string(1, '\0')},
                                  {"x", "\x7f"},
                                  {"connection", "close"},
                                  {"upgrade", "h2c"},
                                  {"te", "gzip"},
                                  {"transfer-encoding", "chunked"},
                                  {":path", "/"},
                                  {":status", "200"},
                                  {":other", "x"},
                                  {":authority", "a\nb"}};
  for (const auto& [name, value] : malformed) EXPECT_FALSE(IsValidField(name, value)) << name;
}

TEST(GrpcHeadersTest, PseudoHeadersAreCompleteAndComeFirst) {
  EXPECT_FALSE(IsValidRequest({{":method", "POST"}, {":scheme", "http"}}));
  EXPECT_FALSE(IsValidRequest({{":method", "POST"}, {":scheme", "http"}, {":path", ""}}));
  EXPECT_FALSE(
      IsValidRequest({{":method", "POST"}, {":scheme", "http"}, {"x", ""}, {":path", "/"}}));
  EXPECT_TRUE(IsValidRequest({{":method", "CONNECT"}, {":authority", "x"}}));
}

}  // namespace
}  // namespace kvorum::api
