// Tests the guard of --force-new-cluster, and the members that it reads from a data directory.
// tests/compat/healing tests it with real peers.

#include "server/bootstrap/serving_quorum.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <set>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

// Member 1 has the flag. The URL of a member is its ID.
class ServingQuorumTest : public ::testing::Test {
 protected:
  ServingQuorumTest() {
    config_.election_timeout_ms = 0;  // The guard then does not sleep.
    recorded_.identity = {.node = MemberId(1), .cluster = ClusterId(7)};
    for (const uint64_t id : {1u, 2u, 3u}) {
      const MemberInfo member{.id = MemberId(id), .peer_urls = {std::to_string(id)}};
      recorded_.table.members[member.id] = member;
      response_.members.push_back(member);
    }
  }

  bool IsRefused() {
    const auto members = [this](const Peers::Urls& urls, Duration) -> StatusOr<Peers::Cluster> {
      if (!running_.contains(urls.front())) return absl::UnavailableError("connection refused");
      return response_;
    };
    const auto read = [this](const Peers::Urls&, Duration) {
      clock_.Advance(std::chrono::milliseconds(100));
      return ++reads_ > failing_reads_ ? absl::OkStatus() : absl::UnavailableError("no leader");
    };
    return IsServingQuorumRefusal(CheckNoServingQuorum(
        config_, recorded_, {.members = members, .linearizable_read = read}, clock_));
  }

  Config config_;
  ManualClock clock_;
  RecordedMembers recorded_;
  Peers::Cluster response_{.id = ClusterId(7)};
  std::set<std::string> running_ = {"2", "3"};
  int failing_reads_ = 0;
  std::atomic<int> reads_ = 0;
};

TEST_F(ServingQuorumTest, OneReachableMemberProvesTheQuorum) {
  running_ = {"3"};
  EXPECT_TRUE(IsRefused());
}

TEST_F(ServingQuorumTest, WaitsForAnElection) {
  failing_reads_ = 10;
  EXPECT_TRUE(IsRefused());
}

TEST_F(ServingQuorumTest, ObeysIfAQuorumElectsNoLeader) {
  failing_reads_ = 1000;
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, DoesNotWaitForAMinority) {
  running_ = {"3"};
  failing_reads_ = 1;
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, IgnoresAnotherCluster) {
  response_.id = ClusterId(8);
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, IgnoresAMemberThatWasRecoveredAlone) {
  running_ = {"3"};
  response_.members = {response_.members.back()};
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, IgnoresMembersFromBeforeARecovery) {
  recorded_.table.removed.insert(MemberId(9));
  response_.members.push_back({.id = MemberId(9)});
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, ObeysOnACopyOfARunningMember) {
  running_.insert("1");
  EXPECT_FALSE(IsRefused());
}

TEST_F(ServingQuorumTest, DoesNotCountTheVoteOfARunningMember) {
  recorded_.running = true;
  running_ = {"1", "2", "3"};
  EXPECT_TRUE(IsRefused());
  running_ = {"1", "2"};
  EXPECT_FALSE(IsRefused());
}

TEST(RecordedMembersTest, FollowsTheSnapshotAndTheWalOrElseTheBackend) {
  ClusterHarness cluster(3);
  cluster.Configure([](Config* config) {
    config->snapshot_count = 10;
    config->strict_reconfig_check = false;
  });
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  Env& env = cluster.nodes[leader]->env;
  const DataPaths paths = DataPaths::Of(cluster.nodes[leader]->config);
  for (int i = 0; i < 12; ++i) ASSERT_EQ(cluster.Put(leader, "key", "value"), Error::kOk);
  ASSERT_TRUE(cluster.StepUntil([&] {
    const auto records = wal::ValidSnapshotEntries(env, paths.wal);
    return records.ok() && wal::FurthestSnapshot(*records).index > Index(0);
  }));
  const MemberId self = cluster.IdOf(leader);
  const MemberId removed = cluster.IdOf((leader + 1) % 3);
  const MemberId lost = cluster.IdOf((leader + 2) % 3);
  const MemberId added(0x1001);
  ASSERT_EQ(cluster.Change(leader, {.kind = MemberChange::Kind::kAddLearner,
                                    .id = added,
                                    .peer_urls = {ClusterHarness::UrlOf(3)}}),
            Error::kOk);
  ASSERT_EQ(cluster.Change(leader, {.kind = MemberChange::Kind::kRemove, .id = removed}),
            Error::kOk);
  ASSERT_EQ(cluster.Put(leader, "key", "value"), Error::kOk);
  // This removal is never committed.
  cluster.Crash((leader + 2) % 3);
  ASSERT_NE(cluster.Change(leader, {.kind = MemberChange::Kind::kRemove, .id = lost}), Error::kOk);
  cluster.Stop(leader);

  const auto expect_members = [&] {
    ASSERT_OK_AND_ASSIGN(const RecordedMembers recorded, ReadRecordedMembers(env, paths));
    EXPECT_EQ(recorded.identity.node, self);
    EXPECT_THAT(
        recorded.table.members,
        testing::UnorderedElementsAre(testing::Key(self), testing::Key(lost), testing::Key(added)));
    EXPECT_TRUE(recorded.table.removed.contains(removed));
  };
  expect_members();
  ASSERT_OK(env.RemoveAll(paths.snap));
  expect_members();
}

}  // namespace
}  // namespace kvorum::server
