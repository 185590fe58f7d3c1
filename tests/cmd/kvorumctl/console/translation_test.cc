#include "cmd/kvorumctl/console/translation.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "cmd/kvorumctl/console/routes.h"
#include "net/protojson/json_printer.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::ctl::console {
namespace {

StatusOr<std::string> ParseAndPrint(const char* path, const std::string& json) {
  ASSIGN_OR_RETURN(const auto request, ParseRpcRequest(*FindRpcRoute(path), json));
  return protojson::PrintJson(*request);
}

StatusOr<CallHeaders> CallHeadersOf(const http::Headers& headers) {
  return ReadCallHeaders({.headers = headers});
}

TEST(RoutesTest, HasOnlyTheCallsOfThePage) {
  for (const std::string path :
       {"kv/range", "kv/txn", "watch", "lease/leases", "lease/timetolive", "cluster/member/list",
        "maintenance/status", "auth/authenticate", "auth/status", "auth/user/list", "auth/user/get",
        "auth/role/list", "auth/role/get", "kvorum/describe", "kvorum/usage", "kvorum/activity",
        "kvorum/audit/search", "kvorum/lease/keys"}) {
    EXPECT_NE(FindRpcRoute("/v3/" + path), nullptr) << path;
  }
  for (const std::string path : {"kv/put", "kv/compaction", "cluster/member/remove", "auth/disable",
                                 "maintenance/snapshot", "kv/range/", ""}) {
    EXPECT_EQ(FindRpcRoute("/v3/" + path), nullptr) << path;
  }
  EXPECT_EQ(FindRpcRoute("/v3/kvorum/usage")->method, "/kvorumpb.Usage/Measure");
  EXPECT_STREQ(PlainRouteContentType("/health"), "application/json");
  EXPECT_EQ(PlainRouteContentType("/debug/vars"), nullptr);
}

TEST(TranslationTest, UsesTheGatewaysJson) {
  EXPECT_EQ(ParseAndPrint("/v3/kv/range", R"({"key":"/w==","rangeEnd":"AA==","limit":5,"new":1,
                          "revision":"9007199254740993","sort_order":"DESCEND"})")
                .value_or(""),
            R"({"key":"/w==","range_end":"AA==","limit":"5","revision":"9007199254740993",)"
            R"("sort_order":"DESCEND"})");
  EXPECT_EQ(ParseAndPrint("/v3/maintenance/status", "").value_or(""), "{}");
}

TEST(TranslationTest, RejectsMalformedRequests) {
  for (const char* json : {"{", "[]", "{}{}", R"({"key":"*"})", R"({"limit":"x"})", "\xff"}) {
    EXPECT_CODE(kInvalidArgument, ParseAndPrint("/v3/kv/range", json)) << json;
  }
  std::string nested;
  for (int i = 0; i < 50'000; ++i) nested += R"({"success":[{"request_txn":)";
  EXPECT_CODE(kInvalidArgument, ParseAndPrint("/v3/kv/txn", nested));
  EXPECT_CODE(kInvalidArgument, ParseAndPrint("/v3/watch", R"({"progress_request":{}})"));
  EXPECT_OK(ParseAndPrint("/v3/watch", R"({"create_request":{"key":"YQ=="}})"));
}

TEST(TranslationTest, ReadsTheGatewaysHeaders) {
  ASSERT_OK_AND_ASSIGN(CallHeaders headers, CallHeadersOf({{"Authorization", "abc.1"},
                                                           {"Grpc-Timeout", "1500m"},
                                                           {"Grpc-Metadata-Hasleader", "true"}}));
  EXPECT_EQ(headers.token, "abc.1");
  EXPECT_EQ(headers.timeout, std::chrono::milliseconds(1500));
  EXPECT_TRUE(headers.require_leader);
  ASSERT_OK_AND_ASSIGN(headers, CallHeadersOf({{"Grpc-Timeout", "0S"}}));
  EXPECT_FALSE(headers.timeout || headers.require_leader);
  ASSERT_OK_AND_ASSIGN(headers, CallHeadersOf({{"Grpc-Timeout", "9223372036854775807H"}}));
  EXPECT_EQ(headers.timeout, std::chrono::hours(24));

  for (const char* timeout : {"S", "5", "5s", "-1S", "1.5S"}) {
    EXPECT_CODE(kInvalidArgument, CallHeadersOf({{"Grpc-Timeout", timeout}})) << timeout;
  }
  EXPECT_CODE(kInvalidArgument, CallHeadersOf({{"Authorization", "caf\xc3\xa9"}}));
}

TEST(TranslationTest, TellsUnreachableMembersFromTheirErrors) {
  EXPECT_EQ(ErrorReply(absl::UnavailableError("connection refused")).status, 502);
  EXPECT_EQ(ErrorReply(absl::UnavailableError("etcdserver: no leader")).status, 503);
  const http::Reply reply = ErrorReply(absl::UnimplementedError("unknown \"x\"\n"));
  EXPECT_EQ(reply.status, 501);
  EXPECT_EQ(reply.body, R"({"code":12,"message":"unknown \"x\"\n"})");
  EXPECT_NE(http::FindHeader(reply.headers, "Content-Security-Policy"), nullptr);
  EXPECT_EQ(ErrorLine(absl::DeadlineExceededError("any")),
            "{\"error\":{\"code\":4,\"message\":\"context deadline exceeded\"}}\n");
}

TEST(TranslationTest, EncodesTheServedCertificate) {
  EXPECT_EQ(CertificateHeader({.subject = "CN=m1", .not_before = 1, .not_after = 2}).value_or(""),
            absl::Base64Escape(
                R"({"flag":"cert-file","subject":"CN=m1","not_before":"1","not_after":"2"})"));
}

}  // namespace
}  // namespace kvorum::ctl::console
