#include "server/snapshot/snapshot_dispatcher.h"

#include <gtest/gtest.h>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class SnapshotDispatcherTest : public ::testing::Test {
 protected:
  void Fail(int times) {
    for (int i = 0; i < times; ++i) dispatcher_.OnSnapshotSent(MemberId(2), false);
  }
  bool Reported() {
    dispatcher_.Step(clock_.Now());
    return conditions_.Has(ConditionType::kSnapshotFailing, "2");
  }

  ManualClock clock_;
  DelayedCalls delayed_{clock_};
  Conditions conditions_;
  bool leads_ = true;
  bool removed_ = false;
  SnapshotDispatcher dispatcher_{{.clock = &clock_,
                                  .conditions = &conditions_,
                                  .delayed = &delayed_,
                                  .run_read = nullptr,
                                  .term = nullptr,
                                  .leads = [this] { return leads_; },
                                  .is_removed = [this](MemberId) { return removed_; },
                                  .report = [](MemberId, bool) {}}};
};

TEST_F(SnapshotDispatcherTest, ReportsConsecutiveFailuresUntilASuccess) {
  for (int round = 0; round < 2; ++round) {
    Fail(SnapshotDispatcher::kFailuresToReport - 1);
    EXPECT_FALSE(Reported());
    Fail(1);
    EXPECT_TRUE(Reported());
    dispatcher_.OnSnapshotSent(MemberId(2), true);
    EXPECT_FALSE(Reported());
  }
}

TEST_F(SnapshotDispatcherTest, ForgetsFailuresThatNoAttemptWillFollow) {
  Fail(SnapshotDispatcher::kFailuresToReport);
  clock_.Advance(SnapshotPacer::kMaxPause);
  EXPECT_TRUE(Reported());
  clock_.Advance(SnapshotDispatcher::kForgetAfter);
  EXPECT_FALSE(Reported());

  Fail(SnapshotDispatcher::kFailuresToReport);
  leads_ = false;
  EXPECT_FALSE(Reported());

  leads_ = true;
  Fail(SnapshotDispatcher::kFailuresToReport);
  removed_ = true;
  EXPECT_FALSE(Reported());
}

}  // namespace
}  // namespace kvorum::server
