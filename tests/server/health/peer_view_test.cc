#include "server/health/peer_view.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using peer::Report;

// This member polls one voter, whose URL responds with 404 at first.
class PeerViewTest : public ::testing::Test, public PeerSource {
 public:
  peer::LinkState LinkTo(MemberId) const override { return {active_since_, supports_reports_}; }
  void Fetch(const Urls&, peer::Topic, Duration, Fetched done) override {
    ++requests_;
    response_.ok() ? done(EncodeReport(*response_)) : done(response_.status());
  }

 protected:
  static constexpr MemberId kSelf{1};
  static constexpr MemberId kVoter{2};
  static constexpr Duration kTimeout = std::chrono::seconds(1);

  // Returns the voter's state after the given number of election timeouts.
  PeerFacts PollFor(int timeouts) {
    for (int i = 0; i < timeouts; ++i) {
      commit_ = commit_ + 1;
      view_.Step(clock_.Now());
      clock_.Advance(kTimeout);
    }
    return view_.Current()[kVoter];
  }
  bool IsRaised() const { return conditions_.Has(ConditionType::kPeerRequestsFailing, "2"); }

  StatusOr<Report> response_ = absl::UnimplementedError("404");
  bool supports_reports_ = true;
  std::optional<TimePoint> active_since_ = TimePoint();
  Term term_{1};
  MemberId leader_ = kSelf;
  ManualClock clock_;
  Conditions conditions_;
  Index commit_;
  int requests_ = 0;
  std::vector<MemberInfo> members_{{.id = kVoter, .peer_urls = {"http://voter"}}};
  PeerView view_{{.self = kSelf,
                  .election_timeout = kTimeout,
                  .clock = &clock_,
                  .conditions = &conditions_,
                  .source = this,
                  .members = [this] { return members_; },
                  .raft = [this] { return PeerView::RaftState{term_, leader_, commit_}; },
                  .on_step = [] {}}};
};

TEST_F(PeerViewTest, NotFoundMeansEtcdUntilTheStreamShowsOtherwise) {
  supports_reports_ = false;
  EXPECT_TRUE(PollFor(PeerView::kFailuresToReport).lacks_reports);
  EXPECT_FALSE(IsRaised());
  supports_reports_ = true;
  EXPECT_FALSE(PollFor(PeerView::kFailuresToReport).lacks_reports);
  EXPECT_TRUE(IsRaised());
}

TEST_F(PeerViewTest, RepeatedFailuresAreReportedUntilARequestSucceeds) {
  for (const StatusOr<Report>& failure :
       {response_, StatusOr<Report>(absl::UnavailableError("403")),
        StatusOr<Report>(Report{.id = MemberId(3)})}) {
    term_ = term_ + 1;
    response_ = failure;
    EXPECT_FALSE(PollFor(PeerView::kFailuresToReport - 1).report.has_value());
    EXPECT_FALSE(IsRaised());
    PollFor(1);
    EXPECT_TRUE(IsRaised());
    response_ = Report{.id = kVoter};
    EXPECT_TRUE(PollFor(1).report.has_value());
    EXPECT_FALSE(IsRaised());
  }
}

TEST_F(PeerViewTest, TheConditionEndsWithTheTermTheConnectionOrTheMembership) {
  PollFor(PeerView::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  term_ = term_ + 1;
  PollFor(0);
  EXPECT_FALSE(IsRaised());

  PollFor(PeerView::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  const std::vector<MemberInfo> members = std::exchange(members_, {});
  PollFor(0);
  members_ = members;
  EXPECT_FALSE(IsRaised());

  PollFor(PeerView::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  active_since_.reset();
  PollFor(PeerView::kFailuresToReport);
  EXPECT_FALSE(IsRaised());
}

TEST_F(PeerViewTest, ALeaderPollsAVoterUntilItsFaultHasEnded) {
  response_ = Report{.id = kVoter, .fault = "not_ready"};
  EXPECT_EQ(PollFor(1).report.value().fault, "not_ready");
  response_ = Report{.id = kVoter};
  EXPECT_EQ(PollFor(1).report.value().fault, "");
  PollFor(5);
  EXPECT_EQ(requests_, 2);
}

TEST_F(PeerViewTest, AFollowerPollsOnlyTheLeaderAndOnlyUntilItReports) {
  leader_ = MemberId(0);
  EXPECT_FALSE(PollFor(1).has_been_polled);
  leader_ = kVoter;
  PollFor(PeerView::kFailuresToReport);
  EXPECT_TRUE(IsRaised());
  response_ = Report{.id = kVoter, .priority = 2};
  PollFor(1);
  response_ = Report{.id = kVoter, .priority = 3};
  EXPECT_EQ(PollFor(1).priority, 2u);
}

TEST_F(PeerViewTest, ABlockedEtcdIsReportedUntilItsRepairEvenWithoutALeader) {
  supports_reports_ = false;
  response_ = absl::UnavailableError("403");
  PollFor(PeerView::kFailuresToReport);
  ASSERT_TRUE(IsRaised());
  leader_ = MemberId(0);
  response_ = absl::UnimplementedError("404");
  PollFor(1);
  EXPECT_FALSE(IsRaised());
}

TEST_F(PeerViewTest, AnOperatorsChoiceOutlastsABriefFailure) {
  const Report choice{.id = kVoter, .chosen_leader = kSelf, .chosen_term = term_};
  response_ = choice;
  PollFor(1);
  response_ = absl::UnavailableError("403");
  view_.Poll(kVoter, kTimeout);
  EXPECT_EQ(PollFor(PeerView::kFailuresToReport - 1).report, choice);
  EXPECT_FALSE(PollFor(1).report.has_value());
}

TEST_F(PeerViewTest, RepeatsARequestOnlyOnDemand) {
  response_ = Report{.id = kVoter, .applied = Index(97)};
  EXPECT_EQ(PollFor(100).report_age, 100s);
  view_.Poll(kVoter, 101s);
  EXPECT_EQ(requests_, 1);
  view_.Poll(kVoter, 100s);
  EXPECT_EQ(PollFor(0).report_age, 0s);
  EXPECT_EQ(PollFor(0).apply_lag, 3s);
}

TEST_F(PeerViewTest, ARefreshRevealsAFrozenEtcd) {
  supports_reports_ = false;
  ASSERT_TRUE(PollFor(1).lacks_reports);
  response_ = absl::DeadlineExceededError("");
  EXPECT_TRUE(PeerQuery().Poll(view_, peer::Topic::kReport, kTimeout).value().at(kVoter).timed_out);
}

TEST(PeerReportTest, KeepsEveryFieldAndRejectsInvalidInput) {
  const Report report{MemberId(~uint64_t{0}),
                      7,
                      "disk_full",
                      Index(3),
                      4,
                      MemberId(5),
                      Term(6),
                      true,
                      1ms,
                      2ms,
                      std::nullopt,
                      MemberId(8),
                      2,
                      3s};
  const std::string json = EncodeReport(report);
  EXPECT_EQ(peer::ParseReport(json).value_or(Report()), report);
  const auto with = [&json](const std::string& priority) {
    return std::string(json).replace(json.find("\"priority\":7") + 11, 1, priority);
  };
  EXPECT_OK(peer::ParseReport(with("7,\"new\":[]")));
  for (const std::string& bad :
       {std::string(), std::string("[]"), std::string("{}"), json.substr(1), with("-1"),
        with("4294967296"), with("\"7\""), with("1.5")}) {
    EXPECT_CODE(kInvalidArgument, peer::ParseReport(bad)) << bad;
  }
}

TEST(PeerReportTest, KeepsOnlyTheNotesThatAreTexts) {
  const Report report{.notes = {{"name", "text"}}};
  std::string json = EncodeReport(report);
  json.insert(json.find("\"name\""), R"("number":1,)");
  EXPECT_EQ(peer::ParseReport(json).value(), report);
}

TEST(PeerReportTest, AcceptsTheReportOfRelease03AndBoundsDurations) {
  const std::string fields = R"({"id":1,"priority":1,"fault":"","applied":2,"connected_voters":3,)"
                             R"("chosen_leader":0,"chosen_term":0)";
  EXPECT_EQ(peer::ParseReport(fields + "}").value(),
            (Report{.id = MemberId(1), .applied = Index(2), .connected_voters = 3}));
  EXPECT_EQ(peer::ParseReport(fields + R"(,"cpu_delay_us":18446744073709551615})")->cpu_delay,
            1000h);
}

}  // namespace
}  // namespace kvorum::server
