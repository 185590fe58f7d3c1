#include "console/origins.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/strings.h"

namespace kvorum::console {
namespace {

TEST(OriginsTest, AreWrittenAsByABrowser) {
  EXPECT_THAT(OriginsOf({"HTTP://M-1.Example:02379/", "http://m-1.example:2379", "http://a:80",
                         "https://a:443", "https://10.0.0.1:80"}),
              testing::ElementsAre("http://m-1.example:2379", "http://a", "https://a",
                                   "https://10.0.0.1:80"));
}

TEST(OriginsTest, HostileUrlsCannotChangeThePolicy) {
  for (const char* const host : {"",
                                 "*",
                                 "*.example",
                                 "a:*",
                                 "a; script-src *",
                                 "a:1;script-src",
                                 "a,b",
                                 "a b",
                                 "a\tb",
                                 "a\r\nSet-Cookie: x",
                                 "a'unsafe-inline'",
                                 "a\"",
                                 "user@a",
                                 "a/path",
                                 "a?q",
                                 "a#f",
                                 "a%20b",
                                 "é",
                                 "a..b",
                                 ".",
                                 "a_b",
                                 "[::1]:2379",
                                 "a:",
                                 ":1",
                                 "a:0",
                                 "a:+1",
                                 "a: 1",
                                 "a:65536",
                                 "a:99999999999999999999",
                                 "a:1:2"}) {
    EXPECT_THAT(OriginsOf({StrCat("http://", host)}), testing::IsEmpty()) << host;
  }
  EXPECT_THAT(OriginsOf({"", "*", "http:", "data:", "ws://a", "unix://a:1", " http://a",
                         std::string("http://a\0b", 10), "http://" + std::string(1000, 'a')}),
              testing::IsEmpty());
}

TEST(OriginsTest, AreLimitedInNumber) {
  std::vector<std::string> urls(1000);
  for (size_t i = 0; i < urls.size(); ++i) urls[i] = StrCat("http://m", i);
  EXPECT_EQ(OriginsOf(urls).size(), kMaxOrigins);
}

}  // namespace
}  // namespace kvorum::console
