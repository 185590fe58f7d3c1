#include "features/leadership/starvation_policy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace kvorum::leadership {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

// The members 1 to 3 exchange their reports once a second, and member 1 leads at first.
class StarvationPolicyTest : public testing::Test {
 protected:
  static constexpr Duration kNever = 3h;

  StarvationPolicy& PolicyOf(uint64_t n) {
    return policies_.try_emplace(n, MemberId(n), 1s).first->second;
  }
  server::peer::Report ReportOf(uint64_t n) {
    server::peer::Report report{.id = MemberId(n), .cpu_delay = starved_.contains(n) ? 500ms : 1ms};
    // Each report appears half a second younger, as after its transit.
    PolicyOf(n).AddToReport(now_, &report);
    report.yield_age -= 500ms;
    return report;
  }
  server::PeerMap VotersOf(uint64_t self) {
    server::PeerMap voters;
    for (uint64_t n = 1; n <= 3; ++n) {
      if (n == self) continue;
      alter_(voters[MemberId(n)] = {.link = {.active_since = TimePoint()},
                                    .report = ReportOf(n),
                                    .has_been_polled = true,
                                    .responded = true,
                                    .match = Index(1)});
    }
    return voters;
  }
  // Runs until a transfer begins or `limit` has passed, and returns that time.
  Duration Pass(Duration limit = kNever) {
    for (Duration time{0}; time < limit; time += 1s, now_ += 1s) {
      for (uint64_t n = 1; n <= 3; ++n) PolicyOf(n).Observe(now_, VotersOf(n));
      if (!starved_.contains(leader_)) continue;
      decision_ = PolicyOf(leader_).Decide(now_, term_, ReportOf(leader_), VotersOf(leader_));
      if (decision_.target == MemberId(0)) continue;
      if (transfers_succeed_) Elect(decision_.target.value());
      return time;
    }
    return limit;
  }
  void Elect(uint64_t leader) {
    leader_ = leader;
    term_ = term_ + 1;
  }

  TimePoint now_;
  Term term_{2};
  uint64_t leader_ = 1;
  std::set<uint64_t> starved_{1};
  bool transfers_succeed_ = true;
  std::function<void(server::PeerFacts&)> alter_ = [](server::PeerFacts&) {};
  std::map<uint64_t, StarvationPolicy> policies_;
  StarvationPolicy::Decision decision_;
};

TEST_F(StarvationPolicyTest, YieldsOnlyToAClearlyBetterVoterAndPrefersAHighPriority) {
  using Voter = server::PeerFacts;
  const decltype(alter_) flaws[] = {[](Voter& voter) { voter.report->cpu_delay = 101ms; },
                                    [](Voter& voter) { voter.report->cpu_delay.reset(); },
                                    [](Voter& voter) { voter.report->fault = "disk_full"; },
                                    [](Voter& voter) { voter.report_age = 1min; },
                                    [](Voter& voter) { voter.log_lag = 1s; },
                                    [](Voter& voter) { voter.priority = 0; },
                                    [](Voter& voter) { voter.link.best_round_trip = 500ms; }};
  for (const auto& flaw : flaws) {
    alter_ = flaw;
    ASSERT_EQ(Pass(1s), 1s) << &flaw - flaws;
  }
  alter_ = [](Voter& voter) { voter.priority = voter.report->id == MemberId(3) ? 2 : 1; };
  EXPECT_EQ(Pass(), 0s);
  EXPECT_EQ(leader_, 3u);
}

TEST_F(StarvationPolicyTest, ThePauseBindsEveryLeaderAndGrowsUntilTheClusterIsCalm) {
  ASSERT_EQ(Pass(), 0s);
  const auto minutes_to_next_transfer = [this] {
    Pass(3min);
    policies_.erase(leader_);  // It restarts, and wins the election.
    Elect(leader_);
    starved_ = {leader_};
    return 3 + Pass() / 1min;
  };
  for (const int pause : {10, 20, 40, 80, 160, 160}) EXPECT_EQ(minutes_to_next_transfer(), pause);
  now_ += 11h;
  starved_ = {leader_};
  ASSERT_EQ(Pass(), 0s);
  EXPECT_EQ(minutes_to_next_transfer(), 10);
}

TEST_F(StarvationPolicyTest, StopsWhileTheStarvationFollowsTheLeadership) {
  ASSERT_EQ(Pass(), 0s);
  for (const uint64_t leader : {2, 3}) {
    Elect(leader);
    starved_ = {leader};
    EXPECT_EQ(Pass(30min), 30min) << leader;
    EXPECT_THAT(decision_.obstacle, testing::HasSubstr("follows the leadership"));
  }
  starved_ = {};
  Pass(11min);
  starved_ = {leader_};
  EXPECT_EQ(Pass(), 0s);
}

TEST_F(StarvationPolicyTest, ASecondStarvedHostOnlyWaitsForThePause) {
  ASSERT_EQ(Pass(), 0s);
  starved_ = {1, 2};
  EXPECT_EQ(Pass() / 1min, 10);
  EXPECT_EQ(leader_, 3u);
}

TEST_F(StarvationPolicyTest, TheFormerLeaderDeclinesDuringThePauseEvenAfterARestart) {
  ASSERT_EQ(Pass(), 0s);
  starved_ = {};
  Pass(1min);
  policies_.erase(1);
  Pass(8min);
  EXPECT_EQ(ReportOf(1).fault, "recently_starved");
  EXPECT_EQ(ReportOf(3).fault, "");
  Pass(2min);
  EXPECT_EQ(ReportOf(1).fault, "");
}

TEST_F(StarvationPolicyTest, RepeatsAFailedTransferEverMoreRarely) {
  transfers_succeed_ = false;
  for (const Duration wait : {0s, 10s, 20s, 40s}) EXPECT_EQ(Pass(), wait);
  EXPECT_EQ(ReportOf(1).yields, 1u);
}

}  // namespace
}  // namespace kvorum::leadership
