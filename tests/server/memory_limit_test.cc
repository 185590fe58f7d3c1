#include "server/memory_limit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

using testing::HasSubstr;

constexpr int64_t kLimit = 1000;

class MemoryLimitTest : public testing::Test {
 protected:
  // Sets the simulated RSS, and advances the clock so that it is sampled again.
  void Take(int64_t bytes) {
    resident_ = bytes;
    clock_.Advance(MemoryLimit::kInterval);
  }

  ManualClock clock_;
  int64_t resident_ = 0;
  int looks_ = 0;
  MemoryLimit limit_{kLimit, &clock_, [this] {
                       ++looks_;
                       return resident_;
                     }};
};

TEST_F(MemoryLimitTest, TriggersBelowTheLimitAndClearsWithHysteresis) {
  Take(899);
  EXPECT_FALSE(limit_.Reached());
  Take(900);
  EXPECT_TRUE(limit_.Reached());
  Take(880);
  EXPECT_TRUE(limit_.Refuses());
  Take(860);
  EXPECT_FALSE(limit_.Refuses());
}

TEST_F(MemoryLimitTest, AdmitsOnlyBytesThatFit) {
  Take(600);
  EXPECT_TRUE(limit_.HasCapacityFor(299));
  EXPECT_FALSE(limit_.HasCapacityFor(301));
  Take(900);
  EXPECT_FALSE(limit_.HasCapacityFor(1));
  EXPECT_TRUE(NoMemoryLimit().HasCapacityFor(int64_t{1} << 50));
}

TEST_F(MemoryLimitTest, KeepsAReservationWithinTheTolerance) {
  limit_.Reserve(150);
  Take(890);
  EXPECT_FALSE(limit_.Reached());
  limit_.Reserve(400);
  Take(690);
  EXPECT_FALSE(limit_.Reached());
  Take(710);
  EXPECT_TRUE(limit_.Reached());
  limit_.Reserve(0);
  Take(710);
  EXPECT_FALSE(limit_.Reached());
}

TEST_F(MemoryLimitTest, KeepsAReservationBelowTheHardLimit) {
  limit_.SetHardLimit(1050);
  limit_.Reserve(400);
  Take(640);
  EXPECT_FALSE(limit_.Reached());
  Take(660);
  EXPECT_TRUE(limit_.Reached());
  limit_.SetHardLimit(500);
  limit_.Reserve(0);
  Take(860);
  EXPECT_FALSE(limit_.Reached());
}

TEST_F(MemoryLimitTest, SamplesTheProcessOncePerInterval) {
  for (int i = 0; i < 100; ++i) limit_.Reached();
  EXPECT_EQ(looks_, 1);
  Take(0);
  limit_.Reached();
  EXPECT_EQ(looks_, 2);
}

TEST_F(MemoryLimitTest, LogsOncePerMinute) {
  testing::internal::CaptureStderr();
  for (int i = 0; i < 10; ++i) {
    Take(950);
    EXPECT_TRUE(limit_.Reached());
    Take(0);
    EXPECT_FALSE(limit_.Reached());
  }
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_THAT(log, HasSubstr(R"("resident-bytes":950,"memory-limit-bytes":1000)"));
  EXPECT_EQ(log.find("close to the limit"), log.rfind("close to the limit"));
}

TEST(NoMemoryLimitTest, IsNeverReached) { EXPECT_FALSE(NoMemoryLimit().Reached()); }

TEST(ResidentBytesTest, GrowsWithMemoryUse) {
  constexpr size_t kBytes = 64 << 20;
  const int64_t before = ResidentBytes();
  EXPECT_GT(before, 0);
  const std::vector<char> used(kBytes, 'u');
  EXPECT_GE(ResidentBytes() - before, static_cast<int64_t>(kBytes) * 9 / 10);
}

}  // namespace
}  // namespace kvorum::server
