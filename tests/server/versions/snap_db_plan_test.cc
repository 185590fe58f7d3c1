#include "server/versions/snap_db_plan.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

class SnapDbPlanTest : public ::testing::Test {
 protected:
  using enum SnapDbPlan::Action;
  static constexpr uint64_t kMiB = 1 << 20;

  SnapDbPlan::Action Action() const { return PlanSnapDb(facts_).action; }

  // The file is behind, has no garbage, and is due for a refresh.
  SnapDbFacts facts_{.applied = Index(20),
                     .file = Index(10),
                     .appendable = {{.used_bytes = 100 * kMiB, .live_bytes = 100 * kMiB}},
                     .due = true,
                     .spare_bytes = 1000 * kMiB};
};

TEST_F(SnapDbPlanTest, AnIdleMemberWritesNothing) {
  facts_.file = facts_.applied;
  facts_.appendable->used_bytes = 290 * kMiB;
  EXPECT_EQ(Action(), kUpToDate);
  facts_.appendable.reset();
  EXPECT_EQ(Action(), kUpToDate);
}

TEST_F(SnapDbPlanTest, AppendsOnlyToAKnownFile) {
  EXPECT_EQ(Action(), kAppend);
  facts_.appendable.reset();
  EXPECT_EQ(Action(), kRewrite);
}

TEST_F(SnapDbPlanTest, ACompactionOrAMissingFileEndsTheWaitUnlessARefreshHasFailed) {
  facts_.due = false;
  EXPECT_EQ(Action(), kWait);
  facts_.compaction_waits = true;
  EXPECT_EQ(Action(), kAppend);
  facts_.compaction_waits = false;
  facts_.file.reset();
  EXPECT_EQ(Action(), kRewrite);
  facts_.failed = facts_.compaction_waits = true;
  EXPECT_EQ(Action(), kWait);
}

TEST_F(SnapDbPlanTest, ASnapshotNeedsOnlyItsOwnIndexInAKnownFile) {
  facts_.due = false;
  facts_.failed = true;
  facts_.snapshot = Index(11);
  EXPECT_EQ(Action(), kAppend);
  facts_.snapshot = Index(10);
  EXPECT_EQ(Action(), kUpToDate);
  facts_.appendable.reset();
  EXPECT_EQ(Action(), kWait);
  facts_.failed = false;
  EXPECT_EQ(Action(), kRewrite);
}

TEST_F(SnapDbPlanTest, RewritesAFileThatIsHalfGarbageUnlessSomethingWaits) {
  facts_.appendable->used_bytes = 200 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  facts_.appendable->used_bytes = 201 * kMiB;
  EXPECT_EQ(Action(), kRewrite);
  facts_.compaction_waits = true;
  EXPECT_EQ(Action(), kAppend);
}

TEST_F(SnapDbPlanTest, RewritesEarlierOnACrowdedDiskButNotOnAFullOne) {
  facts_.appendable->used_bytes = 130 * kMiB;
  facts_.spare_bytes = 130 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  EXPECT_EQ(PlanSnapDb(facts_).bytes_max, 147 * kMiB + kMiB / 2) << "a rewrite still fits then";
  facts_.spare_bytes = 105 * kMiB;
  EXPECT_EQ(Action(), kRewrite);
  facts_.appendable->used_bytes = 106 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  facts_.appendable->used_bytes = 250 * kMiB;
  facts_.spare_bytes = 100 * kMiB;
  EXPECT_EQ(Action(), kAppend);
}

TEST_F(SnapDbPlanTest, HistoryDoesNotTakeTheSpaceOfTheRewriteAfterItsCompaction) {
  facts_.appendable = {
      .used_bytes = 80 * kMiB, .live_bytes = 150 * kMiB, .compacted_bytes = 80 * kMiB};
  facts_.spare_bytes = 120 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  EXPECT_EQ(PlanSnapDb(facts_).bytes_max, 110 * kMiB);
  facts_.appendable->compacted_bytes = 150 * kMiB;
  EXPECT_EQ(PlanSnapDb(facts_).bytes_max, UINT64_MAX) << "no compaction would help";
}

TEST_F(SnapDbPlanTest, ADefragmentationRewritesEvenACurrentFileUnlessThatDelaysOrFails) {
  facts_.defragmented = facts_.compaction_waits = true;
  EXPECT_EQ(Action(), kAppend);
  facts_.compaction_waits = false;
  facts_.file = facts_.applied;
  EXPECT_EQ(Action(), kRewrite);
  facts_.spare_bytes = 90 * kMiB;
  EXPECT_EQ(Action(), kUpToDate);
}

TEST_F(SnapDbPlanTest, GarbageStaysUnderTheQuotaOfADatabaseThatFits) {
  facts_.quota_bytes = 140 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  EXPECT_EQ(PlanSnapDb(facts_).bytes_max, 135 * kMiB);
  facts_.appendable->used_bytes = 136 * kMiB;
  EXPECT_EQ(Action(), kRewrite);
  facts_.quota_bytes = 90 * kMiB;
  EXPECT_EQ(Action(), kAppend);
  facts_.quota_bytes = 100 * kMiB + 1;
  facts_.appendable->used_bytes = 102 * kMiB;
  EXPECT_EQ(Action(), kAppend);
}

}  // namespace
}  // namespace kvorum::server
