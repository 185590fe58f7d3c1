#include "features/leadership/voter_reports.h"

#include <gtest/gtest.h>

#include "tests/testing/manual_clock.h"

namespace kvorum::leadership {
namespace {

// This member polls one voter, whose URL responds with 404 at first.
class VoterReportsTest : public testing::Test, public PriorityPort {
 public:
  void ServeReports(std::function<Report()>) override {}
  void RequestReport(const std::string&, Duration, ReportDone done) override { done(response_); }
  bool SupportsReports(MemberId) const override { return supports_reports_; }

 protected:
  static constexpr MemberId kSelf{1};
  static constexpr MemberId kVoter{2};
  static constexpr Duration kTimeout = std::chrono::seconds(1);

  // Returns the voter's state after the given number of election timeouts.
  TransferPolicy::Voter PollFor(int timeouts) {
    server::MemberInfo member;
    member.id = kVoter;
    member.peer_urls = {"http://voter"};
    for (int i = 0; i < timeouts; ++i) {
      const TransferPolicy::Voters voters = reports_.Update({member}, term_);
      if (leader_ == kSelf) {
        reports_.Poll(kVoter);
      } else {
        reports_.PollAsFollower(leader_, voters);
      }
      clock_.Advance(kTimeout);
    }
    return reports_.Update({member}, term_).at(kVoter);
  }
  bool IsRaised() const {
    return conditions_.Has(server::ConditionType::kPeerRequestsFailing, "2");
  }

  StatusOr<Report> response_ = absl::UnimplementedError("404");
  bool supports_reports_ = true;
  std::optional<TimePoint> active_since_ = TimePoint();
  Term term_{1};
  MemberId leader_ = kSelf;
  ManualClock clock_;
  server::Conditions conditions_;
  VoterReports reports_{{.self = kSelf,
                         .election_timeout = kTimeout,
                         .clock = &clock_,
                         .active_since = [this](MemberId) { return active_since_; },
                         .conditions = &conditions_,
                         .port = this,
                         .on_first_report = [] {}}};
};

TEST_F(VoterReportsTest, NotFoundMeansEtcdUntilTheStreamShowsOtherwise) {
  supports_reports_ = false;
  EXPECT_TRUE(PollFor(VoterReports::kFailuresToReport).lacks_reports);
  EXPECT_FALSE(IsRaised());
  supports_reports_ = true;
  EXPECT_FALSE(PollFor(VoterReports::kFailuresToReport).lacks_reports);
  EXPECT_TRUE(IsRaised());
}

TEST_F(VoterReportsTest, RepeatedFailuresAreReportedUntilARequestSucceeds) {
  for (const StatusOr<Report>& failure :
       {response_, StatusOr<Report>(absl::UnavailableError("403")),
        StatusOr<Report>(Report{.id = MemberId(3)})}) {
    term_ = term_ + 1;
    response_ = failure;
    EXPECT_FALSE(PollFor(VoterReports::kFailuresToReport - 1).report.has_value());
    EXPECT_FALSE(IsRaised());
    PollFor(1);
    EXPECT_TRUE(IsRaised());
    response_ = Report{.id = kVoter};
    EXPECT_TRUE(PollFor(1).report.has_value());
    EXPECT_FALSE(IsRaised());
  }
}

TEST_F(VoterReportsTest, TheConditionEndsWithTheTermTheConnectionOrTheMembership) {
  PollFor(VoterReports::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  term_ = term_ + 1;
  PollFor(0);
  EXPECT_FALSE(IsRaised());

  PollFor(VoterReports::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  reports_.Update({}, term_);
  EXPECT_FALSE(IsRaised());

  PollFor(VoterReports::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  active_since_.reset();
  PollFor(VoterReports::kFailuresToReport);
  EXPECT_FALSE(IsRaised());
}

TEST_F(VoterReportsTest, AFollowerPollsOnlyTheLeaderAndOnlyUntilItReports) {
  leader_ = MemberId(0);
  EXPECT_FALSE(PollFor(1).has_been_polled);
  leader_ = kVoter;
  PollFor(VoterReports::kFailuresToReport);
  EXPECT_TRUE(IsRaised());
  response_ = Report{.id = kVoter, .priority = 2};
  PollFor(1);
  response_ = Report{.id = kVoter, .priority = 3};
  EXPECT_EQ(PollFor(1).priority, 2u);
}

TEST_F(VoterReportsTest, ABlockedEtcdIsReportedUntilItsRepairEvenWithoutALeader) {
  supports_reports_ = false;
  response_ = absl::UnavailableError("403");
  PollFor(VoterReports::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  leader_ = MemberId(0);
  response_ = absl::UnimplementedError("404");
  PollFor(1);
  EXPECT_FALSE(IsRaised());
}

TEST_F(VoterReportsTest, AnOperatorsChoiceOutlastsABriefFailure) {
  const Report choice{.id = kVoter, .chosen_leader = kSelf, .chosen_term = term_};
  response_ = choice;
  PollFor(1);
  response_ = absl::UnavailableError("403");
  EXPECT_EQ(PollFor(VoterReports::kFailuresToReport - 1).report, choice);
  EXPECT_FALSE(PollFor(1).report.has_value());
}

}  // namespace
}  // namespace kvorum::leadership
