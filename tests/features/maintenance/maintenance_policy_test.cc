#include "features/maintenance/maintenance_policy.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvorum::maintenance {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using DefragmentReason = DefragmentPolicy::Reason;
using DisarmKind = DisarmVerdict::Kind;

constexpr int64_t kMegabyte = 1'000'000;
constexpr TimePoint kPolicyStart = TimePoint() + std::chrono::hours(1);

// Sizes are in megabytes, which with the default quota are also percentages.
SpaceState SpaceInMegabytes(int64_t size, int64_t in_use, int64_t quota = 100) {
  return {.size_bytes = size * kMegabyte,
          .in_use_bytes = in_use * kMegabyte,
          .quota_bytes = quota * kMegabyte};
}

SpaceState Alarmed(SpaceState space) {
  space.alarm = true;
  return space;
}

std::optional<DefragmentReason> FirstDecision(const SpaceState& space, size_t rank = 0) {
  return DefragmentPolicy().Decide(space, rank, kPolicyStart);
}

TEST(DefragmentPolicyTest, RunsWhenHalfOfTheDatabaseIsUnused) {
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(40, 20)), DefragmentReason::kUnusedSpace);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(40, 21)), std::nullopt);
}

TEST(DefragmentPolicyTest, AFullDiskIsUrgentFarBelowTheQuota) {
  SpaceState space = SpaceInMegabytes(400, 350, 2000);
  EXPECT_EQ(FirstDecision(space), std::nullopt);
  EXPECT_FALSE(EarlyCompactionPolicy().Decide(space, kPolicyStart));
  space.disk_full = true;
  EXPECT_EQ(FirstDecision(space, /*rank=*/2), DefragmentReason::kDiskFull);
  EXPECT_TRUE(EarlyCompactionPolicy().Decide(space, kPolicyStart));
  space.size_bytes = space.in_use_bytes;
  EXPECT_EQ(FirstDecision(space), std::nullopt);
}

TEST(DefragmentPolicyTest, IgnoresALittleUnusedSpace) {
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(10, 1)), std::nullopt);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(11, 1)), DefragmentReason::kUnusedSpace);
  for (const int64_t quota : {2000, -1}) {
    EXPECT_EQ(FirstDecision(SpaceInMegabytes(34, 1, quota)), std::nullopt);
    EXPECT_EQ(FirstDecision(SpaceInMegabytes(35, 1, quota)), DefragmentReason::kUnusedSpace);
  }
}

TEST(DefragmentPolicyTest, RunsBeforeTheQuotaIsReached) {
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(80, 74)), DefragmentReason::kNearQuota);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(79, 60)), std::nullopt);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(80, 76)), std::nullopt);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(80, 60, -1)), std::nullopt);
}

TEST(DefragmentPolicyTest, DuringAnAlarmRunsOnlyIfThatHelps) {
  EXPECT_EQ(FirstDecision(Alarmed(SpaceInMegabytes(91, 90))), DefragmentReason::kAlarm);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(91, 90)), std::nullopt);
  EXPECT_EQ(FirstDecision(Alarmed(SpaceInMegabytes(100, 99))), std::nullopt);
  EXPECT_EQ(FirstDecision(Alarmed(SpaceInMegabytes(50, 49))), std::nullopt);
}

TEST(DefragmentPolicyTest, MembersTakeTurnsUnlessItIsUrgent) {
  const SpaceState space = SpaceInMegabytes(40, 10);
  DefragmentPolicy policy;
  EXPECT_EQ(policy.Decide(space, 2, kPolicyStart), std::nullopt);
  EXPECT_EQ(policy.Decide(space, 2, kPolicyStart + seconds(9)), std::nullopt);
  EXPECT_EQ(policy.Decide(space, 2, kPolicyStart + seconds(10)), DefragmentReason::kUnusedSpace);
  EXPECT_EQ(FirstDecision(SpaceInMegabytes(90, 10), 2), DefragmentReason::kNearQuota);
}

TEST(DefragmentPolicyTest, LongRunsLengthenThePauseAndTheTurns) {
  const SpaceState space = SpaceInMegabytes(40, 10);
  DefragmentPolicy policy;
  policy.OnFinished(true, seconds(30), kPolicyStart);
  EXPECT_EQ(policy.Decide(SpaceInMegabytes(90, 10), 1, kPolicyStart + seconds(1)),
            DefragmentReason::kNearQuota);
  EXPECT_EQ(policy.Decide(space, 0, kPolicyStart + seconds(599)), std::nullopt);
  EXPECT_EQ(policy.Decide(space, 1, kPolicyStart + seconds(600)), std::nullopt);
  EXPECT_EQ(policy.Decide(space, 1, kPolicyStart + seconds(629)), std::nullopt);
  EXPECT_EQ(policy.Decide(space, 1, kPolicyStart + seconds(630)), DefragmentReason::kUnusedSpace);
}

TEST(DefragmentPolicyTest, BacksOffAfterFailuresUntilOneSucceeds) {
  const SpaceState space = Alarmed(SpaceInMegabytes(100, 10));
  DefragmentPolicy policy;
  TimePoint now = kPolicyStart;
  const auto fail_and_expect_delay = [&](Duration delay) {
    policy.OnFinished(false, seconds(0), now);
    now += delay;
    EXPECT_EQ(policy.Decide(space, 0, now - milliseconds(1)), std::nullopt);
    EXPECT_EQ(policy.Decide(space, 0, now), DefragmentReason::kAlarm);
  };
  for (const int delay : {1, 2, 4, 8, 16, 32, 60, 60}) fail_and_expect_delay(seconds(delay));
  policy.OnFinished(true, seconds(0), now);
  fail_and_expect_delay(seconds(1));
}

TEST(EarlyCompactionPolicyTest, CompactsNearTheQuotaOrDuringAnAlarm) {
  EXPECT_FALSE(EarlyCompactionPolicy().Decide(SpaceInMegabytes(95, 69), kPolicyStart));
  EXPECT_TRUE(EarlyCompactionPolicy().Decide(SpaceInMegabytes(70, 70), kPolicyStart));
  EXPECT_FALSE(EarlyCompactionPolicy().Decide(SpaceInMegabytes(9000, 9000, -1), kPolicyStart));
  EXPECT_TRUE(EarlyCompactionPolicy().Decide(Alarmed(SpaceInMegabytes(1, 1, -1)), kPolicyStart));
}

TEST(EarlyCompactionPolicyTest, WaitsForGrowthAfterACompactionThatFreedLittle) {
  EarlyCompactionPolicy policy;
  policy.OnFinished(true, 80 * kMegabyte, kPolicyStart);
  const TimePoint later = kPolicyStart + seconds(1000);
  EXPECT_FALSE(policy.Decide(SpaceInMegabytes(80, 78), later));
  EXPECT_FALSE(policy.Decide(SpaceInMegabytes(83, 83), later));
  EXPECT_TRUE(policy.Decide(SpaceInMegabytes(84, 84), later));
}

TEST(EarlyCompactionPolicyTest, RetriesAFailureAfterADelay) {
  EarlyCompactionPolicy policy;
  policy.OnFinished(false, 80 * kMegabyte, kPolicyStart);
  EXPECT_FALSE(policy.Decide(SpaceInMegabytes(80, 80), kPolicyStart + milliseconds(999)));
  EXPECT_TRUE(policy.Decide(SpaceInMegabytes(80, 80), kPolicyStart + seconds(1)));
}

class DecideDisarmTest : public ::testing::Test {
 protected:
  DecideDisarmTest() {
    for (uint64_t id = 1; id <= 3; ++id) {
      members_.push_back({.id = MemberId(id),
                          .response = {.value = {.size_bytes = 90 * kMegabyte,
                                                 .in_use_bytes = 50 * kMegabyte,
                                                 .quota_bytes = 100 * kMegabyte,
                                                 .applied = Index(7),
                                                 .reclaims_space = true}}});
    }
  }
  server::peer::SpaceReport& Report(size_t id) { return members_[id - 1].response.value; }
  void Expect(DisarmKind kind, uint64_t id) const {
    const DisarmVerdict verdict = DecideDisarm(members_, Index(7));
    EXPECT_EQ(verdict.kind, kind);
    EXPECT_EQ(verdict.member.id, MemberId(id));
  }

  std::vector<MemberSpace> members_;
};

TEST_F(DecideDisarmTest, TheFirstMemberWithTheFlagClearsTheAlarm) {
  Expect(DisarmKind::kClear, 1);
  Report(1).reclaims_space = false;
  Expect(DisarmKind::kClear, 2);
}

TEST_F(DecideDisarmTest, EachMemberIsComparedWithItsOwnQuota) {
  Report(2).quota_bytes = 99 * kMegabyte;
  Expect(DisarmKind::kFragmented, 2);
  Report(2).quota_bytes = 55 * kMegabyte;
  Expect(DisarmKind::kFull, 2);
  Report(2).quota_bytes = -1;
  Expect(DisarmKind::kClear, 1);
}

TEST_F(DecideDisarmTest, AnUnknownOrOutdatedSizeKeepsTheAlarm) {
  Report(3).applied = Index(6);
  Expect(DisarmKind::kLagging, 3);
  members_[2].response = {.error = server::Error::kTimeout};
  Expect(DisarmKind::kUnreachable, 3);
  members_[2].response = {.error = server::Error::kUnimplemented};
  Expect(DisarmKind::kUnsupported, 3);
}

TEST_F(DecideDisarmTest, ReportsTheMostSeriousObstacle) {
  members_[0].response = {.error = server::Error::kTimeout};
  Report(3).applied = Index(6);
  Expect(DisarmKind::kUnreachable, 1);
  Report(2).in_use_bytes = 91 * kMegabyte;
  Expect(DisarmKind::kFull, 2);
}

}  // namespace
}  // namespace kvorum::maintenance
