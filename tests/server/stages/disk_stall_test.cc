#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>

#include "server/stages/disk_health.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using Advice = DiskStall::Advice;

constexpr int kElection = 10;  // In ticks.

class DiskStallAdviceTest : public ::testing::Test {
 protected:
  // Expects Advice::kNone for `ticks` ticks.
  void Quiet(int ticks, bool holds_up) {
    for (int i = 0; i < ticks; ++i) ASSERT_EQ(stall_.Advance(holds_up), Advice::kNone) << i;
  }
  DiskStall stall_{
      {.election_timeout_ticks = kElection, .tick_interval = std::chrono::milliseconds(100)}};
};

TEST_F(DiskStallAdviceTest, WithoutWritesThereIsNoStall) {
  Quiet(100, true);
  EXPECT_FALSE(stall_.stalled());
}

TEST_F(DiskStallAdviceTest, AWriteMayTakeAnElectionTimeout) {
  stall_.Begun(1);
  Quiet(kElection, true);
  EXPECT_FALSE(stall_.stalled());
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
  EXPECT_TRUE(stall_.stalled());
  stall_.Finished(1);
  EXPECT_FALSE(stall_.stalled());
  Quiet(100, true);
}

TEST_F(DiskStallAdviceTest, SlowDiskThatMakesProgressIsNotStalled) {
  stall_.Begun(50);
  for (int i = 0; i < 49; ++i) {
    Quiet(kElection, true);
    stall_.Finished(1);
  }
  Quiet(kElection, true);
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
}

TEST_F(DiskStallAdviceTest, AWriteBegunLaterDoesNotRestartTheClock) {
  stall_.Begun(1);
  Quiet(kElection, true);
  stall_.Begun(1);
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
}

TEST_F(DiskStallAdviceTest, TakesNoActionWithoutWaiters) {
  stall_.Begun(1);
  Quiet(5 * kElection, false);
  EXPECT_TRUE(stall_.stalled());
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver) << "at once when somebody does";
}

TEST_F(DiskStallAdviceTest, LeadershipTransferGetsOneElectionTimeout) {
  stall_.Begun(1);
  Quiet(kElection, true);
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
  Quiet(kElection - 1, true);
  EXPECT_EQ(stall_.Advance(true), Advice::kStepDown);
  Quiet(100, false);  // It is no longer the leader.
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver) << "elected in spite of it";
}

TEST_F(DiskStallAdviceTest, FinishedLeadershipTransferIsCleared) {
  stall_.Begun(1);
  Quiet(kElection, true);
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
  Quiet(1, true);
  Quiet(1, false);
  EXPECT_EQ(stall_.Advance(true), Advice::kHandOver);
}

// ---- In a cluster -------------------------------------------------------------------------------

class DiskStallTest : public ::testing::Test {
 protected:
  void Open(size_t members) {
    cluster_ = std::make_unique<ClusterHarness>(members);
    // The members behave as if their gaps were full; see early_apply_test.cc for the time before.
    cluster_->Configure([](Config* config) { config->apply_after_local_sync = true; });
    cluster_->OpenAndWaitReady();
    first_ = cluster_->leader();
    ASSERT_NE(first_, kNobody);
    ASSERT_EQ(cluster_->Put(first_, "before", "1"), Error::kOk);
    cluster_->network.lose = [this](const raft::Message& message) {
      const bool vote =
          message.type == raft::MessageType::kVote || message.type == raft::MessageType::kPreVote;
      if (vote) ++campaigns_[message.from];
      return message.type == lost_;
    };
  }
  size_t Other(int n) const { return (first_ + static_cast<size_t>(n)) % cluster_->nodes.size(); }
  Duration ElectionTimeout() const {
    return std::chrono::milliseconds(cluster_->nodes[0]->config.election_timeout_ms);
  }
  // Expects a member other than the initial leader to become the leader within `time`.
  void ExpectTakeoverWithin(Duration time) {
    const TimePoint begin = cluster_->clock.Now();
    ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->LeaderBut(first_) != kNobody; }));
    EXPECT_LE(cluster_->clock.Now() - begin, time);
  }
  // Sets the verdict of the health monitor, which does not run on a stepped member.
  void ReportStall(size_t i, const std::string& part, bool stalled = true) {
    auto& conditions = const_cast<Conditions&>(cluster_->at(i).conditions());
    if (!stalled) return conditions.Clear(ConditionType::kDiskStalled, part);
    conditions.Raise({.type = ConditionType::kDiskStalled, .subject = part});
  }
  void ExpectSameEverywhere() {
    for (size_t i = 0; i < cluster_->nodes.size(); ++i) {
      EXPECT_EQ(cluster_->Get(i, "before"), "1") << "member " << i;
      EXPECT_EQ(cluster_->HashKv(i), cluster_->HashKv(0)) << "member " << i;
    }
  }

  std::unique_ptr<ClusterHarness> cluster_;
  size_t first_ = 0;                       // The initial leader.
  std::optional<raft::MessageType> lost_;  // Messages of this type are dropped.
  std::map<MemberId, int> campaigns_;
};

TEST_F(DiskStallTest, LeaderTransfersLeadership) {
  Open(3);
  cluster_->StallDisk(first_);
  const auto put = cluster_->StartPut(first_, "during", "1");
  ExpectTakeoverWithin(2 * ElectionTimeout());
  const size_t next = cluster_->LeaderBut(first_);
  EXPECT_EQ(campaigns_[cluster_->IdOf(first_)], 0);
  EXPECT_FALSE(put->done()) << "committed, but not durable here";
  EXPECT_EQ(cluster_->Get(next, "during"), "1");
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(cluster_->Put(next, "later", std::to_string(i)), Error::kOk);
  }
  cluster_->RepairDisk(first_);
  ASSERT_TRUE(cluster_->StepUntil([&] { return put->done(); }));
  EXPECT_EQ(put->error, Error::kOk);
  EXPECT_EQ(cluster_->Get(first_, "later"), "4") << "it has caught up";
  ExpectSameEverywhere();
}

TEST_F(DiskStallTest, DoesNotCampaignUntilItsDiskRecovers) {
  Open(3);
  cluster_->StallDisk(first_);
  const auto put = cluster_->StartPut(first_, "during", "1");
  ExpectTakeoverWithin(2 * ElectionTimeout());
  const MemberId id = cluster_->IdOf(first_);
  cluster_->network.Cut(id);
  cluster_->StepFor(10 * ElectionTimeout());
  EXPECT_EQ(campaigns_[id], 0);
  cluster_->RepairDisk(first_);
  cluster_->StepFor(3 * ElectionTimeout());
  EXPECT_GT(campaigns_[id], 0);
  cluster_->network.Heal(id);
  cluster_->StepFor(3 * ElectionTimeout());
  ExpectSameEverywhere();
}

TEST_F(DiskStallTest, StepsDownIfTheTransferFails) {
  Open(3);
  lost_ = raft::MessageType::kTimeoutNow;
  cluster_->StallDisk(first_);
  const auto put = cluster_->StartPut(first_, "during", "1");
  // One timeout to detect the stall, one for the transfer, and at most two for the election.
  ExpectTakeoverWithin(5 * ElectionTimeout());
  EXPECT_EQ(campaigns_[cluster_->IdOf(first_)], 0);
  EXPECT_EQ(cluster_->Get(cluster_->LeaderBut(first_), "during"), "1");
  cluster_->RepairDisk(first_);
  cluster_->StepFor(ElectionTimeout());
  ExpectSameEverywhere();
}

TEST_F(DiskStallTest, WritesDuringTheTransferWaitForTheNextLeader) {
  Open(3);
  lost_ = raft::MessageType::kTimeoutNow;
  cluster_->StallDisk(first_);
  const auto before = cluster_->StartPut(first_, "during", "1");
  cluster_->StepFor(ElectionTimeout() + std::chrono::milliseconds(300));
  ASSERT_EQ(cluster_->leader(), first_) << "it is handing over";
  const auto put = cluster_->StartPut(first_, "during", "2");
  ExpectTakeoverWithin(4 * ElectionTimeout());
  const size_t next = cluster_->LeaderBut(first_);
  ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->Get(next, "during") == "2"; }));
  cluster_->RepairDisk(first_);
  ASSERT_TRUE(cluster_->StepUntil([&] { return put->done(); }));
  EXPECT_EQ(put->error, Error::kOk);
}

TEST_F(DiskStallTest, LeaderStaysIfNothingWaitsForItsDisk) {
  Open(3);
  cluster_->StallDisk(first_);
  cluster_->StepFor(10 * ElectionTimeout());
  EXPECT_EQ(cluster_->leader(), first_);
  EXPECT_EQ(cluster_->Get(first_, "before"), "1") << "reads need no disk";
  const Term term = cluster_->at(first_).term();
  cluster_->RepairDisk(first_);
  EXPECT_EQ(cluster_->Put(first_, "after", "1"), Error::kOk);
  EXPECT_EQ(cluster_->at(first_).term(), term);
}

// The followers apply the removal, so the leader's former quorum of three needs its own disk.
TEST_F(DiskStallTest, StallOnTheCommitIndexOfAMembershipChangeMovesTheLeadership) {
  Open(4);
  cluster_->StepFor(std::chrono::seconds(6));  // A removal requires established connections.
  const size_t removed = Other(3);
  const Index before = cluster_->at(first_).raft_node().last_index();
  // Withholds the followers' acknowledgements until the leader has synced the entry.
  lost_ = raft::MessageType::kAppResp;
  TestCall call;
  cluster_->at(first_).ChangeMember(
      {.kind = MemberChange::Kind::kRemove, .id = cluster_->IdOf(removed)}, TimePoint::max(),
      &call);
  ASSERT_TRUE(cluster_->StepUntil(
      [&] { return cluster_->at(first_).raft_node().stable_index() > before; }));
  cluster_->StallDisk(first_);
  lost_.reset();
  ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->at(Other(1)).member_count() == 3; }));
  cluster_->Crash(removed);
  ExpectTakeoverWithin(5 * ElectionTimeout());
  EXPECT_EQ(cluster_->Put(Other(1), "during", "1"), Error::kOk);
  cluster_->RepairDisk(first_);
  EXPECT_TRUE(cluster_->StepUntil([&] { return call.done(); }));
  EXPECT_EQ(cluster_->Get(first_, "during"), "1");
}

TEST_F(DiskStallTest, LeaderWithAStalledBackendTransfersToAVoterWithoutOne) {
  Open(3);
  cluster_->StepFor(ElectionTimeout());
  ReportStall(first_, "data");
  ReportStall(Other(1), "data");
  cluster_->StepFor(10 * ElectionTimeout());
  ASSERT_TRUE(campaigns_.empty()) << "the backend has nothing to write";
  ASSERT_EQ(cluster_->Put(first_, "during", "1"), Error::kOk);
  ExpectTakeoverWithin(3 * ElectionTimeout());
  EXPECT_EQ(cluster_->LeaderBut(first_), Other(2));
}

TEST_F(DiskStallTest, WritesContinueBetweenOffersIfEveryBackendHasStalled) {
  Open(3);
  for (size_t i = 0; i < 3; ++i) ReportStall(i, "data");
  ASSERT_EQ(cluster_->Put(first_, "during", "0"), Error::kOk);
  cluster_->StepFor(4 * ElectionTimeout());
  ASSERT_EQ(cluster_->leader(), first_);
  const auto put = cluster_->StartPut(first_, "during", "1");
  cluster_->StepFor(ElectionTimeout() / 4);
  EXPECT_TRUE(put->done());
  ReportStall(Other(1), "data", /*stalled=*/false);
  ExpectTakeoverWithin((LeadershipOffers::kStallPauseTimeouts + 3) * ElectionTimeout());
}

TEST_F(DiskStallTest, IdleLeaderKeepsItsLeadershipUntilAWriteStalls) {
  Open(3);
  cluster_->StallDisk(first_);
  ReportStall(first_, "wal");
  cluster_->StepFor(10 * ElectionTimeout());
  EXPECT_TRUE(campaigns_.empty());
  EXPECT_EQ(cluster_->Put(Other(1), "during", "1"), Error::kOk);
  ExpectTakeoverWithin(2 * ElectionTimeout());
}

// The disks stall before the commit index of the last put is written, for which nothing waits.
TEST_F(DiskStallTest, QuietClusterServesReadsWhileAllDisksAreStalled) {
  Open(3);
  for (size_t i = 0; i < 3; ++i) {
    cluster_->StallDisk(i);
    ReportStall(i, "wal");
  }
  cluster_->StepFor(12 * ElectionTimeout());
  ASSERT_EQ(cluster_->leader(), first_);
  ExpectSameEverywhere();
  EXPECT_TRUE(campaigns_.empty());
}

TEST_F(DiskStallTest, LeaderOfTwoStalledFollowersLosesItsQuorum) {
  Open(3);
  ReportStall(Other(1), "wal");
  cluster_->StepFor(5 * ElectionTimeout());
  EXPECT_EQ(cluster_->leader(), first_);
  ReportStall(Other(2), "wal");
  cluster_->StallDisk(Other(1));
  cluster_->StallDisk(Other(2));
  EXPECT_EQ(cluster_->Put(first_, "during", "1"), Error::kTimeout);
  EXPECT_EQ(cluster_->leader(), kNobody);
  ReportStall(Other(2), "wal", /*stalled=*/false);
  cluster_->RepairDisk(Other(2));
  EXPECT_EQ(cluster_->Put(first_, "after", "1"), Error::kOk);
}

// The other voter could not commit anything without this disk either.
TEST_F(DiskStallTest, OneOfTwoVotersStays) {
  Open(2);
  cluster_->StallDisk(first_);
  const auto put = cluster_->StartPut(first_, "during", "1");
  cluster_->StepFor(3 * ElectionTimeout());
  EXPECT_EQ(cluster_->leader(), first_);
  cluster_->RepairDisk(first_);
  ASSERT_TRUE(cluster_->StepUntil([&] { return put->done(); }));
  EXPECT_EQ(put->error, Error::kOk);
  EXPECT_EQ(cluster_->leader(), first_);
  ExpectSameEverywhere();
}

TEST_F(DiskStallTest, SingleVoterWaits) {
  Open(1);
  cluster_->StallDisk(0);
  const Term term = cluster_->at(0).term();
  const auto put = cluster_->StartPut(0, "during", "1");
  cluster_->StepFor(5 * ElectionTimeout());
  EXPECT_FALSE(put->done());
  EXPECT_EQ(cluster_->leader(), 0u);
  cluster_->RepairDisk(0);
  ASSERT_TRUE(cluster_->StepUntil([&] { return put->done(); }));
  EXPECT_EQ(put->error, Error::kOk);
  EXPECT_EQ(cluster_->at(0).term(), term);
}

// Its first term is not durable yet. It must become the leader as soon as it is.
TEST_F(DiskStallTest, SingleVoterLeadsWhenItsDiskRecovers) {
  cluster_ = std::make_unique<ClusterHarness>(1);
  ASSERT_OK(cluster_->Open(0));
  cluster_->StallDisk(0);
  cluster_->StepFor(5 * ElectionTimeout());
  EXPECT_EQ(cluster_->leader(), kNobody);
  cluster_->RepairDisk(0);
  ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->AllReady(); }));
  EXPECT_EQ(cluster_->Put(0, "a", "1"), Error::kOk);
}

TEST_F(DiskStallTest, StalledFollowerDoesNotDisruptTheCluster) {
  Open(3);
  const size_t slow = Other(1);
  const Term term = cluster_->at(first_).term();
  cluster_->StallDisk(slow);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(cluster_->Put(first_, "during", std::to_string(i)), Error::kOk);
    cluster_->StepFor(ElectionTimeout());
  }
  EXPECT_EQ(cluster_->leader(), first_);
  EXPECT_EQ(cluster_->at(first_).term(), term);
  EXPECT_TRUE(campaigns_.empty());
  cluster_->RepairDisk(slow);
  EXPECT_EQ(cluster_->Get(slow, "during"), "4");
  ExpectSameEverywhere();
}

TEST_F(DiskStallTest, RequestsThatNeedAStalledFollowerEndAtTheRequestTimeout) {
  Open(3);
  const size_t slow = Other(1);
  cluster_->StallDisk(slow);
  const auto put = cluster_->StartPut(slow, "during", "1");
  cluster_->StepFor(ElectionTimeout());
  TestWait read;
  cluster_->at(slow).ReadIndex(TimePoint::max(), &read);
  TestWait transfer;
  cluster_->at(first_).MoveLeader(cluster_->IdOf(slow), TimePoint::max(), &transfer);
  cluster_->StepFor(cluster_->nodes[slow]->config.request_timeout() + ElectionTimeout());
  EXPECT_THAT(put->error, ::testing::AnyOf(Error::kTimeout, Error::kTimeoutDueToConnectionLost));
  EXPECT_EQ(read.error, Error::kTimeout);
  EXPECT_EQ(transfer.error, Error::kTimeoutLeaderTransfer);
  cluster_.reset();  // The waiters must outlive it.
}

// The election needs the stalled follower's vote, which waits for its disk. It must not campaign.
TEST_F(DiskStallTest, AFollowerLeavesAnElectionToOthers) {
  Open(3);
  const size_t slow = Other(1);
  const MemberId slow_id = cluster_->IdOf(slow);
  cluster_->StallDisk(slow);
  EXPECT_EQ(cluster_->Put(first_, "during", "1"), Error::kOk);
  cluster_->StepFor(2 * ElectionTimeout());
  cluster_->Crash(first_);
  cluster_->StepFor(10 * ElectionTimeout());
  EXPECT_EQ(cluster_->leader(), kNobody);
  EXPECT_EQ(campaigns_[slow_id], 0);
  EXPECT_GT(campaigns_[cluster_->IdOf(Other(2))], 0);
  cluster_->RepairDisk(slow);
  ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->leader() != kNobody; }));
  EXPECT_EQ(cluster_->Get(slow, "during"), "1");
}

}  // namespace
}  // namespace kvorum::server
