#include "features/join/service/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/sha256.h"
#include "features/join/protocol/members.h"
#include "tests/features/join/fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::join {
namespace {

using Action = Admission::Action;

class AdmissionTest : public testing::Test {
 protected:
  MemberId NewId(bool promotable = true) { return NewMemberId(*random_, promotable); }
  // Returns the request of member `n` after it has lost its data and recorded its former ID.
  Request Wiped(uint64_t n) {
    Request request = JoinRequestOf(n, NewId());
    request.former = MemberId(n);
    return request;
  }
  server::MemberInfo& AddLearner(uint64_t n, MemberId id) {
    server::MemberInfo& learner = view_.table.members[id] = StartedMember(n);
    learner.id = id;
    learner.is_learner = true;
    return learner;
  }
  void ExpectWait(const Request& request, Reason reason) const {
    const Admission admission = Admit(request, view_);
    EXPECT_EQ(admission.action, Action::kNone);
    EXPECT_EQ(admission.verdict.kind, Verdict::Kind::kWait);
    EXPECT_EQ(NameOf(admission.verdict.reason), NameOf(reason));
  }

  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  LeaderView view_ = HealthyCluster(3);
};

TEST_F(AdmissionTest, AddsANewMemberOnceAndNeverUnderARemovedId) {
  const Request request = JoinRequestOf(4, NewId());
  const Admission admission = Admit(request, view_);
  EXPECT_EQ(admission.action, Action::kAdd);
  EXPECT_EQ(admission.member.id, request.sender.id);
  AddLearner(4, request.sender.id);
  ExpectWait(request, Reason::kStarting);
  view_.table.members.erase(request.sender.id);
  view_.table.removed.insert(request.sender.id);
  EXPECT_EQ(Admit(request, view_).verdict.kind, Verdict::Kind::kNotAMember);
}

TEST_F(AdmissionTest, RefusesOtherSettingsClustersAndVersions) {
  const auto expect = [this](Reason reason, const auto& change) {
    Request request = JoinRequestOf(4, NewId());
    change(request);
    ExpectWait(request, reason);
  };
  expect(Reason::kSettingsDiffer, [](Request& r) { r.token_digest = HexSha256("other"); });
  expect(Reason::kSettingsDiffer, [](Request& r) { r.max_learners = 2; });
  expect(Reason::kDifferentClusters, [](Request& r) { r.cluster = ClusterId(2); });
  expect(Reason::kRefused, [](Request& r) { r.server_version = "3.6.5"; });
  expect(Reason::kRefused, [](Request& r) { r.sender.phase = Phase::kRunning; });
}

TEST_F(AdmissionTest, RemovesAFormerMemberOnlyAfterTenTimeoutsOfUnbrokenSilence) {
  const Request request = Wiped(3);
  Observe(&view_, 10, {3});
  ExpectWait(request, Reason::kFormerMemberActive);
  Observe(&view_, 1);
  Observe(&view_, 10, {3});
  ExpectWait(request, Reason::kFormerMemberActive);
  Observe(&view_, 1, {3});
  const Admission admission = Admit(request, view_);
  EXPECT_EQ(admission.action, Action::kRemove);
  EXPECT_EQ(admission.member.id, MemberId(3));
}

TEST_F(AdmissionTest, ANewLeaderCountsTheSilenceAgain) {
  Observe(&view_, 11, {3});
  view_.health.Add({.term = Term(3), .followers = {{MemberId(3), {}}}});
  EXPECT_FALSE(view_.health.IsSilent(MemberId(3)));
}

TEST_F(AdmissionTest, RemovesOnlyTheMemberThatTheRequestNames) {
  Observe(&view_, 11, {3});
  Request request = Wiped(3);
  for (const uint64_t former : {0, 2, 33}) {
    request.former = MemberId(former);
    const Admission admission = Admit(request, view_);
    EXPECT_EQ(admission.action, Action::kNone);
    EXPECT_EQ(admission.verdict.kind, Verdict::Kind::kConfirmFormer);
    EXPECT_EQ(admission.verdict.member.id, MemberId(3));
  }
}

TEST_F(AdmissionTest, NeverRemovesAMemberWithAnotherName) {
  Observe(&view_, 11, {3});
  Request request = Wiped(3);
  request.sender.name = "other";
  ExpectWait(request, Reason::kRefused);
}

TEST_F(AdmissionTest, NeverRemovesAVoterWithoutAHealthyQuorum) {
  Observe(&view_, 11, {2, 3});
  ExpectWait(Wiped(3), Reason::kRefused);
  view_ = HealthyCluster(5);
  Observe(&view_, 11, {4, 5});
  EXPECT_EQ(Admit(Wiped(5), view_).action, Action::kRemove);
}

TEST_F(AdmissionTest, JoinersQueueWithinMaxLearners) {
  AddLearner(4, NewId());
  Observe(&view_, 11, {3});
  ExpectWait(JoinRequestOf(5, NewId()), Reason::kLearnerLimit);
  ExpectWait(Wiped(3), Reason::kLearnerLimit);
  Request request = JoinRequestOf(5, NewId());
  request.max_learners = view_.table.max_learners = 2;
  EXPECT_EQ(Admit(request, view_).action, Action::kAdd);
}

TEST_F(AdmissionTest, ADamagedVoterIsNotRemovedWhileAJoinerHasTheSlot) {
  AddLearner(4, NewId());
  Observe(&view_, 11, {3});
  Request request = Wiped(3);
  request.sender.phase = Phase::kDamaged;
  ExpectWait(request, Reason::kLearnerLimit);
}

TEST_F(AdmissionTest, OnlyASuccessorBypassesPermanentLearners) {
  AddLearner(4, NewId(/*promotable=*/false));
  Observe(&view_, 11, {3});
  const Request request = Wiped(3);
  EXPECT_EQ(Admit(request, view_).action, Action::kRemove);
  view_.table.members.erase(MemberId(3));
  view_.table.removed.insert(MemberId(3));
  EXPECT_EQ(Admit(request, view_).action, Action::kAddVoter);
  ExpectWait(JoinRequestOf(5, NewId()), Reason::kLearnerLimit);
  Observe(&view_, 1, {2});
  ExpectWait(request, Reason::kRefused);
}

TEST_F(AdmissionTest, NeverAssignsTheIdOfAVoterOrOfALearnerThatHasRun) {
  server::MemberInfo& added = AddLearner(4, MemberId(4));
  const Request request = JoinRequestOf(4, NewId());
  Observe(&view_, 1, {4});
  EXPECT_EQ(Admit(request, view_).action, Action::kNone) << "it has published its name";
  added.name.clear();
  added.client_urls.clear();
  EXPECT_EQ(Admit(request, view_).action, Action::kAssign);
  added.is_learner = false;
  EXPECT_EQ(Admit(request, view_).action, Action::kNone);
  added.is_learner = true;
  Observe(&view_, 1);
  EXPECT_EQ(Admit(request, view_).action, Action::kNone) << "it has acknowledged entries";
}

TEST_F(AdmissionTest, AUrlMustLeadToTheSenderAndToNobodyElse) {
  const Request request = Wiped(3);
  const Response sender{.sender = request.sender};
  const Response successor{.sender = Wiped(3).sender};
  const Status down = absl::UnavailableError("connection refused");
  EXPECT_OK(ReachesSender(request, {{"a", sender}, {"b", down}}));
  EXPECT_OK(ReachesSender(request, {{"a", down}, {"b", sender}}));
  EXPECT_CODE(kUnavailable, ReachesSender(request, {{"a", down}}));
  EXPECT_CODE(kUnavailable, ReachesSender(request, {}));
  EXPECT_CODE(kFailedPrecondition, ReachesSender(request, {{"a", sender}, {"b", successor}}));
  EXPECT_CODE(kFailedPrecondition,
              ReachesSender(request, {{"a", sender}, {"b", absl::UnimplementedError("")}}));
  Response started = sender;
  started.sender.phase = Phase::kRunning;
  EXPECT_CODE(kFailedPrecondition, ReachesSender(request, {{"a", started}}));
}

TEST_F(AdmissionTest, PromotesALearnerThatHasKeptUpForFiveTimeouts) {
  const MemberId id = AddLearner(4, NewId()).id;
  Observe(&view_, 5);
  EXPECT_FALSE(NextPromotion(view_));
  Observe(&view_, 1);
  ASSERT_TRUE(NextPromotion(view_));
  EXPECT_EQ(NextPromotion(view_)->id, id);
  Observe(&view_, 1, {2, 3});
  EXPECT_FALSE(NextPromotion(view_)) << "two of four voters are no quorum";
}

TEST_F(AdmissionTest, DoesNotPromoteALearnerThatLagsOrIsNearlyFull) {
  const MemberId id = AddLearner(4, NewId()).id;
  const auto is_promoted = [&](int lag_ms, bool nearly_full) {
    Observe(&view_, 6);
    server::PeerFacts learner = HealthyFollower();
    learner.log_lag = std::chrono::milliseconds(lag_ms);
    learner.report->nearly_full = nearly_full;
    view_.health.Add({.term = Term(2),
                      .election_timeout = std::chrono::seconds(1),
                      .followers = {{MemberId(2), HealthyFollower()}, {id, learner}}});
    return NextPromotion(view_).has_value();
  };
  EXPECT_TRUE(is_promoted(999, /*nearly_full=*/false));
  EXPECT_FALSE(is_promoted(0, /*nearly_full=*/true));
  EXPECT_FALSE(is_promoted(1000, /*nearly_full=*/false));
  EXPECT_FALSE(view_.health.IsStable(id));
}

TEST_F(AdmissionTest, NeverPromotesALearnerThatAnOperatorAdded) {
  for (int i = 0; i < 100; ++i) {
    view_ = HealthyCluster(3);
    AddLearner(4, server::ComputeMemberId({UrlOf(4)}, kToken, WallTime(std::chrono::seconds(i))));
    Observe(&view_, 20);
    EXPECT_FALSE(NextPromotion(view_));
  }
}

// Members of different releases must agree on which learners are promotable.
TEST(JoinMemberIdTest, TheChecksumNeverChanges) {
  EXPECT_TRUE(IsPromotable(MemberId(0x47d060123456789a)));
  EXPECT_FALSE(IsPromotable(MemberId(0x47d060123456789a + 1)));
}

}  // namespace
}  // namespace kvorum::join
