// Keepalive and TimeToLive requests across changes of leadership and beside a slow apply stage.

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class ClusterLeasesTest : public ::testing::Test {
 protected:
  static constexpr LeaseId kLease{7};
  static constexpr int64_t kTtl = 60;
  using Stalled = std::function<bool(size_t member, size_t stage)>;

  void SetUp() override {
    cluster_.OpenAndWaitReady();
    old_ = cluster_.leader();
    next_ = (old_ + 1) % 3;
    Grant(old_, kLease);
  }
  // Lets requests finish that a failed test has left behind.
  void TearDown() override { cluster_.StepFor(std::chrono::seconds(8)); }

  void Grant(size_t member, LeaseId lease) {
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_lease_grant()->set_id(lease.value());
    request->mutable_lease_grant()->set_ttl(kTtl);
    TestCall grant;
    cluster_.at(member).Propose(std::move(request), TimePoint::max(), &grant);
    ASSERT_TRUE(cluster_.StepUntil([&] { return grant.done(); }));
    ASSERT_EQ(grant.error, Error::kOk);
  }
  void Renew(size_t member, LeaseId lease = kLease) {
    cluster_.at(member).LeaseRenew(lease, TimePoint::max(), &renewals_.emplace_back());
  }
  void RenewAndLookUp(size_t member, LeaseId lease = kLease) {
    Renew(member, lease);
    cluster_.at(member).LeaseTimeToLive(lease, false, TimePoint::max(), &lookups_.emplace_back());
  }
  void Transfer() { cluster_.at(old_).MoveLeader(cluster_.IdOf(next_), TimePoint::max(), &moved_); }
  // The old leader confirms its leadership for a renewal, transfers it, and receives nothing more.
  void DeposeUnnoticed() {
    Renew(old_);
    ASSERT_TRUE(cluster_.StepUntil([&] { return renewals_.back().done(); }));
    cluster_.network.lose = [this](const raft::Message& message) {
      return message.to == cluster_.IdOf(old_);
    };
    Transfer();
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.LeaderBut(old_) == next_; }));
  }
  void Reconnect() {
    cluster_.network.lose = [](const raft::Message&) { return false; };
    cluster_.StepFor(std::chrono::seconds(1));
  }

  // Advances the clock by `time` and steps every stage that is not stalled.
  void StepExcept(Duration time, const Stalled& stalled) {
    for (const TimePoint end = cluster_.clock.Now() + time; cluster_.clock.Now() < end;) {
      for (bool any = true; any;) {
        any = cluster_.network.Deliver();
        for (size_t i = 0; i < 3 * EtcdServer::kStages; ++i) {
          const size_t member = i / EtcdServer::kStages;
          const size_t stage = i % EtcdServer::kStages;
          if (!stalled(member, stage)) any |= cluster_.at(member).StepStage(stage);
        }
      }
      cluster_.clock.Advance(std::chrono::milliseconds(10));
    }
  }
  static Stalled ApplyStageOf(size_t stalled) {
    return [=](size_t member, size_t stage) {
      return member == stalled && stage == EtcdServer::kApplyStage;
    };
  }

  void ExpectAllSucceeded() {
    for (const TestRenew& renewal : renewals_) {
      ASSERT_TRUE(renewal.done());
      ASSERT_EQ(renewal.error, Error::kOk);
      ASSERT_EQ(renewal.ttl_seconds, kTtl);
    }
    for (const TestTimeToLive& lookup : lookups_) {
      ASSERT_TRUE(lookup.done());
      ASSERT_EQ(lookup.error, Error::kOk);
      ASSERT_GT(lookup.result.ttl_seconds, kTtl / 2);
    }
  }

  std::deque<TestRenew> renewals_;
  std::deque<TestTimeToLive> lookups_;
  TestWait moved_;
  ClusterHarness cluster_{3};
  size_t old_ = 0;
  size_t next_ = 0;
};

TEST_F(ClusterLeasesTest, RequestsAtEveryStepOfATransferSucceedPromptly) {
  Transfer();
  for (int round = 0; round < 20; ++round) {
    cluster_.network.Deliver();
    for (size_t stage = 0; stage < EtcdServer::kStages; ++stage) {
      for (size_t member = 0; member < 3; ++member) {
        cluster_.at(member).StepStage(stage);
        RenewAndLookUp(member);
      }
    }
  }
  ASSERT_EQ(cluster_.leader(), next_);
  cluster_.StepFor(std::chrono::milliseconds(200));
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, NewLeaderRetriesUntilItsLessorIsPromoted) {
  Transfer();
  StepExcept(std::chrono::milliseconds(200), ApplyStageOf(next_));
  ASSERT_EQ(cluster_.leader(), next_);
  RenewAndLookUp(next_);
  StepExcept(std::chrono::milliseconds(200), ApplyStageOf(next_));
  cluster_.StepFor(std::chrono::milliseconds(200));
  ExpectAllSucceeded();
}

// The follower has acknowledged the grant's entry, but never learns that it is committed.
TEST_F(ClusterLeasesTest, NewLeaderDoesNotDenyALeaseThatItHasNotApplied) {
  const LeaseId fresh(8);
  cluster_.network.lose = [&](const raft::Message& message) {
    const bool only_commit_index =
        message.type == raft::MessageType::kHeartbeat ||
        (message.type == raft::MessageType::kApp && message.entries.empty());
    return only_commit_index && message.to == cluster_.IdOf(next_);
  };
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(fresh.value());
  request->mutable_lease_grant()->set_ttl(kTtl);
  TestCall grant;
  cluster_.at(old_).Propose(std::move(request), TimePoint::max(), &grant);
  while (!grant.done()) ASSERT_TRUE(cluster_.Step());
  Transfer();
  while (cluster_.LeaderBut(old_) != next_) ASSERT_TRUE(cluster_.Step());
  ASSERT_FALSE(cluster_.at(next_).lessor().Exists(fresh));
  cluster_.at(next_).LeaseTimeToLive(fresh, false, TimePoint::max(), &lookups_.emplace_back());
  cluster_.StepFor(std::chrono::milliseconds(200));
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, RenewalSentToAFrozenLeaderMovesToTheNextLeader) {
  const Stalled frozen = [&](size_t member, size_t) { return member == old_; };
  StepExcept(std::chrono::milliseconds(500), frozen);
  Renew(next_);
  StepExcept(std::chrono::seconds(6), frozen);
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, DeposedLeaderForwardsTheRenewalThatItWasConfirming) {
  StepExcept(std::chrono::seconds(6), [&](size_t member, size_t) { return member == old_; });
  Renew(old_);
  cluster_.StepFor(std::chrono::seconds(1));
  ExpectAllSucceeded();
}

// Only the new leader's expiry counts, so the former leader must not acknowledge the renewal.
TEST_F(ClusterLeasesTest, PausedLeaderDoesNotRenewBeforeItLearnsOfItsSuccessor) {
  cluster_.network.lose = [&](const raft::Message& message) {
    return message.to == cluster_.IdOf(old_);
  };
  StepExcept(std::chrono::seconds(6), [&](size_t member, size_t) { return member == old_; });
  StepExcept(std::chrono::milliseconds(10), [](size_t, size_t) { return false; });
  Renew(old_);
  EXPECT_FALSE(renewals_.back().done());
  Reconnect();
  ExpectAllSucceeded();
}

// The new leader extends the lease by one election timeout, but the old one leads for up to two.
TEST_F(ClusterLeasesTest, DeposedLeaderDoesNotRenewBeyondItsSuccessorsExtension) {
  DeposeUnnoticed();
  cluster_.StepFor(std::chrono::milliseconds(1100));
  ASSERT_EQ(cluster_.LeaderBut(next_), old_);
  Renew(old_);
  EXPECT_FALSE(renewals_.back().done());
  Reconnect();
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, DeposedLeaderDoesNotDenyALeaseThatItsSuccessorHasGranted) {
  const LeaseId fresh(8);
  DeposeUnnoticed();
  Grant(next_, fresh);
  ASSERT_EQ(cluster_.LeaderBut(next_), old_);
  RenewAndLookUp(old_, fresh);
  Reconnect();
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, RenewalsEveryFewSecondsDoNotWaitForAConfirmation) {
  for (int i = 0; i < 3; ++i) {
    cluster_.StepFor(std::chrono::seconds(2));
    Renew(old_);
    ASSERT_TRUE(renewals_.back().done());
  }
  ExpectAllSucceeded();
}

TEST_F(ClusterLeasesTest, ConfirmingLeadershipDoesNotWaitForTheApplyStage) {
  const std::unique_ptr<TestCall> put = cluster_.StartPut(old_, "a", "1");
  StepExcept(std::chrono::milliseconds(10), ApplyStageOf(old_));
  cluster_.clock.Advance(std::chrono::milliseconds(400));  // The Raft loop misses its ticks.
  Renew(old_);
  EXPECT_FALSE(renewals_.back().done());
  StepExcept(std::chrono::milliseconds(10), ApplyStageOf(old_));
  EXPECT_FALSE(put->done());
  ExpectAllSucceeded();
  EXPECT_TRUE(cluster_.StepUntil([&] { return put->done(); }));
}

// Clients try another member after kNoLeader, but give up after kNotPrimaryLessor.
TEST_F(ClusterLeasesTest, LeaderThatLosesItsQuorumDuringARenewalReportsNoLeader) {
  cluster_.network.Cut(cluster_.IdOf(old_));
  cluster_.StepFor(std::chrono::milliseconds(800));  // The last confirmation expires.
  ASSERT_EQ(cluster_.at(old_).status().leader, cluster_.IdOf(old_));
  Renew(old_);
  cluster_.StepFor(cluster_.nodes[old_]->config.request_timeout() + std::chrono::seconds(1));
  ASSERT_TRUE(renewals_.back().done());
  EXPECT_EQ(renewals_.back().error, Error::kNoLeader);
}

TEST_F(ClusterLeasesTest, FollowerFindsALeaseThatHasExpiredButIsNotRevoked) {
  const Stalled expiry = [this](size_t member, size_t stage) {
    return member == old_ && stage == EtcdServer::kTimersStage;
  };
  StepExcept(std::chrono::seconds(kTtl + 5), expiry);
  TestTimeToLive& lookup = lookups_.emplace_back();
  cluster_.at(next_).LeaseTimeToLive(kLease, false, TimePoint::max(), &lookup);
  StepExcept(std::chrono::seconds(1), expiry);
  ASSERT_TRUE(lookup.done());
  EXPECT_EQ(lookup.error, Error::kOk);
  EXPECT_LT(lookup.result.ttl_seconds, -1);
  EXPECT_EQ(lookup.result.granted_ttl_seconds, kTtl);
}

TEST_F(ClusterLeasesTest, RenewalTimesOutIfTheRevocationOfItsLeaseIsNotApplied) {
  StepExcept(std::chrono::seconds(kTtl + 5), ApplyStageOf(old_));
  Renew(old_);
  StepExcept(std::chrono::seconds(6), ApplyStageOf(old_));
  EXPECT_FALSE(renewals_.back().done());
  StepExcept(std::chrono::seconds(2), ApplyStageOf(old_));
  EXPECT_EQ(renewals_.back().error, Error::kTimeout);
}

TEST_F(ClusterLeasesTest, RetriesStopAtTheRequestTimeoutAndAtShutdown) {
  cluster_.network.Cut(cluster_.IdOf(next_));
  Renew(next_);
  cluster_.StepFor(cluster_.nodes[next_]->config.request_timeout());
  ASSERT_TRUE(renewals_.back().done());
  EXPECT_EQ(renewals_.back().error, Error::kNoLeader);
  Renew(next_);
  cluster_.Stop(next_);
  ASSERT_TRUE(renewals_.back().done());
  EXPECT_EQ(renewals_.back().error, Error::kStopped);
}

}  // namespace
}  // namespace kvorum::server
