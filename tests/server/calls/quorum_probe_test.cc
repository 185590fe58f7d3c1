// Tests that a change of the voters needs a fresh response from a quorum of the resulting voters.

#include <gtest/gtest.h>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class QuorumProbeTest : public ::testing::Test, protected ClusterHarness {
 protected:
  using Kind = MemberChange::Kind;
  static constexpr MemberId kNew{0x1001};

  QuorumProbeTest() : ClusterHarness(3) {
    OpenAndWaitReady();
    StepFor(2 * kHealthInterval);
    lead_ = leader();
    first_ = (lead_ + 1) % 3;
    second_ = (lead_ + 2) % 3;
  }
  MemberChange Removal(size_t i) { return {.kind = Kind::kRemove, .id = IdOf(i)}; }
  static MemberChange Addition(Kind kind) {
    return {.kind = kind, .id = kNew, .peer_urls = {UrlOf(3)}};
  }
  void StartLearner() {
    ASSERT_EQ(Change(lead_, Addition(Kind::kAddLearner)), Error::kOk);
    ASSERT_OK(Open(AddNode(nodes[0]->config.initial_cluster + ",m3=" + UrlOf(3), "existing")));
    ASSERT_TRUE(StepUntil([&] { return AllReady(); }));
  }

  size_t lead_ = 0;
  size_t first_ = 0;
  size_t second_ = 0;
};

TEST_F(QuorumProbeTest, NoOtherVoterIsRemovedWhileOneIsFrozen) {
  network.frozen = {IdOf(first_)};
  for (const size_t via : {lead_, second_}) {
    for (const size_t target : {lead_, second_}) {
      ASSERT_EQ(Change(via, Removal(target)), Error::kUnhealthy);
    }
  }
  EXPECT_EQ(Put(lead_, "a", "1"), Error::kOk);
}

TEST_F(QuorumProbeTest, ARemovalThatTheLeaderDecidesIsCheckedToo) {
  network.frozen = {IdOf(first_)};
  MemberChange removal = Removal(second_);
  removal.expected_voters = {IdOf(0), IdOf(1), IdOf(2)};
  std::ranges::sort(removal.expected_voters);
  EXPECT_EQ(Change(lead_, removal), Error::kUnhealthy);
}

TEST_F(QuorumProbeTest, TheFrozenVoterIsRemovedWithoutDelay) {
  network.frozen = {IdOf(first_)};
  const TimePoint began = clock.Now();
  EXPECT_EQ(Change(second_, Removal(first_)), Error::kOk);
  EXPECT_LT(clock.Now() - began, std::chrono::milliseconds(100));
}

TEST_F(QuorumProbeTest, AVoterThatLostItsDirectoryDoesNotCount) {
  at(first_).host().conditions.Raise(
      {.type = ConditionType::kDirectoryLost, .members = {IdOf(first_)}});
  EXPECT_EQ(Change(lead_, Removal(second_)), Error::kUnhealthy);
}

TEST_F(QuorumProbeTest, AnEtcdVoterCounts) {
  network.without_reports = {IdOf(first_)};
  EXPECT_EQ(Change(lead_, Removal(second_)), Error::kOk);
}

TEST_F(QuorumProbeTest, ARemovalWaitsForAVoterThatIsStarting) {
  const MemberChange removal = Removal(second_);
  Stop(first_);
  Stop(second_);
  TestCall call;
  at(lead_).ChangeMember(removal, TimePoint::max(), &call);
  StepFor(std::chrono::milliseconds(300));
  ASSERT_OK(Open(first_));
  ASSERT_TRUE(StepUntil([&] { return call.done(); }));
  EXPECT_EQ(call.error, Error::kOk);
}

TEST_F(QuorumProbeTest, AStopEndsTheWait) {
  network.frozen = {IdOf(first_)};
  TestCall call;
  at(second_).ChangeMember(Removal(lead_), TimePoint::max(), &call);
  Stop(second_);
  ASSERT_TRUE(call.done());
  EXPECT_EQ(call.error, Error::kStopped);
}

TEST_F(QuorumProbeTest, AVoterIsNotAddedWhileOneIsFrozenButALearnerIs) {
  network.frozen = {IdOf(first_)};
  EXPECT_EQ(Change(lead_, Addition(Kind::kAdd)), Error::kUnhealthy);
  EXPECT_EQ(Change(lead_, Addition(Kind::kAddLearner)), Error::kOk);
}

TEST_F(QuorumProbeTest, AFrozenLearnerIsNotPromotedIfTheQuorumWouldNeedIt) {
  ASSERT_NO_FATAL_FAILURE(StartLearner());
  Crash(first_);
  network.frozen = {kNew};
  EXPECT_EQ(Change(lead_, {.kind = Kind::kPromote, .id = kNew}), Error::kLearnerNotReady);
  network.frozen.clear();
  EXPECT_EQ(Change(lead_, {.kind = Kind::kPromote, .id = kNew}), Error::kOk);
}

}  // namespace
}  // namespace kvorum::server
