// Tests what a member with a stalled disk serves and refuses.

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class StalledMemberTest : public ::testing::Test {
 protected:
  static constexpr size_t kGapBytes = 1 << 20;
  static constexpr LeaseId kLease{7};

  // Starts a cluster with a lease, and stalls the WAL of a follower, or of the only member.
  void OpenAndStall(size_t members) {
    cluster_.emplace(members);
    cluster_->Configure([](Config* config) { config->log_bounds.inflight_bytes = kGapBytes; });
    cluster_->OpenAndWaitReady();
    leader_ = cluster_->leader();
    stalled_ = (leader_ + 1) % members;
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_lease_grant()->set_id(kLease.value());
    request->mutable_lease_grant()->set_ttl(600);
    TestCall grant;
    member().Propose(std::move(request), TimePoint::max(), &grant);
    ASSERT_TRUE(cluster_->StepUntil([&] { return grant.done(); }));
    cluster_->StallDisk(stalled_);
  }
  EtcdServer& member() { return cluster_->at(stalled_); }
  Conditions& conditions() { return const_cast<Conditions&>(member().conditions()); }
  // Acts for the health monitor, which does not run on a stepped member.
  void ReportStall(const std::string& part) {
    conditions().Raise({.type = ConditionType::kDiskStalled, .subject = part});
    cluster_->StepFor(std::chrono::seconds(3));
  }
  void FillGap() {
    for (int i = 0; i < 3; ++i) {
      ASSERT_EQ(cluster_->Put(leader_, "large", std::string(kGapBytes / 2, 'v')), Error::kOk);
    }
  }

  TestWait read_;
  TestCall cleanup_;
  std::unique_ptr<TestCall> put_;
  std::optional<ClusterHarness> cluster_;  // The waiters must outlive it.
  size_t leader_ = 0;
  size_t stalled_ = 0;
};

TEST_F(StalledMemberTest, ServesUntilItsGapIsFull) {
  OpenAndStall(3);
  EXPECT_EQ(cluster_->Put(stalled_, "a", "1"), Error::kOk);
  ReportStall("wal");
  ReportStall("data");
  EXPECT_EQ(cluster_->Put(stalled_, "a", "2"), Error::kOk);
  EXPECT_EQ(cluster_->Get(stalled_, "a"), "2");
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
  EXPECT_FALSE(member().RefusesDiskReads());
}

TEST_F(StalledMemberTest, RefusesWhatWouldWaitUntilItsDiskRecovers) {
  OpenAndStall(3);
  FillGap();
  ReportStall("wal");
  const TimePoint begin = cluster_->clock.Now();
  EXPECT_EQ(cluster_->Put(stalled_, "refused", "1"), Error::kDiskStalled);
  EXPECT_EQ(cluster_->Change(stalled_, {.id = member().member_id()}), Error::kDiskStalled);
  member().ReadIndex(TimePoint::max(), &read_);
  TestRenew renewal;
  member().LeaseRenew(kLease, TimePoint::max(), &renewal);
  ASSERT_TRUE(cluster_->StepUntil([&] { return read_.done() && renewal.done(); }));
  EXPECT_EQ(read_.error, Error::kDiskStalled);
  EXPECT_EQ(renewal.ttl_seconds, 600);
  EXPECT_EQ(cluster_->clock.Now(), begin);
  EXPECT_EQ(member().SheddingReason(), Error::kDiskStalled);
  EXPECT_FALSE(member().RefusesDiskReads()) << "the backend is on another disk";
  ReportStall("data");
  EXPECT_TRUE(member().RefusesDiskReads());

  cluster_->RepairDisk(stalled_);
  for (const char* part : {"wal", "data"}) conditions().Clear(ConditionType::kDiskStalled, part);
  cluster_->StepFor(std::chrono::seconds(1));
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
  EXPECT_EQ(cluster_->Put(stalled_, "a", "1"), Error::kOk);
  EXPECT_EQ(cluster_->Get(stalled_, "refused"), std::nullopt);
}

TEST_F(StalledMemberTest, FailsAWaitingReadAndLeavesTheOutcomeOfAProposedWriteOpen) {
  OpenAndStall(3);
  FillGap();
  put_ = cluster_->StartPut(stalled_, "a", "1");
  member().ReadIndex(TimePoint::max(), &read_);
  ReportStall("wal");
  EXPECT_EQ(read_.error, Error::kDiskStalled);
  ASSERT_TRUE(put_->done()) << "it need not wait for the request timeout";
  EXPECT_EQ(put_->error, Error::kTimeout);
  EXPECT_EQ(cluster_->Get(leader_, "a"), "1");
}

TEST_F(StalledMemberTest, StillProposesACleanup) {
  OpenAndStall(3);
  FillGap();
  ReportStall("wal");
  cleanup_.is_cleanup = true;
  member().Propose(
      std::make_unique<etcdserverpb::InternalRaftRequest>(MemberHarness::PutRequest("a", "1")),
      TimePoint::max(), &cleanup_);
  cluster_->StepFor(Duration::zero());
  EXPECT_EQ(cluster_->Get(leader_, "a"), "1");
}

TEST_F(StalledMemberTest, AcceptsWatchesIfNoQuorumServes) {
  OpenAndStall(3);
  FillGap();
  ReportStall("wal");
  cluster_->Crash(leader_);
  cluster_->StepFor(std::chrono::seconds(3));
  EXPECT_EQ(cluster_->Put(stalled_, "a", "1"), Error::kDiskStalled);
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
}

TEST_F(StalledMemberTest, StalledBackendRefusesWatchesUnderAStarvedLeader) {
  OpenAndStall(3);
  cluster_->RepairDisk(stalled_);
  ReportStall("data");
  put_ = cluster_->StartPut(leader_, "a", "1");
  auto& leader_faults = const_cast<Conditions&>(cluster_->at(leader_).conditions());
  for (int step = 0; step < 1000; ++step) {
    leader_faults.Raise({.type = ConditionType::kMemberSlow, .subject = "cpu"});
    cluster_->network.Deliver();
    for (size_t i = 0; i < 3; ++i) {
      for (size_t stage = 0; stage < EtcdServer::kStages; ++stage) {
        if (i != stalled_ || stage != EtcdServer::kApplyStage) cluster_->at(i).StepStage(stage);
      }
    }
    cluster_->clock.Advance(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(member().SheddingReason(), Error::kDiskStalled);
}

// This follower receives only heartbeats, like one whose snapshot cannot be delivered.
TEST_F(StalledMemberTest, ShedsClientsAfterALagWithoutAKnownCause) {
  OpenAndStall(3);
  cluster_->RepairDisk(stalled_);
  cluster_->StepFor(std::chrono::seconds(30));
  EXPECT_EQ(member().SheddingReason(), Error::kOk) << "an idle member does not lag";
  cluster_->network.lose = [id = member().member_id()](const raft::Message& message) {
    return message.to == id && message.type == raft::MessageType::kApp;
  };
  ASSERT_EQ(cluster_->Put(leader_, "a", "1"), Error::kOk);
  cluster_->StepFor(std::chrono::seconds(4));
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
  cluster_->StepFor(std::chrono::seconds(5));
  EXPECT_EQ(member().SheddingReason(), Error::kTimeoutWaitAppliedIndex);

  cluster_->network.lose = [](const raft::Message&) { return false; };
  EXPECT_EQ(cluster_->Get(stalled_, "a"), "1");
  cluster_->StepFor(std::chrono::milliseconds(200));
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
}

TEST_F(StalledMemberTest, SingleVoterRefusesNothing) {
  OpenAndStall(1);
  put_ = cluster_->StartPut(0, "a", "1");
  ReportStall("wal");
  ReportStall("data");
  EXPECT_EQ(cluster_->Get(0, "a"), std::nullopt);
  EXPECT_EQ(cluster_->Put(0, "a", "2"), Error::kTimeout);
  EXPECT_EQ(member().SheddingReason(), Error::kOk);
  EXPECT_FALSE(member().RefusesDiskReads());
}

}  // namespace
}  // namespace kvorum::server
