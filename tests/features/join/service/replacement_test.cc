#include "features/join/service/replacement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "features/join/protocol/members.h"
#include "tests/features/join/fixture.h"

namespace kvorum::join {
namespace {

class ReplacementTest : public testing::Test {
 protected:
  using Action = Admission::Action;
  static constexpr int kDeadTimeouts = 30;

  ReplacementTest() { Reset(3, 3); }

  void Reset(uint64_t voters, uint64_t size) {
    view_ = HealthyCluster(voters);
    view_.size = size;
    view_.dead_samples = int64_t{kDeadTimeouts} * FollowerHealth::kSamplesPerTimeout;
  }
  Request Newcomer(uint64_t n) { return JoinRequestOf(n, NewMemberId(*random_, true)); }
  MemberId AddLearner(uint64_t n) {
    server::MemberInfo learner = StartedMember(n);
    learner.id = NewMemberId(*random_, true);
    learner.is_learner = true;
    view_.table.members[learner.id] = learner;
    return learner.id;
  }
  // Returns the reason for which the sender waits, or "" if the leader acts.
  std::string_view ReasonFor(const Request& request) const {
    const Admission admission = Admit(request, view_);
    return admission.action == Action::kNone ? NameOf(admission.verdict.reason) : "";
  }
  // Returns the number of further failures that the cluster survives.
  int Tolerance() const {
    const std::vector<MemberId> voters = VotersOf(view_);
    const auto healthy =
        std::ranges::count_if(voters, [this](MemberId id) { return view_.health.IsHealthy(id); });
    return static_cast<int>(healthy) - static_cast<int>(Quorum(voters.size()));
  }

  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  LeaderView view_;
};

TEST_F(ReplacementTest, NewcomersWaitUntilAVoterHasBeenSilentWithoutABreak) {
  const Request request = Newcomer(4);
  EXPECT_EQ(ReasonFor(request), "cluster_full");
  Observe(&view_, kDeadTimeouts - 1, {3});
  Observe(&view_, 1);
  Observe(&view_, kDeadTimeouts - 1, {3});
  EXPECT_EQ(ReasonFor(request), "cluster_full");
  Observe(&view_, 1, {3});
  EXPECT_EQ(Admit(request, view_).action, Action::kAdd);
  view_.dead_samples = 0;
  EXPECT_EQ(ReasonFor(request), "cluster_full");
}

TEST_F(ReplacementTest, TheShortestWaitAppliesWhileAVoterWaitsToStop) {
  const Request request = Newcomer(4);
  view_.waits_to_stop = MemberId(2);
  Observe(&view_, FollowerHealth::kSilentTimeouts, {3});
  EXPECT_EQ(ReasonFor(request), "cluster_full") << "a restart may take this long";
  Observe(&view_, 1, {3});
  for (const MemberId waiting : {view_.self, MemberId(2)}) {
    view_.waits_to_stop = waiting;
    EXPECT_EQ(Admit(request, view_).action, Action::kAdd);
  }
  for (const MemberId gone : {MemberId(0), MemberId(3)}) {
    view_.waits_to_stop = gone;
    EXPECT_EQ(ReasonFor(request), "cluster_full");
  }
  view_.waits_to_stop = MemberId(2);
  view_.dead_samples = 0;
  EXPECT_EQ(ReasonFor(request), "cluster_full");
}

TEST_F(ReplacementTest, ANewcomerWithoutALearnerSlotIsNoSpare) {
  Reset(4, 3);
  view_.table.members[MemberId(4)].is_learner = true;
  EXPECT_EQ(ReasonFor(Newcomer(5)), "learner_limit");
}

TEST_F(ReplacementTest, TheClusterGrowsOnlyToItsSize) {
  Reset(3, 5);
  view_.table.max_learners = 3;
  for (const uint64_t n : {4, 5, 6}) {
    Request request = Newcomer(n);
    request.max_learners = 3;
    EXPECT_EQ(ReasonFor(request), n < 6 ? "" : "cluster_full");
    AddLearner(n);
  }
}

TEST_F(ReplacementTest, ReplacesOneAtATimeAndNeverLowersTheToleranceOrTheSize) {
  for (uint64_t size = 3; size <= 7; ++size) {
    for (uint64_t deaths = 1; deaths <= size - Quorum(size); ++deaths) {
      SCOPED_TRACE(StrCat(deaths, " of ", size));
      Reset(size, size);
      view_.table.max_learners = 2;
      std::set<uint64_t> dead;
      for (uint64_t n = 2; dead.size() < deaths; ++n) dead.insert(n);
      Observe(&view_, kDeadTimeouts, dead);
      for (uint64_t n = 10; n < 10 + deaths; ++n) {
        Request request = Newcomer(n);
        request.max_learners = 2;
        const int before = Tolerance();
        EXPECT_FALSE(NextRemoval(view_));
        ASSERT_EQ(Admit(request, view_).action, Action::kAdd);
        const MemberId learner = AddLearner(n);
        request.sender = Newcomer(20).sender;
        Observe(&view_, 1, dead);
        EXPECT_EQ(ReasonFor(request), "cluster_full");
        EXPECT_FALSE(NextPromotion(view_) || NextRemoval(view_));

        Observe(&view_, FollowerHealth::kStableTimeouts, dead);
        ASSERT_EQ(NextPromotion(view_).value_or(server::MemberInfo()).id, learner);
        view_.table.members[learner].is_learner = false;
        const int promoted = Tolerance();
        EXPECT_GE(promoted, before);
        EXPECT_EQ(ReasonFor(request), "cluster_full");

        const MemberId removed = NextRemoval(view_).value_or(server::MemberInfo()).id;
        ASSERT_TRUE(dead.contains(removed.value()));
        view_.table.members.erase(removed);
        EXPECT_GE(Tolerance(), promoted);
        EXPECT_EQ(VotersOf(view_).size(), size);
      }
      EXPECT_TRUE(DeadVoters(view_).empty());
    }
  }
}

TEST_F(ReplacementTest, AVoterThatReturnsKeepsItsPlaceAndTheLearnerStandsBy) {
  Observe(&view_, kDeadTimeouts, {3});
  AddLearner(4);
  Observe(&view_, kDeadTimeouts);
  EXPECT_FALSE(NextPromotion(view_) || NextRemoval(view_));

  // The learner has the only slot, so it takes the place of a member that loses its data.
  Request wiped = Newcomer(2);
  wiped.former = MemberId(2);
  Observe(&view_, FollowerHealth::kSilentTimeouts + 1, {2});
  EXPECT_EQ(Admit(wiped, view_).action, Action::kRemove);
  view_.table.members.erase(MemberId(2));
  EXPECT_TRUE(NextPromotion(view_));
}

TEST_F(ReplacementTest, RemovesTheLongestSilentVoterAndNoneOfAnOversizedCluster) {
  Reset(6, 5);
  Observe(&view_, 1, {5});
  Observe(&view_, kDeadTimeouts, {2, 5});
  EXPECT_EQ(NextRemoval(view_).value_or(server::MemberInfo()).id, MemberId(5));
  view_.size = 4;
  EXPECT_FALSE(NextRemoval(view_));
  EXPECT_EQ(ReasonFor(Newcomer(7)), "cluster_full");
}

TEST_F(ReplacementTest, ADeadLearnerYieldsToANewcomerUnlessAnOperatorAddedIt) {
  const MemberId learner = AddLearner(4);
  Observe(&view_, kDeadTimeouts, {3, learner.value()});
  const Admission admission = Admit(Newcomer(5), view_);
  EXPECT_EQ(admission.action, Action::kRemoveDead);
  EXPECT_EQ(admission.member.id, learner);
  view_.startup_samples = 2 * view_.dead_samples;
  EXPECT_EQ(ReasonFor(Newcomer(5)), "cluster_full");

  Reset(4, 3);
  view_.table.members[MemberId(4)].is_learner = true;
  Observe(&view_, kDeadTimeouts, {3, 4});
  EXPECT_EQ(ReasonFor(Newcomer(5)), "learner_limit");
}

TEST_F(ReplacementTest, ASuccessorMayReuseTheNameOrTheUrlOfADeadVoter) {
  Request same_name = Newcomer(4);
  same_name.sender.name = NameOfMember(3);
  Request same_url = Newcomer(4);
  same_url.sender.peer_urls = {UrlOf(3)};
  same_url.former = MemberId(3);
  Observe(&view_, kDeadTimeouts - 1, {3});
  EXPECT_EQ(Admit(same_name, view_).action, Action::kNone);
  EXPECT_EQ(ReasonFor(same_url), "refused");
  Observe(&view_, 1, {3});
  EXPECT_EQ(Admit(same_name, view_).action, Action::kAdd);
  EXPECT_EQ(Admit(same_url, view_).action, Action::kRemoveDead);
}

}  // namespace
}  // namespace kvorum::join
