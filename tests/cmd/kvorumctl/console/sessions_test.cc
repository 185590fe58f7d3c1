#include "cmd/kvorumctl/console/sessions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvorum::ctl::console {
namespace {

std::string OpenNext(Sessions& sessions) { return sessions.Open(sessions.token()).value_or(""); }

TEST(SessionsTest, TokenWorksOnceAndIsNoSession) {
  Sessions sessions;
  const std::string token = sessions.token();
  EXPECT_THAT(token, ::testing::MatchesRegex("[0-9a-f]{64}"));
  EXPECT_NE(token, Sessions().token());
  EXPECT_FALSE(sessions.Use(token));

  const std::string secret = OpenNext(sessions);
  EXPECT_TRUE(sessions.Use(secret));
  EXPECT_FALSE(sessions.Use(token));
  EXPECT_FALSE(sessions.Open(token));
  EXPECT_FALSE(sessions.Open(secret));
}

TEST(SessionsTest, WrongGuessesHaveNoEffect) {
  Sessions sessions;
  const std::string secret = OpenNext(sessions);
  const std::string token = sessions.token();
  for (size_t i = 0; i < token.size(); ++i) {
    EXPECT_FALSE(sessions.Open(token.substr(0, i)));
    EXPECT_FALSE(sessions.Open(std::string(token).replace(i, 1, "x")));
    EXPECT_FALSE(sessions.Use(secret.substr(0, i)));
    EXPECT_FALSE(sessions.Use(std::string(secret).replace(i, 1, "x")));
  }
  EXPECT_FALSE(sessions.Open(token + "0"));
  EXPECT_TRUE(sessions.Use(secret));
  EXPECT_TRUE(sessions.Open(token));
}

TEST(SessionsTest, EndsOnlyTheGivenSession) {
  Sessions sessions;
  const std::string first = OpenNext(sessions);
  const std::string second = OpenNext(sessions);
  sessions.End(first);
  sessions.End("unknown");
  EXPECT_FALSE(sessions.Use(first));
  EXPECT_TRUE(sessions.Use(second));
}

TEST(SessionsTest, EvictsTheLeastRecentlyUsed) {
  Sessions sessions;
  std::vector<std::string> secrets;
  for (size_t i = 0; i < Sessions::kMaxSessions; ++i) secrets.push_back(OpenNext(sessions));
  EXPECT_TRUE(sessions.Use(secrets[0]));
  secrets.push_back(OpenNext(sessions));
  for (size_t i = 0; i < secrets.size(); ++i) EXPECT_EQ(sessions.Use(secrets[i]), i != 1) << i;
}

}  // namespace
}  // namespace kvorum::ctl::console
