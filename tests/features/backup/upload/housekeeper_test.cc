#include "features/backup/upload/housekeeper.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class HousekeeperTest : public UploadFixture {
 protected:
  static constexpr std::chrono::hours kYear{365 * 24};

  // Leaves base snapshots at the entries 10 and 11.
  HousekeeperTest() {
    BackUpTenEntries();
    WriteAfterHours(6);
  }
  void WriteAfterHours(int hours) {
    clock_.Advance(std::chrono::hours(hours));
    RunSeconds(2, all_);
  }
  Index OldestBase() { return ListBases(store_, Timelines()[0])->front().index; }
};

TEST_F(HousekeeperTest, AClockJumpExpiresNothingUntilTheRetentionHasPassed) {
  clock_.JumpWall(kYear);
  WriteAfterHours(1);
  WriteAfterHours(6 * 24);
  EXPECT_EQ(OldestBase(), Index(10));
  WriteAfterHours(24);
  EXPECT_GT(OldestBase(), Index(10));
}

TEST_F(HousekeeperTest, StartsWithTheClockAYearAheadExpireNothing) {
  clock_.JumpWall(kYear);
  for (int start = 0; start < 3; ++start) {
    Restart(a_);
    RunSeconds(5, all_);
  }
  EXPECT_EQ(OldestBase(), Index(10));
}

TEST_F(HousekeeperTest, ANewMemberWithTheClockAYearAheadExpiresNothing) {
  ASSERT_OK(a_.disk.env.RemoveFile("/member/BACKUP-CLOCK"));
  clock_.JumpWall(kYear);
  Restart(a_);
  RunSeconds(5, all_);
  EXPECT_EQ(OldestBase(), Index(10));
}

TEST_F(HousekeeperTest, RestartsAndReplacementsDoNotPreventDeletions) {
  for (int day = 0; day < 9; ++day) {
    if (day % 2 == 0) {
      ASSERT_OK(a_.disk.env.RemoveFile("/member/BACKUP-CLOCK"));
    }
    clock_.Advance(std::chrono::minutes(10));
    Restart(a_);
    RunSeconds(1);
    WriteAfterHours(24);
  }
  EXPECT_GT(OldestBase(), Index(10));
  EXPECT_EQ(ListAnchors(store_, Timelines()[0]).value(), ListBases(store_, Timelines()[0]).value());
}

TEST_F(HousekeeperTest, AnotherClustersRetentionSparesTheTimeline) {
  c_.target.schedule.retention = c_.target.schedule.base_interval = std::chrono::seconds(1);
  LeaveTimeline(c_.disk.env, c_.disk.paths, /*has_backup=*/true);
  Restart(c_);
  Elect({&c_}, c_);
  RunSeconds(20, {&c_});
  EXPECT_EQ(OldestBase(), Index(10));
  EXPECT_LT(Bases(), 5u);
}

TEST_F(HousekeeperTest, AFailedChoreIsReportedUntilItSucceeds) {
  const std::vector<std::pair<Call, std::string>> faults = {
      {Call::kDelete, "/"}, {Call::kCommit, "/hash/"}, {Call::kList, "/hash"}};
  for (const auto& fault : faults) {
    int failures = 0;
    fails_ = [&](Call call, const std::string& name) {
      return call == fault.first && name.find(fault.second) != std::string::npos && ++failures;
    };
    WriteAfterHours(8 * 24);
    for (int period = 0; period < 3; ++period) {
      failures = 0;
      RunSeconds(65);
      EXPECT_EQ(a_.status().error, "injected") << fault.second;
      EXPECT_GT(failures, 0) << fault.second;
    }
    EXPECT_EQ(a_.status().revision, a_.revision);
    fails_ = nullptr;
    RunSeconds(65);
    EXPECT_EQ(a_.status().error, "") << fault.second;
  }
}

TEST(WitnessedTimeTest, AMemberThatRunsOnlyByDayCountsOnlyThatTime) {
  using std::chrono::hours;
  WitnessedTime witnessed;
  const Timestamp start(hours(500'000));
  for (int day = 0; day < 10; ++day) {
    witnessed.Observe(start + hours(24 * day), Duration(0), hours(1));
    witnessed.Observe(start + hours(24 * day + 8), hours(8), hours(1));
  }
  EXPECT_EQ(witnessed.Cutoff(hours(20), {}), start + hours(24 * 7 + 4));
}

TEST(WitnessedTimeTest, ANewMemberDoesNotCountAJumpBetweenTheBasesOfOthers) {
  using std::chrono::hours;
  const Timestamp start(hours(500'000));
  std::vector<BaseName> bases;
  for (const int hour : {0, 6, 12, 18, 9000, 9006}) bases.push_back({.time = start + hours(hour)});
  WitnessedTime witnessed;
  witnessed.Observe(start + hours(9007), Duration(0), hours(1));
  EXPECT_EQ(witnessed.Cutoff(hours(20), bases), start + hours(4));
  witnessed.Observe(start + hours(9023), hours(16), hours(1));
  EXPECT_EQ(witnessed.Cutoff(hours(20), bases), start + hours(9002));
}

TEST(WitnessedTimeTest, ACorrectedClockTakesItsJumpBack) {
  using std::chrono::hours;
  const Timestamp start(hours(500'000));
  WitnessedTime witnessed(start, {});
  witnessed.Observe(start + hours(9000), Duration(0), hours(1));
  EXPECT_EQ(witnessed.Cutoff(hours(20), {}), start - hours(20));
  witnessed.Observe(start + hours(2), hours(2), hours(1));
  witnessed.Observe(start + hours(30), hours(28), hours(1));
  EXPECT_EQ(witnessed.Cutoff(hours(20), {}), start + hours(10));
}

}  // namespace
}  // namespace kvorum::backup
