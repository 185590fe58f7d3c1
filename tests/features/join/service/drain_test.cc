#include "features/join/service/drain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "features/join/protocol/members.h"
#include "features/join/service/replacement.h"
#include "tests/features/join/fixture.h"

namespace kvorum::join {
namespace {

class DrainTest : public testing::Test {
 protected:
  using Action = DrainStep::Action;

  DrainTest() { Reset(3, 3); }

  void Reset(uint64_t voters, uint64_t size) {
    view_ = HealthyCluster(voters);
    view_.size = size;
    facts_ = {.election_timeout = std::chrono::seconds(1), .lack_of_spares = "no spare"};
    for (uint64_t n = 2; n <= voters; ++n) facts_.voters[MemberId(n)] = HealthyFollower();
  }
  DrainStep Step(const std::string& member) const { return NextDrainStep(member, view_, facts_); }
  void ExpectRefusal(const std::string& member, const std::string& text) const {
    const DrainStep step = Step(member);
    EXPECT_EQ(step.action, Action::kNone);
    EXPECT_TRUE(step.state.refused);
    EXPECT_THAT(step.state.detail, testing::HasSubstr(text));
  }

  LeaderView view_;
  DrainFacts facts_;
};

TEST_F(DrainTest, RemovesTheMemberOnlyAfterItsSuccessorVotes) {
  ExpectRefusal("3", "no spare");
  facts_.lack_of_spares.clear();
  ASSERT_EQ(Step("3").action, Action::kOpenPlace);
  view_.draining = MemberId(3);
  const MemberId id = NewMemberId(*NewSeededRandom(1), true);
  ASSERT_EQ(Admit(JoinRequestOf(4, id), view_).action, Admission::Action::kAdd);
  view_.table.members[id] = {.id = id, .name = "m4", .is_learner = true};
  facts_.lack_of_spares = "no spare";
  Observe(&view_, FollowerHealth::kStableTimeouts + 1);
  EXPECT_EQ(Step("3").action, Action::kOpenPlace);
  ASSERT_TRUE(NextPromotion(view_));

  view_.table.members[id].is_learner = false;
  EXPECT_EQ(Step("2").action, Action::kNone) << "a second drain must not take this successor";
  EXPECT_EQ(Step("3").action, Action::kRemove);
  EXPECT_FALSE(Step("3").state.removed);
  view_.table.members.erase(MemberId(3));
  view_.table.removed.insert(MemberId(3));
  view_.draining = MemberId(0);
  EXPECT_TRUE(Step("3").state.removed);
  ExpectRefusal("2", "no spare");
}

TEST_F(DrainTest, ANameOnlyYieldsTheId) {
  Reset(4, 3);
  EXPECT_EQ(Step("m3").action, Action::kNone);
  EXPECT_EQ(Step("m3").state.id, MemberId(3));
  view_.table.members[MemberId(2)].name = "m3";
  view_.table.members[MemberId(4)].name = "";
  ExpectRefusal("m3", "several");
  for (const char* const unknown : {"", "0", "9", "m9"}) ExpectRefusal(unknown, "no current");
}

TEST_F(DrainTest, TheLeadershipMovesFirstUnlessTheDrainIsRefused) {
  ExpectRefusal("1", "no spare");
  facts_.lack_of_spares.clear();
  EXPECT_EQ(Step("1").action, Action::kMoveLeader);
}

TEST_F(DrainTest, ANewLeaderWaitsForTheSparesInsteadOfRefusing) {
  facts_.leader_is_new = true;
  for (const char* const member : {"1", "3"}) {
    EXPECT_EQ(Step(member).action, Action::kNone);
    EXPECT_FALSE(Step(member).state.refused);
    EXPECT_THAT(Step(member).state.detail, testing::HasSubstr("new leader"));
  }
  view_.size = 0;  // Such a cluster has no spares.
  ExpectRefusal("3", "no spare");
}

TEST_F(DrainTest, RefusesWhileAnotherVoterIsUnfit) {
  Reset(4, 3);
  server::PeerFacts& other = facts_.voters[MemberId(2)];
  other.log_lag = std::chrono::seconds(5);
  ExpectRefusal("3", "member 2 has not caught up");
  other.report->fault = "disk_stalled";
  ExpectRefusal("3", "disk_stalled");
  other.timed_out = true;
  ExpectRefusal("3", "does not respond");
  EXPECT_EQ(Step("2").action, Action::kRemove);
}

TEST_F(DrainTest, ADeadMemberIsDrainedInsteadOfReplaced) {
  Reset(6, 5);
  view_.dead_samples = 20;
  facts_.voters[MemberId(2)] = facts_.voters[MemberId(3)] = {};
  Observe(&view_, 11, {3});
  Observe(&view_, 1, {2, 3});
  ASSERT_TRUE(NextRemoval(view_));
  view_.draining = MemberId(3);
  EXPECT_FALSE(NextRemoval(view_));
  EXPECT_EQ(Step("3").action, Action::kRemove);
}

TEST_F(DrainTest, WithoutASizeTheClusterMustSurviveAsManyFailures) {
  for (const uint64_t voters : {1, 3, 5}) {
    Reset(voters, 0);
    ExpectRefusal("1", "no spare");
    Reset(voters + 1, 0);
    EXPECT_EQ(Step("2").action, Action::kRemove);
  }
}

TEST_F(DrainTest, ALearnerNeedsNoSuccessor) {
  view_.table.members[MemberId(3)].is_learner = true;
  EXPECT_EQ(Step("3").action, Action::kRemove);
}

}  // namespace
}  // namespace kvorum::join
