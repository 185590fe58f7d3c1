#include "cmd/kvorumctl/console/loopback.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/testing/expect_ok.h"

namespace kvorum::ctl::console {
namespace {

Status CheckHeaders(const http::Headers& headers) {
  return CheckHostAndOrigin({.headers = headers});
}

TEST(LoopbackTest, ListensOnlyOnLoopback) {
  EXPECT_EQ(LoopbackListenUrl("127.0.0.1:0").value_or(""), "http://127.0.0.1:0");
  EXPECT_EQ(LoopbackListenUrl("127.8.9.1:65535").value_or(""), "http://127.8.9.1:65535");
  EXPECT_EQ(LoopbackListenUrl("localhost:80").value_or(""), "http://127.0.0.1:80");
  EXPECT_EQ(LoopbackListenUrl("[0:0::1]:80").value_or(""), "http://[::1]:80");
  for (const char* address : {"", ":80", "0.0.0.0:80", "[::]:80", "192.0.2.1:80", "example.com:80",
                              "127.0.0.1", "127.0.0.1:", "127.0.0.1:65536", "127.0.0.1:+1",
                              "127.example.com:80", "http://127.0.0.1:80"}) {
    EXPECT_CODE(kInvalidArgument, LoopbackListenUrl(address)) << address;
  }
}

TEST(LoopbackTest, HostMustBeLoopbackWithAnyPort) {
  for (const char* host : {"127.0.0.1:8080", "127.0.0.1", "LocalHost:1", "localhost", "[::1]:9",
                           "[::1]", "127.0.0.2:9"}) {
    EXPECT_OK(CheckHeaders({{"Host", host}})) << host;
  }
  for (const char* host :
       {"", "example.com", "localhost.example.com:80", "127.0.0.1.example.com", "a.localhost",
        "0.0.0.0:80", "localhost:80@example.com", "192.0.2.1:80", "localhost:x", "[::2]:80"}) {
    EXPECT_CODE(kPermissionDenied, CheckHeaders({{"Host", host}})) << host;
  }
  EXPECT_CODE(kPermissionDenied, CheckHeaders({{"Host", std::string("127.0.0.1\0.x", 12)}}));
  EXPECT_CODE(kPermissionDenied, CheckHeaders({}));
}

TEST(LoopbackTest, OriginMustBeThatOfTheRequest) {
  EXPECT_OK(CheckHeaders({{"Host", "localhost:81"}, {"Origin", "http://localhost:81"}}));
  for (const char* origin : {"", "null", "http://localhost:82", "http://localhost",
                             "https://localhost:81", "http://127.0.0.1:81", "http://example.com"}) {
    EXPECT_CODE(kPermissionDenied, CheckHeaders({{"Host", "localhost:81"}, {"Origin", origin}}))
        << origin;
  }
}

TEST(LoopbackTest, OtherSitesMayNotCallTheApi) {
  EXPECT_OK(CheckFetchSite({}));
  for (const char* site : {"same-origin", "none"}) {
    EXPECT_OK(CheckFetchSite({.headers = {{"Sec-Fetch-Site", site}}}));
  }
  for (const char* site : {"same-site", "cross-site", ""}) {
    EXPECT_CODE(kPermissionDenied, CheckFetchSite({.headers = {{"Sec-Fetch-Site", site}}}));
  }
}

}  // namespace
}  // namespace kvorum::ctl::console
