#include "net/http/linger.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvorum::http {
namespace {

class LingerTest : public testing::Test {
 protected:
  static TimePoint At(int seconds) { return TimePoint() + std::chrono::seconds(seconds); }
  static PendingOutput Unacknowledged(size_t bytes) { return {.unacknowledged_bytes = bytes}; }

  Linger linger_{std::chrono::seconds(2), At(0)};
};

TEST_F(LingerTest, ClosesAfterTheQuietPeriod) {
  EXPECT_FALSE(linger_.ShouldClose({}, At(1)));
  EXPECT_TRUE(linger_.ShouldClose({}, At(2)));
}

TEST_F(LingerTest, DoesNotWaitForADeadHostToAcknowledgeControlFrames) {
  EXPECT_TRUE(linger_.ShouldClose(Unacknowledged(50), At(2)));
}

TEST_F(LingerTest, WaitsForEveryUnwrittenByte) {
  EXPECT_FALSE(linger_.ShouldClose({.unwritten_bytes = 1}, At(10)));
}

TEST_F(LingerTest, WaitsForASlowReaderAndThenForTheQuietPeriod) {
  for (size_t i = 1; i <= 10; ++i) {
    EXPECT_FALSE(linger_.ShouldClose(Unacknowledged(100'000 - i), At(20 * static_cast<int>(i))));
  }
  EXPECT_FALSE(linger_.ShouldClose({}, At(210)));
  EXPECT_TRUE(linger_.ShouldClose({}, At(212)));
}

TEST_F(LingerTest, ClosesWhenTheOutputStalls) {
  EXPECT_FALSE(linger_.ShouldClose(Unacknowledged(100'000), At(1)));
  EXPECT_FALSE(linger_.ShouldClose(Unacknowledged(100'000), At(30)));
  EXPECT_TRUE(linger_.ShouldClose(Unacknowledged(100'000), At(31)));
}

TEST_F(LingerTest, InputExtendsTheQuietPeriodUpToTheStallTimeout) {
  for (int second = 1; second <= 30; ++second) {
    linger_.OnInput(13, At(second));
    EXPECT_EQ(linger_.ShouldClose({}, At(second)), second == 30);
  }
}

TEST_F(LingerTest, AFloodDoesNotExtendTheQuietPeriod) {
  linger_.OnInput(Linger::kMaxDiscardedBytes + 1, At(2));
  EXPECT_TRUE(linger_.ShouldClose({}, At(2)));
}

}  // namespace
}  // namespace kvorum::http
