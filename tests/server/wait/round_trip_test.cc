#include "server/wait/round_trip.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

class RoundTripEstimateTest : public ::testing::Test {
 protected:
  static constexpr Duration kNear = RoundTrip::kDistant - Duration(1);
  static constexpr Duration kFar = 10 * RoundTrip::kDistant;

  void Add(Duration took) { estimate_.Add(now_ - took, now_); }

  TimePoint now_ = TimePoint() + RoundTrip::kWindow;
  RoundTrip estimate_;
};

TEST_F(RoundTripEstimateTest, IsNearBeforeTheFirstRound) {
  EXPECT_EQ(estimate_.shortest(), Duration::zero());
  EXPECT_FALSE(estimate_.distant());
}

TEST_F(RoundTripEstimateTest, TakesTheShortestRound) {
  Add(RoundTrip::kDistant);
  EXPECT_TRUE(estimate_.distant());
  Add(kNear);
  Add(kFar);
  EXPECT_EQ(estimate_.shortest(), kNear);
  EXPECT_FALSE(estimate_.distant());
}

TEST_F(RoundTripEstimateTest, ForgetsARoundAfterTwoWindowsWithRounds) {
  Add(kNear);
  now_ += 100 * RoundTrip::kWindow;
  Add(kFar);
  now_ += RoundTrip::kWindow - Duration(1);
  Add(kFar);
  EXPECT_EQ(estimate_.shortest(), kNear);
  now_ += Duration(1);
  Add(kFar);
  EXPECT_EQ(estimate_.shortest(), kFar);
}

}  // namespace
}  // namespace kvorum::server
