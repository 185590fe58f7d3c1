#include "api/http/access_policy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace kvorum::api {
namespace {

http::Request RequestFrom(const std::string& host, const std::string& origin = "") {
  http::Request request;
  request.method = "GET";
  request.path = "/health";
  request.remote_host = "127.0.0.1";
  request.headers = {{"Host", host}};
  if (!origin.empty()) request.headers.emplace_back("origin", origin);
  return request;
}

TEST(AccessPolicyTest, AllowsEveryHostWithoutAnAllowlist) {
  EXPECT_EQ(AccessPolicy({}, {}).RefusalOf(RequestFrom("evil.com")), "");
  EXPECT_EQ(AccessPolicy({}, {"*"}).RefusalOf(RequestFrom("evil.com")), "");
  EXPECT_EQ(AccessPolicy({}, {"a.b", "*"}).RefusalOf(RequestFrom("evil.com")), "");
}

TEST(AccessPolicyTest, AllowsAListedHostOnAnyPort) {
  const AccessPolicy policy({}, {"127.0.0.1", "::1", "a.b"});
  EXPECT_EQ(policy.RefusalOf(RequestFrom("a.b")), "");
  EXPECT_EQ(policy.RefusalOf(RequestFrom("127.0.0.1:2379")), "");
  EXPECT_EQ(policy.RefusalOf(RequestFrom("[::1]:2379")), "");
  EXPECT_NE(policy.RefusalOf(RequestFrom("[::1]")), "") << "as Go splits it";
  EXPECT_NE(policy.RefusalOf(RequestFrom("a.b.c")), "");
  EXPECT_NE(policy.RefusalOf(RequestFrom("A.B")), "") << "case counts, as in etcd";
}

TEST(AccessPolicyTest, ErrorQuotesTheRejectedHost) {
  EXPECT_EQ(AccessPolicy({}, {"a.b"}).RefusalOf(RequestFrom("evil\"\x01.com:80")),
            "\netcd received your request, but the Host header was unrecognized.\n\n"
            "To fix this, choose one of the following options:\n"
            "- Enable TLS, then any HTTPS request will be allowed.\n"
            "- Add the hostname you want to use to the whitelist in settings.\n"
            "  - e.g. etcd --host-whitelist \"evil\\\"\\x01.com\"\n\n"
            "This requirement has been added to help prevent \"DNS Rebinding\" attacks "
            "(CVE-2018-5702).\n");
}

std::string AllowedOrigin(const AccessPolicy& policy, const std::string& origin) {
  for (const auto& [name, value] : policy.CorsHeaders(RequestFrom("h", origin))) {
    if (name == "Access-Control-Allow-Origin") return value;
  }
  return "none";
}

TEST(AccessPolicyTest, OriginsAreAllowedByName) {
  EXPECT_EQ(AllowedOrigin(AccessPolicy({"*"}, {}), "http://x"), "*");
  EXPECT_EQ(AllowedOrigin(AccessPolicy({"*"}, {}), ""), "*");
  EXPECT_EQ(AllowedOrigin(AccessPolicy({}, {}), ""), "none") << "a browser may cache the response";
  EXPECT_EQ(AllowedOrigin(AccessPolicy({"https://x:443"}, {}), "https://x"), "https://x");
  const AccessPolicy some({"http://x:1", "http://y:2"}, {});
  EXPECT_EQ(AllowedOrigin(some, "http://y:2"), "http://y:2");
  EXPECT_EQ(AllowedOrigin(some, "http://z:3"), "none");
  EXPECT_EQ(AllowedOrigin(some, ""), "none");
}

int StatusForPage(const http::Request& request, const AccessPolicy& policy = {{}, {"*"}}) {
  return policy.RefusalOfPage(request).value_or(http::Reply()).status;
}

TEST(AccessPolicyTest, RefusesForeignOrigins) {
  for (const char* const origin :
       {"http://other.example", "https://other.example:2379", "http://localhost:3000",
        "http://localhost", "http://localhost:2379.other.example", "http://127.0.0.1:2379", "null",
        "file://", "chrome-extension://abc"}) {
    EXPECT_EQ(StatusForPage(RequestFrom("localhost:2379", origin)), 403) << origin;
    EXPECT_EQ(StatusForPage(RequestFrom("localhost:2379", origin), {{"*"}, {}}), 200) << origin;
  }
  EXPECT_EQ(StatusForPage(RequestFrom("", "null")), 403);
  http::Request remote = RequestFrom("10.0.0.1:2379", "https://other.example");
  remote.remote_host = "10.0.0.9";
  remote.secure = true;
  EXPECT_EQ(StatusForPage(remote), 403) << "a browser may hold a client certificate";
}

TEST(AccessPolicyTest, DoesNotAdviseAllowingEveryOrigin) {
  const auto reply = AccessPolicy({}, {}).RefusalOfPage(RequestFrom("localhost:2379", "null"));
  EXPECT_THAT(reply.value_or(http::Reply()).body, testing::HasSubstr("serve it over HTTP"));
}

TEST(AccessPolicyTest, ServesPrograms) {
  for (const char* const origin : {"", "http://localhost/", "localhost"}) {
    EXPECT_EQ(StatusForPage(RequestFrom("any.example:2379", origin)), 200) << origin;
  }
}

TEST(AccessPolicyTest, ServesItsOwnPagesUnderItsOwnNames) {
  const AccessPolicy policy({}, {"*", "listed.example"}, {"http://Advertised.example:2379"});
  for (const std::string host :
       {"localhost:2379", "LOCALHOST", "a.localhost:1", "127.0.0.1:8000", "10.0.0.1:2379",
        "[::1]:2379", "[::1]", "listed.example", "advertised.example:2379"}) {
    EXPECT_EQ(StatusForPage(RequestFrom(host, "http://" + host), policy), 200) << host;
  }
}

TEST(AccessPolicyTest, ServesItsOwnPagesBehindAProxyThatRewritesTheHost) {
  const auto with = [](const std::string& name, const std::string& value) {
    http::Request request = RequestFrom("127.0.0.1:2379", "http://proxy.example");
    request.headers.emplace_back(name, value);
    return StatusForPage(request);
  };
  EXPECT_EQ(with("Sec-Fetch-Site", "same-origin"), 200);
  EXPECT_EQ(with("X-Console-Avoid-401", "true"), 200);
  EXPECT_EQ(with("Sec-Fetch-Site", "same-site"), 403);
  EXPECT_EQ(with("Access-Control-Request-Headers", "x-console-avoid-401"), 403);
}

TEST(AccessPolicyTest, RefusesUnknownHostNamesOnPlainLoopbackConnections) {
  for (const std::string host : {"other.example:2379", "localhost.example", "127.0.0.1.example"}) {
    http::Request request = RequestFrom(host, "http://" + host);
    request.headers.emplace_back("X-Console-Avoid-401", "true");
    for (const char* const client : {"127.0.0.1", "::1", "::ffff:127.0.0.1"}) {
      request.remote_host = client;
      EXPECT_EQ(StatusForPage(request), 421) << host << " from " << client;
    }
    request.secure = true;
    EXPECT_EQ(StatusForPage(request), 200);
    request.secure = false;
    for (const char* const client : {"10.0.0.9", ""}) {
      request.remote_host = client;
      EXPECT_EQ(StatusForPage(request), 200) << host << " from " << client;
    }
  }
}

TEST(AccessPolicyTest, ErrorsNameAValueOfTheFlagThatWorks) {
  for (const char* const host : {"127.0.0.1:2379", "proxy.example"}) {
    const http::Request request = RequestFrom(host, "https://proxy.example");
    EXPECT_THAT(AccessPolicy({}, {}).RefusalOfPage(request).value_or(http::Reply()).body,
                testing::HasSubstr("add \"https://proxy.example:443\" to --cors"));
    EXPECT_EQ(StatusForPage(request, {{"https://proxy.example:443"}, {}}), 200);
    EXPECT_NE(StatusForPage(request, {{"http://proxy.example:80"}, {}}), 200);
  }
}

}  // namespace
}  // namespace kvorum::api
