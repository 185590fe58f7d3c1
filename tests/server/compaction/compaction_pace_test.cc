// Tests --compaction-batch-limit and --compaction-sleep-interval on a manually stepped member.

#include <gtest/gtest.h>

#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

TEST(CompactionPaceTest, HonorsBatchLimitAndSleepInterval) {
  MemberHarness member;
  member.config.compaction_batch_limit = 3;
  member.config.compaction_sleep_interval = std::chrono::seconds(10);
  member.OpenAndWaitReady();
  for (int i = 0; i < 10; ++i) ASSERT_EQ(member.Put("a", "1"), Error::kOk);
  const TimePoint began = member.clock.Now();
  // Drops nine revisions.
  ASSERT_EQ(member.Compact(member.server->revision().value()), Error::kOk);
  TestWait done;
  member.server->WaitCompacted(&done);
  ASSERT_TRUE(member.StepUntil([&] { return done.done(); }));
  // There are two sleeps between the three batches, and one after the rewritten file.
  EXPECT_GE(member.clock.Now() - began, std::chrono::seconds(30));
  EXPECT_LT(member.clock.Now() - began, std::chrono::seconds(40));
}

}  // namespace
}  // namespace kvorum::server
