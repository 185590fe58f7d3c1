#include "server/stages/job_stage.h"

#include <gtest/gtest.h>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

TEST(JobStageTest, JobsRunWhenDueAndReturnTheirNextRunTime) {
  ManualClock clock;
  JobStage stage(clock);
  int often = 0;
  int once = 0;
  stage.Add([&](TimePoint now) {
    ++often;
    return now + std::chrono::seconds(1);
  });
  stage.Add([&](TimePoint) {
    ++once;
    return TimePoint::max();
  });
  EXPECT_TRUE(stage.Step(Wait::kNo));
  EXPECT_FALSE(stage.Step(Wait::kNo));
  clock.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(stage.Step(Wait::kNo));
  EXPECT_EQ(often, 2);
  EXPECT_EQ(once, 1);
}

TEST(JobStageTest, RunSoonMakesAJobDue) {
  ManualClock clock;
  JobStage stage(clock);
  int runs = 0;
  Job& job = stage.Add([&](TimePoint) {
    ++runs;
    return TimePoint::max();
  });
  stage.Step(Wait::kNo);
  job.RunSoon();
  job.RunSoon();
  EXPECT_TRUE(stage.Step(Wait::kYes));
  EXPECT_EQ(runs, 2);
}

TEST(CombinedPausesTest, PausesOnceForSeveralShortSteps) {
  ManualClock clock;
  CombinedPauses pauses;
  const auto pause_after = [&](Duration work) {
    const TimePoint began = clock.Now();
    clock.Advance(work);
    return pauses.After(clock, began) - clock.Now();
  };
  constexpr Duration kStep = CombinedPauses::kMinWork / 2;
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(pause_after(kStep), Duration(0));
    EXPECT_EQ(pause_after(kStep), 2 * kStep);
  }
  EXPECT_EQ(pause_after(10 * kStep), 10 * kStep);
}

}  // namespace
}  // namespace kvorum::server
