#include "base/url_credentials.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(MaskUrlCredentialsTest, MasksPasswordsAndTokens) {
  EXPECT_EQ(MaskUrlCredentials("http://anna:secret@a:2380"), "http://***@a:2380");
  EXPECT_EQ(MaskUrlCredentials("https://token@[::1]:2380/raft"), "https://***@[::1]:2380/raft");
  EXPECT_EQ(MaskUrlCredentials("http://anna:a@b,c=d:e@a:2380"), "http://***@a:2380");
}

TEST(MaskUrlCredentialsTest, MasksEveryUrlInAText) {
  EXPECT_EQ(MaskUrlCredentials("a=http://u:p@a:1,b=http://b:1,c=http://u:p@c:1"),
            "a=http://***@a:1,b=http://b:1,c=http://***@c:1");
  EXPECT_EQ(MaskUrlCredentials(R"(Get "http://u:p@a:1": refused for x@y)"),
            R"(Get "http://***@a:1": refused for x@y)");
}

TEST(MaskUrlCredentialsTest, KeepsOtherText) {
  for (const char* text : {"", "://", "anna@example.com", "http://a:1/x@y", "http://a:1?x@y",
                           "http://a:1 by x@y", "unix://@abstract", "file:///backup@2"}) {
    EXPECT_EQ(MaskUrlCredentials(text), text);
  }
}

}  // namespace
}  // namespace kvorum
