#include "features/leadership/transfer_policy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::leadership {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using server::peer::Report;
using testing::HasSubstr;

// This member has the ID 1. The election timeout is one second, and clients write all the time.
class TransferPolicyTest : public testing::Test {
 protected:
  static constexpr MemberId kSelf{1};
  static constexpr MemberId kSecond{2};
  static constexpr MemberId kThird{3};
  static constexpr Duration kStep = 200ms;
  static constexpr Duration kNever = 1000s;

  void SetPriorities(uint32_t own, uint32_t second, uint32_t third) {
    policy_.emplace(kSelf, own, 1s);
    for (const auto& [id, priority] : {std::pair(kSecond, second), std::pair(kThird, third)}) {
      voters_[id] = {.link = {.active_since = TimePoint()},
                     .report = Report{.id = id, .priority = priority},
                     .has_been_polled = true,
                     .priority = priority,
                     .responded = true};
    }
  }
  // Leads until a transfer begins or `limit` has passed, and returns that time.
  Duration Lead(Duration limit = kNever) {
    Duration time{0};
    for (; time < limit; time += kStep) {
      now_ += kStep;
      commit_ = commit_ + 10;
      voters_[kThird].match = third_acknowledges_ ? commit_ : Index(0);
      voters_[kSecond].match = Index(commit_.value() - lag_of_second_);
      voters_[kSecond].log_lag = (static_cast<int>(lag_of_second_) / 10 - 1) * kStep;
      decision_ = policy_->Decide(now_, term_, voters_);
      if (decision_.target != MemberId(0)) break;
    }
    return time;
  }
  void Elect(MemberId leader) {
    term_ = term_ + 1;
    policy_->Observe(now_, leader, voters_);
  }
  Duration Follow(bool is_healthy) {
    Duration time{0};
    for (; time < kNever && !policy_->Claims(now_, is_healthy, voters_); time += kStep)
      now_ += kStep;
    return time;
  }

  TimePoint now_;
  Term term_{2};
  Index commit_{1000};
  uint64_t lag_of_second_ = 0;
  bool third_acknowledges_ = true;
  TransferPolicy::Voters voters_;
  std::optional<TransferPolicy> policy_;
  TransferPolicy::Decision decision_;
};

TEST_F(TransferPolicyTest, TransfersOnlyUpwardsAndToTheHighestPriority) {
  for (const uint32_t priority : {0, 1, 7}) {
    SetPriorities(priority, priority, 0);
    EXPECT_EQ(Lead(), kNever);
  }
  SetPriorities(1, 2, 3);
  EXPECT_EQ(Lead(), 2s);
  EXPECT_EQ(decision_.target, kThird);
}

TEST_F(TransferPolicyTest, PriorityZeroYieldsAtOnceToAnyMemberThatHasCaughtUp) {
  SetPriorities(0, 2, 1);
  lag_of_second_ = 500;
  EXPECT_EQ(Lead(), 0s);
  EXPECT_EQ(decision_.target, kThird);
}

TEST_F(TransferPolicyTest, AnUnhealthyMemberGetsNoLeadershipUntilItHasRecovered) {
  using Voter = TransferPolicy::Voter;
  const std::pair<const char*, std::function<void(Voter&)>> illnesses[] = {
      {"does not respond", [](Voter& voter) { voter.link = {}; }},
      {"does not respond", [](Voter& voter) { voter.responded = false; }},
      {"/kvorum/priority", [](Voter& voter) { voter.report.reset(); }},
      {"disk_stalled", [](Voter& voter) { voter.report->fault = "disk_stalled"; }},
      {"caught up", [](Voter& voter) { voter.apply_lag = 2s; }},
      {"/kvorum/priority", [](Voter& voter) { voter.report_age = 1min; }},
      {"recently_starved", [](Voter& voter) { voter.report->fault = "recently_starved"; }},
      {"fewer voters", [](Voter& voter) { voter.report->connected_voters = 2; }}};
  for (const auto& [obstacle, sicken] : illnesses) {
    SetPriorities(1, 2, 1);
    const Voter healthy = voters_[kSecond];
    EXPECT_EQ(Lead(1s), 1s);
    sicken(voters_[kSecond]);
    EXPECT_EQ(Lead(), kNever);
    EXPECT_THAT(decision_.obstacle, HasSubstr(obstacle));
    voters_[kSecond] = healthy;
    EXPECT_EQ(Lead(), 2s) << obstacle;
  }
}

TEST_F(TransferPolicyTest, ATransferThatWouldBlockWritesWaits) {
  SetPriorities(1, 2, 1);
  lag_of_second_ = 30;
  EXPECT_EQ(Lead(), kNever);
  lag_of_second_ = 10;
  EXPECT_EQ(Lead(), 0s);
}

TEST_F(TransferPolicyTest, EachSetbackLengthensTheWaitUntilTheMemberHasBeenCalm) {
  SetPriorities(1, 2, 1);
  for (const Duration wait : {2s, 2s, 30s, 120s, 480s, 480s}) {
    EXPECT_EQ(Lead(), wait);
    Elect(kSecond);
    Elect(kThird);
    Elect(kSelf);
  }
  voters_[kSecond].link = {};
  EXPECT_EQ(Lead(), kNever);
  voters_[kSecond].link.active_since = now_;
  EXPECT_EQ(Lead(), 480s);
  Elect(kSecond);
  now_ += 601s;
  Elect(kSecond);
  Elect(kSelf);
  EXPECT_EQ(Lead(), 2s);
}

TEST_F(TransferPolicyTest, YieldingToAHigherPriorityIsNoSetback) {
  SetPriorities(0, 1, 2);
  for (int i = 0; i < 3; ++i) {
    Elect(kSecond);
    Elect(kThird);
  }
  Elect(kSelf);
  EXPECT_EQ(Lead(), 0s);
  EXPECT_EQ(decision_.target, kSecond);
}

TEST_F(TransferPolicyTest, PriorityZeroYieldsToAVoterThatIsNoLongerStarved) {
  SetPriorities(0, 1, 0);
  voters_[kSecond].report->fault = server::peer::kStarvedFault;
  EXPECT_EQ(Lead(), kNever);
  voters_[kSecond].report->fault = server::peer::kRecentlyStarvedFault;
  EXPECT_EQ(Lead(), 0s);
}

TEST_F(TransferPolicyTest, FailedTransfersBecomeRare) {
  SetPriorities(0, 1, 0);
  for (const Duration wait : {0s, 2s, 30s, 120s}) EXPECT_EQ(Lead(), wait);
}

TEST_F(TransferPolicyTest, PriorityZeroIgnoresTheSetbacksOfAMemberThatTheQuorumNeeds) {
  SetPriorities(0, 2, 0);
  for (int i = 0; i < 4; ++i) {
    Elect(kSecond);
    Elect(kSelf);
  }
  EXPECT_EQ(Lead(10s), 10s);
  voters_[kThird].link = {};
  EXPECT_EQ(Lead(), 0s);
  EXPECT_EQ(Lead(), 480s);  // That transfer has failed.
}

TEST_F(TransferPolicyTest, PriorityZeroLetsEtcdSeeThatItsTransferHasSucceeded) {
  SetPriorities(0, 1, 1);
  voters_[kThird].lacks_reports = true;
  EXPECT_EQ(Lead(), 600ms);
}

TEST_F(TransferPolicyTest, AStoppingLeaderPrefersAHighPriorityUnlessItIsIll) {
  const auto prefers_second = [this] {
    Lead(1s);
    return server::BestSuccessors(voters_, 1s, TransferPolicy::RankSuccessor) ==
           std::vector{kSecond};
  };
  SetPriorities(2, 1, 0);
  EXPECT_TRUE(prefers_second());
  SetPriorities(1, 2, 1);
  EXPECT_TRUE(prefers_second());
  SetPriorities(1, 2, 0);
  voters_[kSecond].report->fault = "disk_full";
  EXPECT_FALSE(prefers_second());
  voters_[kThird].timed_out = true;  // It has just frozen.
  EXPECT_TRUE(prefers_second());
  SetPriorities(1, 1, 1);
  EXPECT_FALSE(prefers_second());
  voters_[kThird].report->fault = server::peer::kStarvedFault;
  EXPECT_TRUE(prefers_second());
  voters_[kThird].report = Report{.disk_delay = 400ms};
  EXPECT_TRUE(prefers_second());
  for (const uint32_t third : {0, 1}) {
    SetPriorities(1, 2, third);
    voters_[kSecond].report->fault = server::peer::kRecentlyStarvedFault;
    EXPECT_EQ(prefers_second(), third == 0);
  }
  SetPriorities(2, 1, 1);
  voters_[kThird].report.reset();
  EXPECT_TRUE(prefers_second());
  SetPriorities(1, 1, 0);
  voters_[kSecond].report.reset();
  EXPECT_TRUE(prefers_second());
}

TEST_F(TransferPolicyTest, ACorruptAlarmCountsAgainstAVoterThatCannotReportIt) {
  SetPriorities(0, 1, 0);
  voters_[kSecond].lacks_reports = true;
  voters_[kSecond].corrupt = true;
  EXPECT_EQ(Lead(), kNever);
  EXPECT_EQ(decision_.obstacle, "has a CORRUPT alarm");
  voters_[kThird].report->fault = "disk_failing";
  EXPECT_THAT(server::BestSuccessors(voters_, 1s, TransferPolicy::RankSuccessor),
              testing::ElementsAre(kThird));
}

TEST_F(TransferPolicyTest, PriorityZeroWaitsForOneRepetitionOfAFailedRequest) {
  SetPriorities(0, 1, 1);
  voters_[kThird].report.reset();
  EXPECT_EQ(Lead(), 2s);
  EXPECT_EQ(decision_.target, kSecond);
}

TEST_F(TransferPolicyTest, PriorityZeroWaitsOnlyBrieflyForADeadVoterWhoseRequestHasFailed) {
  SetPriorities(0, 1, 1);
  voters_[kThird].report.reset();
  third_acknowledges_ = false;
  EXPECT_EQ(Lead(), 600ms);
}

TEST_F(TransferPolicyTest, AnOperatorsChoiceSurvivesAFailedRequestToADistantFormerLeader) {
  SetPriorities(0, 1, 1);
  voters_[kThird].report.reset();
  third_acknowledges_ = false;
  ASSERT_EQ(Lead(400ms), 400ms);
  third_acknowledges_ = true;
  ASSERT_EQ(Lead(1s), 1s);
  voters_[kThird].report = Report{.id = kThird, .chosen_leader = kSelf, .chosen_term = term_};
  EXPECT_EQ(Lead(), kNever);
}

TEST_F(TransferPolicyTest, PriorityZeroWaitsBrieflyForTheReportOfADistantFormerLeader) {
  SetPriorities(0, 1, 1);
  voters_[kThird] = {.link = {.active_since = TimePoint()}};
  third_acknowledges_ = false;
  EXPECT_EQ(Lead(), 600ms);
  EXPECT_EQ(decision_.target, kSecond);
}

TEST_F(TransferPolicyTest, AnOperatorsChoiceHoldsForItsTerm) {
  SetPriorities(0, 2, 1);
  voters_[kThird].has_been_polled = false;
  EXPECT_EQ(Lead(), kNever);
  voters_[kThird].has_been_polled = true;
  voters_[kThird].report->chosen_leader = kSelf;
  voters_[kThird].report->chosen_term = term_;
  EXPECT_EQ(Lead(), kNever);
  EXPECT_THAT(decision_.obstacle, HasSubstr("move-leader"));
  Elect(kSelf);
  EXPECT_EQ(Lead(), 0s);
}

TEST_F(TransferPolicyTest, ClaimsTheLeadershipOnlyWhileHealthyAndEverMoreRarely) {
  SetPriorities(2, 1, 1);
  Elect(kSecond);
  EXPECT_EQ(Follow(/*is_healthy=*/false), kNever);
  // Each refused claim is followed by a pause of 2 s.
  for (const Duration wait : {10s, 12s, 32s, 122s}) EXPECT_EQ(Follow(/*is_healthy=*/true), wait);
  voters_[kSecond].link = voters_[kThird].link = {};
  EXPECT_EQ(Follow(/*is_healthy=*/true), kNever);
}

TEST_F(TransferPolicyTest, DoesNotClaimTheLeadershipIfThatCouldCutOffAVoter) {
  SetPriorities(2, 1, 1);
  Elect(kSecond);
  voters_[kThird].link = {};
  EXPECT_EQ(Follow(/*is_healthy=*/true), kNever);
  voters_[kThird].link.active_since = now_;
  EXPECT_EQ(Follow(/*is_healthy=*/true), 10s);
}

}  // namespace
}  // namespace kvorum::leadership
