#include "server/membership/strict_reconfig.h"

#include <gtest/gtest.h>

#include <set>

namespace kvorum::server {
namespace {

constexpr MemberId kLocal(1);

// A cluster of voters 1, 2, ..., where 1 is the local member. All have started and are connected,
// except for those listed.
struct Case {
  uint64_t voters = 3;
  std::set<uint64_t> not_started = {};
  std::set<uint64_t> down = {};       // Unreachable, and therefore not connected.
  std::set<uint64_t> too_young = {};  // Reachable, but not for long enough.
  uint64_t learners = 0;              // Their IDs follow those of the voters.

  ReconfigView View() const {
    ReconfigView view;
    view.self = kLocal;
    for (uint64_t id = 1; id <= voters + learners; ++id) {
      view.members.push_back({.id = MemberId(id),
                              .name = not_started.contains(id) ? "" : "m" + std::to_string(id),
                              .is_learner = id > voters});
    }
    view.active = [*this](MemberId id) { return !down.contains(id.value()); };
    view.connected = [*this](MemberId id) {
      return !down.contains(id.value()) && !too_young.contains(id.value());
    };
    return view;
  }
  Error Add() const { return CheckAdd(View(), /*as_learner=*/false); }
  Error AddLearner() const { return CheckAdd(View(), /*as_learner=*/true); }
  Error Remove(uint64_t id) const { return CheckRemove(View(), MemberId(id)); }
  Error Promote() const { return CheckPromote(View()); }
};

TEST(StrictReconfigTest, AHealthyClusterMayGrow) {
  for (uint64_t voters = 1; voters <= 7; ++voters) {
    EXPECT_EQ(Case{.voters = voters}.Add(), Error::kOk) << voters;
    EXPECT_EQ(Case{.voters = voters}.AddLearner(), Error::kOk) << voters;
    EXPECT_EQ(Case{.voters = voters}.Promote(), Error::kOk) << voters;
  }
}

TEST(StrictReconfigTest, AVoterIsAddedOnlyIfThoseStartedStayAMajority) {
  EXPECT_EQ((Case{.voters = 2, .not_started = {2}}.Add()), Error::kMemberNotEnoughStarted);
  EXPECT_EQ((Case{.voters = 3, .not_started = {3}}.Add()), Error::kMemberNotEnoughStarted);
  EXPECT_EQ((Case{.voters = 4, .not_started = {4}}.Add()), Error::kOk);
  EXPECT_EQ((Case{.voters = 5, .not_started = {4, 5}}.Add()), Error::kMemberNotEnoughStarted);
}

TEST(StrictReconfigTest, AddingALearnerRequiresNoStartedMembers) {
  EXPECT_EQ((Case{.voters = 3, .not_started = {3}}.AddLearner()), Error::kOk);
}

TEST(StrictReconfigTest, NewMemberCountsAsDown) {
  EXPECT_EQ((Case{.voters = 2, .down = {2}}.Add()), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .down = {3}}.Add()), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .down = {3}}.AddLearner()), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .too_young = {3}}.Add()), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 4, .down = {4}}.Add()), Error::kOk);
  EXPECT_EQ((Case{.voters = 5, .down = {4, 5}}.Add()), Error::kUnhealthy);
}

TEST(StrictReconfigTest, AHealthyClusterMayShrinkToOne) {
  for (uint64_t voters = 2; voters <= 7; ++voters) {
    EXPECT_EQ(Case{.voters = voters}.Remove(voters), Error::kOk) << voters;
    EXPECT_EQ(Case{.voters = voters}.Remove(1), Error::kOk) << voters;
  }
  EXPECT_EQ(Case{.voters = 1}.Remove(1), Error::kMemberNotEnoughStarted);
}

TEST(StrictReconfigTest, AVoterIsRemovedOnlyIfThoseStartedStayAMajority) {
  EXPECT_EQ((Case{.voters = 3, .not_started = {3}}.Remove(2)), Error::kMemberNotEnoughStarted);
  EXPECT_EQ((Case{.voters = 3, .not_started = {3}, .down = {3}}.Remove(3)), Error::kOk);
  EXPECT_EQ((Case{.voters = 2, .not_started = {2}, .down = {2}}.Remove(1)),
            Error::kMemberNotEnoughStarted);
}

TEST(StrictReconfigTest, HealthyVoterIsNotRemovedFromABareMajority) {
  EXPECT_EQ((Case{.voters = 3, .down = {3}}.Remove(2)), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .down = {3}}.Remove(1)), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .down = {3}}.Remove(3)), Error::kOk);
  EXPECT_EQ((Case{.voters = 3, .too_young = {3}}.Remove(2)), Error::kUnhealthy);
  EXPECT_EQ((Case{.voters = 3, .too_young = {3}}.Remove(3)), Error::kUnhealthy)
      << "it is reachable, so perhaps part of the majority";
  EXPECT_EQ((Case{.voters = 5, .down = {5}}.Remove(2)), Error::kOk);
  EXPECT_EQ((Case{.voters = 5, .down = {4, 5}}.Remove(2)), Error::kUnhealthy);
}

TEST(StrictReconfigTest, LearnersDoNotCount) {
  EXPECT_EQ((Case{.voters = 3, .down = {3, 4}, .learners = 1}.Remove(4)), Error::kOk);
  EXPECT_EQ((Case{.voters = 2, .not_started = {3}, .down = {3}, .learners = 1}.Add()), Error::kOk);
  EXPECT_EQ((Case{.voters = 3, .down = {3}, .learners = 2}.Remove(2)), Error::kUnhealthy);
}

TEST(StrictReconfigTest, APromotedLearnerCountsAsStarted) {
  EXPECT_EQ((Case{.voters = 1, .learners = 1}.Promote()), Error::kOk);
  EXPECT_EQ((Case{.voters = 3, .not_started = {2, 3}, .learners = 1}.Promote()),
            Error::kMemberNotEnoughStarted);
  EXPECT_EQ((Case{.voters = 3, .not_started = {3}, .learners = 1}.Promote()), Error::kOk);
}

}  // namespace
}  // namespace kvorum::server
