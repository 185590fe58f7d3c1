#include "cmd/kvorumctl/console/login.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::ctl::console {
namespace {

class LoginTest : public ::testing::Test {
 protected:
  // Returns the current token. A login, if there is one, has the result `response`.
  StatusOr<std::string> Token(const StatusOr<std::string>& response) {
    return login_.Token([&] {
      ++logins_;
      return response;
    });
  }

  ManualClock clock_;
  Login login_{std::nullopt, &clock_};
  int logins_ = 0;
};

TEST_F(LoginTest, KeepsATokenUntilItIsRejected) {
  EXPECT_EQ(Token("a").value_or(""), "a");
  EXPECT_EQ(Token("b").value_or(""), "a");
  login_.Discard("a");
  EXPECT_EQ(Token("b").value_or(""), "b");
  login_.Discard("a");  // A slower request reports the same rejection.
  EXPECT_EQ(Token("c").value_or(""), "b");
  EXPECT_EQ(logins_, 2);
}

TEST_F(LoginTest, RetriesAtOnceAfterATemporaryFailure) {
  EXPECT_CODE(kUnavailable, Token(absl::UnavailableError("etcdserver: no leader")));
  EXPECT_EQ(Token("a").value_or(""), "a");
}

TEST_F(LoginTest, PausesAfterARejectedPassword) {
  EXPECT_CODE(kUnauthenticated, Token(absl::InvalidArgumentError("authentication failed")));
  EXPECT_CODE(kUnauthenticated, Token("a"));
  EXPECT_EQ(logins_, 1);
  clock_.Advance(Login::kPauseAfterRejection);
  EXPECT_EQ(Token("a").value_or(""), "a");
}

TEST(TokenRejectionTest, MatchesErrorsAndCancelReasons) {
  EXPECT_TRUE(IsTokenRejection("etcdserver: user name is empty"));
  EXPECT_TRUE(
      IsTokenRejection("rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"));
  EXPECT_FALSE(IsTokenRejection("etcdserver: permission denied"));
  EXPECT_FALSE(IsTokenRejection("etcdserver: request timed out"));
}

}  // namespace
}  // namespace kvorum::ctl::console
