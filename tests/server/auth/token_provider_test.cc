#include "server/auth/token_provider.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class TokenProviderTest : public ::testing::Test {
 protected:
  StatusOr<std::unique_ptr<TokenProvider>> New(const std::string& options) {
    return TokenProvider::New(options, std::chrono::minutes(5), &clock_);
  }

  ManualClock clock_;
};

TEST_F(TokenProviderTest, SimpleTokensAreReplicated) {
  for (const char* options : {"simple", "simple,unknown=x"}) {
    ASSERT_OK_AND_ASSIGN(const auto provider, New(options));
    EXPECT_TRUE(provider->is_replicated());
    EXPECT_EQ(provider->NewPrefix().size(), 16u);
  }
}

TEST_F(TokenProviderTest, EmptyProviderTypeIssuesNoTokens) {
  ASSERT_OK_AND_ASSIGN(const auto provider, New(""));
  EXPECT_FALSE(provider->is_replicated());
  std::string token;
  EXPECT_EQ(provider->Assign({.username = "ann"}, "", Index(1), &token), Error::kAuthFailed);
  EXPECT_EQ(token, "");
  EXPECT_EQ(provider->Find("abcdefghijKLMNOP.42", 1), std::nullopt);
  EXPECT_EQ(provider->EntryOf("abcdefghijKLMNOP.42"), Index(0));
}

TEST_F(TokenProviderTest, RejectsInvalidOptions) {
  for (const char* options : {"foo", "Simple", " simple", "simple,", "simple,a", "simple,a=b=c",
                              "simple,a=b,a=c", ",", "jwt,sign-method"}) {
    const auto provider = New(options);
    EXPECT_CODE(kInvalidArgument, provider);
    EXPECT_EQ(provider.status().message(), "auth: invalid auth options") << options;
  }
}

TEST_F(TokenProviderTest, FingerprintIsAPrefixOfTheHash) {
  EXPECT_EQ(TokenFingerprint(""), "e3b0c44298fc");
  EXPECT_EQ(TokenFingerprint("abc"), "ba7816bf8f01");
}

}  // namespace
}  // namespace kvorum::server
