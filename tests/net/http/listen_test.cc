#include "net/http/listen.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <string>

#include "base/files/env.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::http {
namespace {

// Returns the address that a listener on `url` gets, or the error.
std::string ListenedAddress(const std::string& url) {
  const StatusOr<Url> parsed = ParseEndpointUrl(url);
  const StatusOr<BoundSocket> bound = parsed.ok() ? Listen(*parsed, false) : parsed.status();
  if (!bound.ok()) return std::string(bound.status().message());
  close(bound->fd);
  return bound->address;
}

TEST(ListenTest, AcceptsEverySpellingOfAnAddress) {
  for (const char* url : {"HTTP://127.0.0.1:0", "http://127.0.0.1:", "http://127.0.0.1:000",
                          "http://[::ffff:127.0.0.1]:0", "http://u:p,q@127.0.0.1:0",
                          "http://127.0.0.1:0?a:b", "http://127.0.0.1:0#a", "http://localhost:0"}) {
    EXPECT_THAT(ListenedAddress(url), testing::StartsWith("127.0.0.1:")) << url;
  }
}

TEST(ListenTest, DecodesTheSocketPath) {
  const TempDir dir;
  for (const std::string& url :
       {"unix://" + (dir / "a%20b"), "unix:" + (dir / "a b"), "UNIX://" + (dir / "a b?query")}) {
    EXPECT_EQ(ListenedAddress(url), dir / "a b") << url;
  }
  EXPECT_THAT(ListenedAddress("unix://" + (dir / "a%00b")),
              testing::HasSubstr("invalid socket path"));
}

TEST(ListenTest, DoesNotReplaceAFileWithContents) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().WriteFile(dir / "data", "keep"));
  EXPECT_EQ(ListenedAddress("unix://" + (dir / "data")),
            "listen unix " + (dir / "data") + ": bind: address already in use");
  EXPECT_EQ(PosixEnv().ReadFile(dir / "data").value_or(""), "keep");
}

}  // namespace
}  // namespace kvorum::http
