#include "server/auth/login_limiter.h"

#include <gtest/gtest.h>

#include <ctime>
#include <string>

#include "server/auth/password.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

constexpr Duration kMs = std::chrono::milliseconds(1);

class LoginLimiterTest : public ::testing::Test {
 protected:
  void Fail(const std::string& user, const std::string& address, int times) {
    for (int i = 0; i < times; ++i) limiter_.OnFailure(user, address);
  }

  ManualClock clock_;
  LoginLimiter limiter_{&clock_};
};

TEST_F(LoginLimiterTest, DelaysDoubleAfterAFewFailures) {
  for (const int expected : {0, 0, 0, 0, 0, 100, 200, 400, 800, 800, 800}) {
    EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), expected * kMs);
    EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), expected * kMs) << "asking costs nothing";
    limiter_.OnFailure("ann", "10.0.0.1");
  }
}

TEST_F(LoginLimiterTest, TheDelayCountsFromTheLastFailure) {
  Fail("ann", "10.0.0.1", 8);
  clock_.Advance(300 * kMs);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 500 * kMs);
  clock_.Advance(500 * kMs);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 0 * kMs);
  Fail("ann", "10.0.0.1", 1);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 800 * kMs) << "waiting is no forgiveness";
}

TEST_F(LoginLimiterTest, APairStaysThrottledAfterItsDelayUntilItSucceeds) {
  Fail("ann", "a", LoginLimiter::kFreeFailures - 1);
  EXPECT_FALSE(limiter_.IsThrottled("ann", "a"));
  Fail("ann", "a", 1);
  clock_.Advance(LoginLimiter::kLongestDelay);
  EXPECT_TRUE(limiter_.IsThrottled("ann", "a"));
  limiter_.OnSuccess("ann", "a");
  EXPECT_FALSE(limiter_.IsThrottled("ann", "a"));
}

TEST_F(LoginLimiterTest, ARepeatedWrongPasswordIsHashedOnce) {
  const std::string hash = *HashPassword("right", 8);
  const std::clock_t start = std::clock();  // CPU time does not depend on the host's load.
  EXPECT_FALSE(limiter_.Verify("ann", "wrong", hash));
  const std::clock_t first = std::clock() - start;
  for (int i = 0; i < 50; ++i) EXPECT_FALSE(limiter_.Verify("ann", "wrong", hash));
  EXPECT_LT(std::clock() - start, 10 * first);
  EXPECT_TRUE(limiter_.Verify("ann", "right", hash));
  EXPECT_TRUE(limiter_.Verify("ann", "wrong", *HashPassword("wrong", kBcryptCostMin)));
}

TEST_F(LoginLimiterTest, OthersAreNotDelayed) {
  Fail("ann", "10.0.0.1", 100);
  EXPECT_GT(limiter_.DelayOf("ann", "10.0.0.1"), 0 * kMs);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.2"), 0 * kMs);
  EXPECT_EQ(limiter_.DelayOf("bob", "10.0.0.1"), 0 * kMs);
  EXPECT_EQ(limiter_.DelayOf("ann1", "0.0.0.1"), 0 * kMs);
  EXPECT_EQ(limiter_.DelayOf("", "ann10.0.0.1"), 0 * kMs);
}

TEST_F(LoginLimiterTest, ASuccessClearsThePair) {
  Fail("ann", "10.0.0.1", 100);
  Fail("bob", "10.0.0.1", 100);
  limiter_.OnSuccess("ann", "10.0.0.1");
  limiter_.OnSuccess("eve", "10.0.0.1");
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 0 * kMs);
  EXPECT_GT(limiter_.DelayOf("bob", "10.0.0.1"), 0 * kMs);
  Fail("ann", "10.0.0.1", 4);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 0 * kMs) << "counted anew";
}

TEST_F(LoginLimiterTest, FailuresExpire) {
  Fail("ann", "10.0.0.1", 100);
  clock_.Advance(LoginLimiter::kMemory - Duration(1));
  Fail("ann", "10.0.0.1", 1);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), LoginLimiter::kLongestDelay);
  clock_.Advance(LoginLimiter::kMemory);
  Fail("ann", "10.0.0.1", 1);
  EXPECT_EQ(limiter_.DelayOf("ann", "10.0.0.1"), 0 * kMs);
}

TEST_F(LoginLimiterTest, EvictsThePairWithTheOldestFailure) {
  Fail("first", "a", 10);
  Fail("second", "a", 10);
  for (size_t i = 2; i < LoginLimiter::kPairsMax; ++i) Fail("user" + std::to_string(i), "a", 1);
  Fail("first", "a", 1);
  EXPECT_GT(limiter_.DelayOf("second", "a"), 0 * kMs) << "asking does not keep it";
  Fail("one more", "a", 1);
  EXPECT_GT(limiter_.DelayOf("first", "a"), 0 * kMs);
  EXPECT_EQ(limiter_.DelayOf("second", "a"), 0 * kMs);
}

}  // namespace
}  // namespace kvorum::server
