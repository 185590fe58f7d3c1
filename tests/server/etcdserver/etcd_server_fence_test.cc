// A member that was fenced after the loss of a directory, in a simulated cluster.

#include <gtest/gtest.h>

#include <chrono>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

constexpr Duration kManyElections = std::chrono::seconds(20);

void FenceMember(ClusterHarness& cluster, size_t i) {
  cluster.at(i).Fence({.type = ConditionType::kDirectoryLost, .subject = "wal"});
}

TEST(FenceTest, AFollowerAcknowledgesNothing) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  const size_t fenced = (leader + 1) % 3;
  FenceMember(cluster, fenced);
  EXPECT_EQ(cluster.Put(fenced, "a", "rejected"), Error::kStopped);
  ASSERT_EQ(cluster.Put(leader, "a", "1"), Error::kOk);
  EXPECT_EQ(cluster.Get(fenced, "a"), "1") << "it still follows the leader";
  EXPECT_FALSE(cluster.at(fenced).has_leader()) << "watches must move to other members";
  cluster.Crash((leader + 2) % 3);
  EXPECT_NE(cluster.Put(leader, "a", "2"), Error::kOk);
  EXPECT_EQ(cluster.leader(), kNobody) << "a heartbeat response would keep the leader in office";
}

TEST(FenceTest, AFollowerShedsItsClientsWhileTheOthersServe) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  const size_t fenced = (leader + 1) % 3;
  FenceMember(cluster, fenced);
  cluster.StepFor(std::chrono::milliseconds(500));
  EXPECT_EQ(cluster.at(fenced).SheddingReason(), Error::kStopped);
  cluster.Crash((leader + 2) % 3);
  cluster.StepFor(std::chrono::seconds(2));
  EXPECT_EQ(cluster.at(fenced).SheddingReason(), Error::kOk) << "it may hold the only copy";
}

TEST(FenceTest, AFollowerNeitherVotesNorCampaigns) {
  ClusterHarness cluster(3);
  cluster.Configure([](Config* config) { config->pre_vote = false; });
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  const size_t fenced = (leader + 1) % 3;
  const Term term = cluster.at(fenced).raft_node().term();
  FenceMember(cluster, fenced);
  cluster.Crash(leader);
  cluster.StepFor(kManyElections);
  EXPECT_EQ(cluster.leader(), kNobody);
  EXPECT_EQ(cluster.at(fenced).raft_node().term(), term);
}

TEST(FenceTest, ALeaderFailsItsWritesAndIsReplacedAtOnce) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  cluster.StepFor(std::chrono::seconds(2));
  const size_t fenced = cluster.leader();
  FenceMember(cluster, fenced);
  cluster.StepFor(std::chrono::milliseconds(200));
  const size_t successor = cluster.LeaderBut(fenced);
  ASSERT_NE(successor, kNobody);
  EXPECT_EQ(cluster.Put(fenced, "a", "rejected"), Error::kStopped);
  EXPECT_EQ(cluster.Put(successor, "a", "1"), Error::kOk);
}

TEST(FenceTest, TheOnlyMemberFailsPendingWritesAndServesReads) {
  ClusterHarness cluster(1);
  cluster.OpenAndWaitReady();
  ASSERT_EQ(cluster.Put(0, "a", "1"), Error::kOk);
  const auto pending = cluster.StartPut(0, "b", "1");
  FenceMember(cluster, 0);
  ASSERT_TRUE(cluster.StepUntil([&] { return pending->done(); }));
  EXPECT_EQ(pending->error, Error::kTimeout);
  cluster.StepFor(kManyElections);
  EXPECT_EQ(cluster.Get(0, "a"), "1");
  EXPECT_FALSE(cluster.at(0).OthersServe(cluster.clock.Now()));
  ASSERT_EQ(cluster.at(0).conditions().Active().size(), 1U);
  EXPECT_EQ(cluster.at(0).conditions().Active()[0].members, std::vector{cluster.IdOf(0)});
}

TEST(FenceTest, AClusterResumesWhenItsFencesAreLifted) {
  for (const size_t size : {1, 3}) {
    ClusterHarness cluster(size);
    cluster.OpenAndWaitReady();
    for (size_t i = 0; i < size; ++i) FenceMember(cluster, i);
    cluster.StepFor(kManyElections);
    for (size_t i = 0; i < size; ++i) ASSERT_OK(cluster.at(i).Unfence());
    ASSERT_TRUE(cluster.StepUntil([&] { return cluster.leader() != kNobody; }));
    for (size_t i = 0; i < size; ++i) {
      EXPECT_EQ(cluster.Put(i, "a", "1"), Error::kOk);
      EXPECT_TRUE(cluster.at(i).conditions().Active().empty());
    }
    TestWait compacted;
    TestWait defragmented;
    cluster.at(0).WaitCompacted(&compacted);
    cluster.at(0).Defragment(&defragmented);
    ASSERT_TRUE(cluster.StepUntil([&] { return compacted.done() && defragmented.done(); }));
    EXPECT_EQ(compacted.error, Error::kOk);
    EXPECT_EQ(defragmented.error, Error::kOk);
  }
}

TEST(FenceTest, AMemberThatWasNotReadyStaysFenced) {
  ClusterHarness cluster(3);
  ASSERT_OK(cluster.Open(0));
  FenceMember(cluster, 0);
  EXPECT_FALSE(cluster.at(0).Unfence().ok());
  EXPECT_TRUE(cluster.at(0).conditions().HasAny(ConditionType::kDirectoryLost));
}

TEST(FenceTest, AMemberWhoseBackendCannotWriteStaysFenced) {
  MemberHarness member;
  member.OpenAndWaitReady();
  member.server->Fence({.type = ConditionType::kDirectoryLost, .subject = "data"});
  member.env.Inject({.and_all_after = true, .path_part = ".sst"});
  EXPECT_FALSE(member.server->Unfence().ok());
  EXPECT_FALSE(member.server->has_leader());
}

}  // namespace
}  // namespace kvorum::server
