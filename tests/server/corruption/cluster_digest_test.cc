// Tests that members with the default configuration report differences, and only differences.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/metrics/metrics.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class ClusterDigestTest : public ::testing::Test {
 protected:
  static constexpr Duration kTwoRounds = std::chrono::seconds(11);

  void Start() {
    cluster_.OpenAndWaitReady();
    leader_ = cluster_.leader();
    odd_ = (leader_ + 1) % 3;
    Put("first", "1");
    cluster_.StepFor(std::chrono::milliseconds(300));
  }
  void Put(const std::string& key, const std::string& value) {
    ASSERT_EQ(cluster_.Put(leader_, key, value), Error::kOk);
  }
  void Apply(const etcdserverpb::InternalRaftRequest& request) {
    TestCall call;
    cluster_.at(leader_).Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(request),
                                 TimePoint::max(), &call);
    ASSERT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    ASSERT_EQ(call.error, Error::kOk);
  }
  mvcc::Batch& BatchOf(size_t i) { return cluster_.at(i).state().store()->backend().batch(); }
  // Gives `odd_` another value than the others, with the same size and revision.
  void DivergeInOneValue(size_t bytes = 1) {
    for (size_t i = 0; i < 3; ++i) {
      mvcc::WriteTxn txn = cluster_.at(i).state().store()->Begin();
      txn.Put("k", std::string(bytes, i == odd_ ? 'x' : 'y'), LeaseId(0));
      txn.End();
    }
    Put("commits what is in the batches", "1");
  }
  void Restart(size_t i) {
    cluster_.Stop(i);
    ASSERT_OK(cluster_.Open(i));
  }
  std::vector<Condition> ConditionsOf(size_t i) { return cluster_.at(i).conditions().Active(); }
  // Expects that every member names `odd_`, with `evidence`, and that no alarm is raised.
  void ExpectReported(const std::string& evidence) {
    for (size_t i = 0; i < 3; ++i) {
      const std::vector<Condition> conditions = ConditionsOf(i);
      // The second condition is the quarantine.
      ASSERT_EQ(conditions.size(), i == odd_ ? 2U : 1U) << "member " << i;
      EXPECT_EQ(cluster_.at(i).SheddingReason(), i == odd_ ? Error::kOutvoted : Error::kOk);
      EXPECT_EQ(conditions[0].type, ConditionType::kStateDiverged);
      EXPECT_EQ(conditions[0].members, std::vector{cluster_.IdOf(odd_)});
      EXPECT_THAT(conditions[0].detail, testing::HasSubstr(evidence));
      EXPECT_TRUE(cluster_.at(i).Alarms().empty());
    }
  }
  Error ReadAt(size_t i) {
    TestWait wait;
    cluster_.at(i).ReadIndex(TimePoint::max(), &wait);
    EXPECT_TRUE(cluster_.StepUntil([&] { return wait.done(); }));
    return wait.error;
  }
  std::string LocalValue(size_t i, const std::string& key) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    RangeResult result;
    EXPECT_EQ(cluster_.at(i).Range(request, &result), Error::kOk);
    etcdserverpb::RangeResponse response;
    FillRangeResponse(result, &response);
    return response.kvs().empty() ? "" : response.kvs(0).value();
  }
  // Makes the next two rounds find the difference, and the file record it.
  void Outvote() {
    DivergeInOneValue();
    cluster_.StepFor(kTwoRounds);
    ASSERT_EQ(cluster_.at(odd_).SheddingReason(), Error::kOutvoted);
  }
  Error Remove(size_t i) {
    return cluster_.Change(leader_, {.kind = MemberChange::Kind::kRemove, .id = cluster_.IdOf(i)});
  }
  static uint64_t EqualComparisons() {
    return metrics::Default()
        .AddCounter("kvorum_digest_comparisons_total",
                    "Comparisons of this member's state digest with a peer's, by result.",
                    {{"result", "equal"}})
        .value();
  }
  // Expects that all three members compare everything with both peers, and report nothing.
  void ExpectEqual() {
    const uint64_t before = EqualComparisons();
    cluster_.StepFor(kTwoRounds);
    EXPECT_GE(EqualComparisons() - before, 12U);
    for (size_t i = 0; i < 3; ++i) {
      for (const Condition& condition : ConditionsOf(i)) ADD_FAILURE() << condition.detail;
    }
  }

  ClusterHarness cluster_{3};
  size_t leader_ = 0;
  size_t odd_ = 0;
};

TEST_F(ClusterDigestTest, MembersAreEqualAfterARestartAndASnapshot) {
  cluster_.Configure([](Config* config) {
    config->snapshot_count = 50;
    config->snapshot_catchup_entries = 10;
  });
  Start();
  etcdserverpb::InternalRaftRequest request;
  request.mutable_auth_role_add()->set_name("role");
  Apply(request);
  request.Clear();
  request.mutable_lease_grant()->set_id(7);
  request.mutable_lease_grant()->set_ttl(1000);
  Apply(request);
  ExpectEqual();

  request.mutable_lease_grant()->set_id(8);
  Apply(request);
  const size_t other = (leader_ + 2) % 3;
  cluster_.Stop(odd_);
  for (int i = 0; i < 300; ++i) Put(std::to_string(i % 50), std::string(2048, 'v'));
  request.Clear();
  request.mutable_compaction()->set_revision(20);
  Apply(request);
  cluster_.StepFor(kTwoRounds);
  ASSERT_OK(cluster_.Open(odd_));
  Restart(other);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  cluster_.StepFor(kTwoRounds);
  ASSERT_GT(cluster_.at(odd_).state().store()->opened_at().index, Index(40)) << "no snapshot";
  ExpectEqual();
}

TEST_F(ClusterDigestTest, ReportsAValueOnAnIdleClusterUntilTheMemberIsRemoved) {
  Start();
  DivergeInOneValue();
  cluster_.StepFor(kTwoRounds);
  ExpectReported("values at Raft index");

  MemberChange removal;
  removal.kind = MemberChange::Kind::kRemove;
  removal.id = cluster_.IdOf(odd_);
  cluster_.Stop(odd_);
  cluster_.StepFor(kTwoRounds);
  EXPECT_EQ(ConditionsOf(leader_).size(), 1U);
  ASSERT_EQ(cluster_.Change(leader_, removal), Error::kOk);
  cluster_.StepFor(kTwoRounds);
  EXPECT_TRUE(ConditionsOf(leader_).empty());
}

TEST_F(ClusterDigestTest, ReportsALargeValueThatDifferedBeforeARestart) {
  Start();
  DivergeInOneValue(8192);
  cluster_.StepFor(std::chrono::milliseconds(300));
  for (size_t i = 0; i < 3; ++i) Restart(i);
  cluster_.StepFor(2 * kTwoRounds);
  ExpectReported("values at Raft index");
}

TEST_F(ClusterDigestTest, ReportsAMemberThatLagsUnderContinuousWrites) {
  for (const auto& node : cluster_.nodes) node->config.apply_after_local_sync = true;
  Start();
  DivergeInOneValue();
  for (int i = 0; i < 40; ++i) Put("before", "1");
  cluster_.StepFor(std::chrono::milliseconds(300));
  cluster_.StallDisk(odd_);
  for (int i = 0; i < 220; ++i) {
    Put("k", "overwrites the difference");
    cluster_.StepFor(std::chrono::milliseconds(50));
  }
  const std::vector<Condition> conditions = ConditionsOf(leader_);
  ASSERT_EQ(conditions.size(), 1U);
  EXPECT_EQ(conditions[0].members, std::vector{cluster_.IdOf(odd_)});
  cluster_.RepairDisk(odd_);
  cluster_.StepFor(2 * kTwoRounds);
  ExpectReported("history at Raft index");
}

TEST_F(ClusterDigestTest, ReportsAnotherRevision) {
  Start();
  mvcc::WriteTxn txn = cluster_.at(odd_).state().store()->Begin();
  txn.Put("only here", "1", LeaseId(0));
  txn.End();
  Put("second", "2");
  cluster_.StepFor(kTwoRounds);
  ExpectReported("revision ");
}

TEST_F(ClusterDigestTest, ReportsALeaseAndARole) {
  Start();
  ReplicatedState& state = cluster_.at(odd_).state();
  ASSERT_EQ(state.lessor().Grant(LeaseId(7), 1000, BatchOf(odd_)).error, Error::kOk);
  for (size_t i = 0; i < 3; ++i) {
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(i == odd_ ? "one" : "other");
    ASSERT_EQ(cluster_.at(i).state().auth().AddRole(role, BatchOf(i)), Error::kOk);
  }
  Put("second", "2");
  cluster_.StepFor(kTwoRounds);
  ExpectReported("leases at Raft index");
  ExpectReported("auth at Raft index");
}

TEST_F(ClusterDigestTest, ComparesAMemberWithoutADigestByItsCompactionHash) {
  cluster_.Configure(
      [](Config* config) { config->compact_hash_check_time = std::chrono::seconds(5); });
  Start();
  cluster_.network.without_digest = {cluster_.IdOf(odd_)};
  DivergeInOneValue();
  cluster_.StepFor(2 * kTwoRounds);
  ASSERT_TRUE(ConditionsOf(leader_).empty());
  etcdserverpb::InternalRaftRequest request;
  request.mutable_compaction()->set_revision(cluster_.at(leader_).revision().value());
  Apply(request);
  ASSERT_TRUE(cluster_.StepUntil([&] { return !ConditionsOf(leader_).empty(); }));
  EXPECT_EQ(ConditionsOf(leader_)[0].members, std::vector{cluster_.IdOf(odd_)});
  EXPECT_TRUE(cluster_.at(leader_).Alarms().empty());
}

TEST_F(ClusterDigestTest, AnIntervalOfZeroDisablesTheComparison) {
  cluster_.Configure([](Config* config) { config->digest_check_time = Duration::zero(); });
  Start();
  DivergeInOneValue();
  cluster_.StepFor(kTwoRounds);
  EXPECT_TRUE(ConditionsOf(leader_).empty());
}

TEST_F(ClusterDigestTest, AnOutvotedLeaderResignsAndServesOnlyLocalReads) {
  Start();
  odd_ = leader_;
  Outvote();
  leader_ = cluster_.leader();
  ASSERT_NE(leader_, odd_);
  ASSERT_NE(leader_, kNobody);
  EXPECT_EQ(ReadAt(odd_), Error::kOutvoted);
  EXPECT_EQ(cluster_.Put(odd_, "k", "refused"), Error::kOutvoted);
  EXPECT_EQ(LocalValue(odd_, "k"), "x");

  // It still counts towards the quorum, but only the third member can win the election.
  const size_t third = 3 - leader_ - odd_;
  cluster_.Crash(leader_);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
  EXPECT_EQ(cluster_.leader(), third);
  EXPECT_EQ(cluster_.Put(third, "a", "1"), Error::kOk);
  TestWait transfer;
  cluster_.at(third).MoveLeader(cluster_.IdOf(odd_), TimePoint::max(), &transfer);
  ASSERT_TRUE(cluster_.StepUntil([&] { return transfer.done(); }));
  EXPECT_EQ(cluster_.leader(), third);
}

TEST_F(ClusterDigestTest, TheQuarantineSurvivesACrashAndEndsWhenTheStatesAreEqual) {
  Start();
  Outvote();
  cluster_.Crash(odd_);
  ASSERT_OK(cluster_.Open(odd_));
  EXPECT_EQ(ReadAt(odd_), Error::kOutvoted);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  // The differing key is not in the WAL, so the members are equal once each has crashed.
  for (size_t i = 0; i < 3; ++i) {
    if (i == odd_) continue;
    cluster_.Crash(i);
    ASSERT_OK(cluster_.Open(i));
  }
  cluster_.StepFor(2 * kTwoRounds);
  EXPECT_EQ(ReadAt(odd_), Error::kOk);
  EXPECT_FALSE(cluster_.nodes[odd_]->env.Exists("/data/member/QUARANTINE"));
}

TEST_F(ClusterDigestTest, ASnapshotDoesNotReplaceTheOutvotedMembersData) {
  cluster_.Configure([](Config* config) {
    config->snapshot_count = 50;
    config->snapshot_catchup_entries = 10;
  });
  Start();
  Outvote();
  cluster_.Stop(odd_);
  for (int i = 0; i < 300; ++i) Put(std::to_string(i % 50), std::string(2048, 'v'));
  cluster_.StepFor(kTwoRounds);
  int responses = 0;
  ASSERT_OK(cluster_.Open(odd_));
  cluster_.network.lose = [&](const raft::Message& message) {
    responses +=
        message.type == raft::MessageType::kHeartbeatResp && message.from == cluster_.IdOf(odd_);
    return false;
  };
  cluster_.StepFor(kTwoRounds);
  responses = 0;
  cluster_.StepFor(kTwoRounds);
  EXPECT_TRUE(cluster_.at(odd_).ready()) << "it must serve snapshots, although it cannot publish";
  EXPECT_EQ(LocalValue(odd_, "k"), "x");
  EXPECT_EQ(responses, 0) << "a response would attract another snapshot";
  cluster_.network.lose = [](const raft::Message&) { return false; };
  EXPECT_EQ(Remove(3 - leader_ - odd_), Error::kUnhealthy) << "the quorum needs the healthy voter";
  EXPECT_EQ(Remove(odd_), Error::kOk);
}

TEST_F(ClusterDigestTest, ADeadVoterCanBeRemovedAndTheQuarantineStays) {
  Start();
  Outvote();
  const size_t third = 3 - leader_ - odd_;
  const MemberChange removal = {.kind = MemberChange::Kind::kRemove, .id = cluster_.IdOf(third)};
  cluster_.Crash(third);
  ASSERT_EQ(cluster_.Change(leader_, removal), Error::kOk);
  cluster_.StepFor(kTwoRounds);
  EXPECT_EQ(ReadAt(odd_), Error::kOutvoted);
}

TEST_F(ClusterDigestTest, AnOutvotedMemberCanBeForcedIntoANewCluster) {
  Start();
  Outvote();
  for (size_t i = 0; i < 3; ++i) cluster_.Stop(i);
  cluster_.nodes[odd_]->config.force_new_cluster = true;
  ASSERT_OK(cluster_.Open(odd_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_EQ(cluster_.Get(odd_, "k"), "x");
  EXPECT_EQ(cluster_.Put(odd_, "k", "z"), Error::kOk);
}

TEST_F(ClusterDigestTest, DisablingTheComparisonEndsTheQuarantine) {
  Start();
  Outvote();
  cluster_.nodes[odd_]->config.digest_check_time = Duration::zero();
  Restart(odd_);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_EQ(ReadAt(odd_), Error::kOk);
}

}  // namespace
}  // namespace kvorum::server
