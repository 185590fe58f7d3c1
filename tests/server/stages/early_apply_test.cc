// Members that apply entries before their own WAL sync, with the real RocksDB backend.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

// The parameter tells whether the leader or a follower has the stalled disk.
class EarlyApplyTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr uint64_t kGapBytes = 64 << 10;
  static constexpr Duration kMoment = std::chrono::milliseconds(500);

  void OpenAndStall(bool apply_after_local_sync = false) {
    cluster_.Configure([=](Config* config) {
      config->apply_after_local_sync = apply_after_local_sync;
      config->log_bounds.inflight_bytes = config->log_bounds.message_bytes = kGapBytes;
      config->log_bounds.memory_bytes = 1;  // The log is trimmed after every entry.
    });
    cluster_.OpenAndWaitReady();
    cluster_.StepFor(std::chrono::seconds(6));  // Membership changes need established connections.
    slow_ = (cluster_.leader() + (GetParam() ? 0 : 1)) % 3;
    healthy_ = (slow_ + 1) % 3;
    cluster_.StallDisk(slow_);
  }
  EtcdServer& slow() { return cluster_.at(slow_); }
  mvcc::Backend& backend() { return slow().state().store()->backend(); }
  bool blocked() { return WaitRefusal(slow().host().raft.facts()) != Error::kOk; }
  void OverfillGap() {
    for (int i = 0; i < 8; ++i) {
      ASSERT_EQ(cluster_.Put(healthy_, "large", std::string(kGapBytes / 4, 'x')), Error::kOk);
    }
  }
  void ExpectPutAwaitsTheDisk() {
    const auto put = cluster_.StartPut(slow_, "late", "1");
    cluster_.StepFor(kMoment);
    EXPECT_FALSE(put->done());
    cluster_.RepairDisk(slow_);
    ASSERT_TRUE(cluster_.StepUntil([&] { return put->done(); }));
    EXPECT_EQ(put->error, Error::kOk);
  }

  ClusterHarness cluster_{3};
  size_t slow_ = 0;
  size_t healthy_ = 0;
};

TEST_P(EarlyApplyTest, WritesAndReadsDoNotWaitForTheLocalDisk) {
  OpenAndStall();
  const Term term = slow().term();
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(cluster_.Put(i % 2 == 0 ? slow_ : healthy_, "a", std::to_string(i)), Error::kOk);
    EXPECT_EQ(cluster_.Get(slow_, "a"), std::to_string(i));
    cluster_.StepFor(kMoment);
  }
  EXPECT_EQ(slow().applied(), slow().raft_node().stable_index() + 6);
  EXPECT_EQ(slow().term(), term);
}

TEST_P(EarlyApplyTest, AWriteStillNeedsTheDisksOfAMajority) {
  OpenAndStall();
  cluster_.StallDisk(healthy_);
  ExpectPutAwaitsTheDisk();
}

TEST_P(EarlyApplyTest, TheFlagDisablesIt) {
  OpenAndStall(/*apply_after_local_sync=*/true);
  ExpectPutAwaitsTheDisk();
}

TEST_P(EarlyApplyTest, TheGapIsBounded) {
  OpenAndStall();
  OverfillGap();
  EXPECT_EQ(slow().applied(), slow().raft_node().stable_index() + 3);
  ExpectPutAwaitsTheDisk();
}

TEST_P(EarlyApplyTest, AMembershipChangeAwaitsTheLocalSync) {
  OpenAndStall();
  const MemberChange change{.kind = MemberChange::Kind::kUpdate,
                            .id = cluster_.IdOf(healthy_),
                            .peer_urls = {ClusterHarness::UrlOf(healthy_)}};
  ASSERT_EQ(cluster_.Change(healthy_, change), Error::kOk);
  EXPECT_LT(slow().applied(), cluster_.at(healthy_).applied());
  ExpectPutAwaitsTheDisk();
}

TEST_P(EarlyApplyTest, FlushesAwaitTheSyncWithoutBlockingWrites) {
  OpenAndStall();
  for (int i = 0; i < 8; ++i) {  // There are more requests than memtables.
    ASSERT_EQ(cluster_.Put(slow_, "a", "1"), Error::kOk);
    ASSERT_OK(backend().RequestFlush());
    EXPECT_LE(backend().FlushedIndex().value(), slow().raft_node().stable_index());
  }
  cluster_.RepairDisk(slow_);
  cluster_.StepFor(kMoment);
  ASSERT_OK(backend().Flush());
  EXPECT_EQ(backend().FlushedIndex().value(), slow().applied());
}

// Stop flushes the backend, but a stepped member does not drain its WAL stage.
TEST_P(EarlyApplyTest, NoFileOvertakesAWalThatCannotBeWritten) {
  for (const auto& node : cluster_.nodes) node->config.snap_db_on_stop = true;
  OpenAndStall();
  ASSERT_EQ(cluster_.Put(slow_, "a", "1"), Error::kOk);
  const Index acknowledged = slow().applied();
  slow().Stop();
  cluster_.Crash(slow_);
  EXPECT_FALSE(cluster_.nodes[slow_]->env.Exists("/data/member/snap/db"));
  cluster_.RepairDisk(slow_);
  ASSERT_OK(cluster_.Open(slow_));
  EXPECT_LT(slow().raft_node().last_index(), acknowledged);
  ASSERT_TRUE(cluster_.StepUntil([&] { return slow().ready(); }));
  EXPECT_GT(slow().applied(), acknowledged);
  EXPECT_EQ(cluster_.Get(slow_, "a"), "1");
}

TEST_P(EarlyApplyTest, AConfirmedStallBlocksAMemberThatLags) {
  OpenAndStall();
  ASSERT_EQ(cluster_.Put(slow_, "a", "1"), Error::kOk);
  slow().host().conditions.Raise({.type = ConditionType::kDiskStalled, .subject = "wal"});
  cluster_.StepFor(6 * kMoment);
  if (!GetParam()) {  // A leader has transferred its leadership, and then receives no entries.
    EXPECT_FALSE(blocked());
    EXPECT_EQ(cluster_.Put(slow_, "a", "2"), Error::kOk);
  }
  OverfillGap();
  cluster_.StepFor(2 * kMoment);
  EXPECT_EQ(slow().SheddingReason(), Error::kDiskStalled);
  cluster_.network.Cut(cluster_.IdOf(healthy_));
  cluster_.StepFor(4 * kMoment);
  EXPECT_TRUE(blocked());
  EXPECT_EQ(slow().SheddingReason(), Error::kOk);
  cluster_.RepairDisk(slow_);
  cluster_.StepFor(kMoment);
  EXPECT_FALSE(blocked());
}

INSTANTIATE_TEST_SUITE_P(Slow, EarlyApplyTest, testing::Bool(),
                         [](const auto& test) { return test.param ? "Leader" : "Follower"; });

}  // namespace
}  // namespace kvorum::server
