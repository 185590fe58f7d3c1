// Tests both modes of automatic compaction on a manual clock, and the parsing of their flags.

#include "server/compaction/auto_compactor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/stages/job_stage.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A stage whose only job is the compactor. A revision counter replaces the store.
class AutoCompactorTest : public ::testing::Test {
 protected:
  void Start(const CompactionRetention& retention) {
    std::unique_ptr<AutoCompactor> compactor = AutoCompactor::New(
        retention, {.revision = [this] { return Revision(revision_); },
                    .leads = [this] { return leads_; },
                    .compact =
                        [this](Revision revision, AutoCompactor::OnCompacted done) {
                          compacted_.push_back(revision.value());
                          if (hold_) {
                            held_ = std::move(done);
                          } else {
                            done(result_);
                          }
                        },
                    .times = std::make_shared<RevisionTimes>(clock_, retention.period)});
    ASSERT_NE(compactor, nullptr);
    compactor_ = compactor.get();
    stage_.Add(std::move(compactor));
    Settle();
  }
  void StartPeriodic(Duration period) {
    Start({.mode = CompactionMode::kPeriodic, .period = period});
  }
  void Settle() {
    while (stage_.Step(Wait::kNo)) {
    }
  }
  // Advances the clock by `total` in steps of `chunk`, and adds one revision per step.
  void Pass(Duration total, Duration chunk) {
    for (Duration passed(0); passed < total; passed += chunk) {
      ++revision_;
      clock_.Advance(chunk);
      Settle();
    }
  }

  ManualClock clock_;
  JobStage stage_{clock_};
  const AutoCompactor* compactor_ = nullptr;
  int64_t revision_ = 1;
  bool leads_ = true;
  bool hold_ = false;
  Error result_ = Error::kOk;
  AutoCompactor::OnCompacted held_;
  std::vector<int64_t> compacted_;
};

// ---- Periodic -----------------------------------------------------------------------------------

TEST_F(AutoCompactorTest, HourlyKeepsTheLastHour) {
  StartPeriodic(hours(1));
  Pass(minutes(54), minutes(6));
  EXPECT_THAT(compacted_, IsEmpty()) << "nothing before a whole period";
  Pass(minutes(6), minutes(6));
  EXPECT_THAT(compacted_, ElementsAre(1)) << "the revision of an hour ago";
  Pass(minutes(54), minutes(6));
  EXPECT_EQ(compacted_.size(), 1u);
  Pass(minutes(6), minutes(6));
  EXPECT_THAT(compacted_, ElementsAre(1, 11));
}

TEST_F(AutoCompactorTest, LongPeriodsAreCompactedEveryHour) {
  StartPeriodic(hours(2));
  Pass(hours(2) - minutes(6), minutes(6));
  EXPECT_THAT(compacted_, IsEmpty());
  Pass(minutes(6), minutes(6));
  EXPECT_THAT(compacted_, ElementsAre(1));
  Pass(hours(3), minutes(6));
  EXPECT_THAT(compacted_, ElementsAre(1, 11, 21, 31));
}

TEST_F(AutoCompactorTest, RetentionBoundaryIsAtLeastAPeriodOld) {
  StartPeriodic(hours(1));
  Pass(minutes(59), minutes(1));
  EXPECT_EQ(compactor_->RetentionBoundary(clock_.Now()), std::nullopt);
  Pass(minutes(1), minutes(1));
  for (int minute = 0; minute < 90; ++minute) {
    // There is one revision per minute, and one sample per six.
    EXPECT_EQ(compactor_->RetentionBoundary(clock_.Now()), Revision(1 + minute / 6 * 6));
    Pass(minutes(1), minutes(1));
  }
}

TEST_F(AutoCompactorTest, ShortPeriods) {
  StartPeriodic(seconds(5));
  Pass(seconds(5), milliseconds(500));
  EXPECT_THAT(compacted_, ElementsAre(1));
  Pass(seconds(10), milliseconds(500));
  EXPECT_THAT(compacted_, ElementsAre(1, 11, 21));
}

TEST_F(AutoCompactorTest, WithoutWritesThereIsNothingToCompactTwice) {
  StartPeriodic(minutes(1));
  for (int i = 0; i < 100; ++i) {
    clock_.Advance(seconds(6));
    Settle();
  }
  EXPECT_THAT(compacted_, ElementsAre(1));
}

TEST_F(AutoCompactorTest, FailureIsTriedAgainAfterAStep) {
  result_ = Error::kTimeout;
  StartPeriodic(minutes(10));
  Pass(minutes(10), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1));
  Pass(minutes(2), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1, 2, 3)) << "the retention window advances between retries";
  result_ = Error::kOk;
  Pass(minutes(1), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1, 2, 3, 4));
  Pass(minutes(9), minutes(1));
  EXPECT_EQ(compacted_.size(), 4u);
}

TEST_F(AutoCompactorTest, ExternalCompactionCountsAsDone) {
  result_ = Error::kCompacted;
  StartPeriodic(minutes(10));
  Pass(minutes(19), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1));
  Pass(minutes(1), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1, 11));
}

TEST_F(AutoCompactorTest, KeepsSamplingWhilePaused) {
  leads_ = false;
  StartPeriodic(minutes(10));
  Pass(minutes(30), minutes(1));
  EXPECT_THAT(compacted_, IsEmpty());
  leads_ = true;
  Pass(minutes(1), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(22)) << "the revision of ten minutes ago";
}

TEST_F(AutoCompactorTest, NoSecondCompactionWhileOneIsUnderWay) {
  hold_ = true;
  StartPeriodic(minutes(10));
  Pass(minutes(10), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1));
  Pass(minutes(50), minutes(1));
  EXPECT_EQ(compacted_.size(), 1u);
  hold_ = false;
  held_(Error::kOk);
  Settle();
  Pass(minutes(9), minutes(1));
  EXPECT_EQ(compacted_.size(), 1u) << "the interval counts from its end";
  Pass(minutes(1), minutes(1));
  EXPECT_THAT(compacted_, ElementsAre(1, 61));
}

TEST_F(AutoCompactorTest, ShutdownInterruptsAWait) {
  hold_ = true;
  StartPeriodic(minutes(10));
  Pass(minutes(10), minutes(1));
  held_(Error::kStopped);
  Settle();  // No failure is logged.
  EXPECT_THAT(compacted_, ElementsAre(1));
}

TEST_F(AutoCompactorTest, TinyPeriodsDoNotKeepTheTimersBusy) {
  StartPeriodic(Duration(1));
  EXPECT_FALSE(stage_.Step(Wait::kNo));
  clock_.Advance(milliseconds(1));
  Settle();
  EXPECT_THAT(compacted_, ElementsAre(1));
}

// ---- Revision -----------------------------------------------------------------------------------

TEST_F(AutoCompactorTest, KeepsTheLastRevisions) {
  Start({.mode = CompactionMode::kRevision, .revisions = 10});
  Pass(minutes(5) - seconds(1), minutes(5) - seconds(1));
  revision_ = 99;
  EXPECT_THAT(compacted_, IsEmpty());
  Pass(seconds(1), seconds(1));
  EXPECT_THAT(compacted_, ElementsAre(90));
  clock_.Advance(minutes(5));
  Settle();
  EXPECT_THAT(compacted_, ElementsAre(90)) << "a revision is not compacted twice";
  Pass(minutes(5), minutes(5));
  EXPECT_THAT(compacted_, ElementsAre(90, 91));
}

TEST_F(AutoCompactorTest, ARestartedMemberCompactsAsSoonAsItLeads) {
  leads_ = false;
  revision_ = 98;
  Start({.mode = CompactionMode::kRevision, .revisions = 10});
  Pass(seconds(1), seconds(1));
  leads_ = true;
  Pass(seconds(10), seconds(1));
  EXPECT_THAT(compacted_, ElementsAre(90));
}

TEST_F(AutoCompactorTest, FewRevisionsAreAllKept) {
  Start({.mode = CompactionMode::kRevision, .revisions = 10});
  revision_ = 9;
  Pass(minutes(5), minutes(5));
  EXPECT_THAT(compacted_, IsEmpty()) << "10 - 10";
  Pass(minutes(5), minutes(5));
  EXPECT_THAT(compacted_, ElementsAre(1));
}

TEST_F(AutoCompactorTest, FailedRevisionIsRetriedAtTheNextCheck) {
  result_ = Error::kTooManyRequests;
  Start({.mode = CompactionMode::kRevision, .revisions = 10});
  revision_ = 100;
  clock_.Advance(minutes(5));
  Settle();
  clock_.Advance(minutes(5));
  Settle();
  EXPECT_THAT(compacted_, ElementsAre(90, 90));
  leads_ = false;
  clock_.Advance(minutes(5));
  Settle();
  EXPECT_EQ(compacted_.size(), 2u);
}

// ---- The flags ----------------------------------------------------------------------------------

CompactionRetention Parse(std::string_view mode, std::string_view text) {
  const auto retention = ParseCompactionRetention(mode, text);
  EXPECT_TRUE(retention.ok()) << retention.status();
  return retention.ok() ? *retention : CompactionRetention();
}

std::string ErrorOf(std::string_view mode, std::string_view text) {
  return std::string(ParseCompactionRetention(mode, text).status().message());
}

TEST(CompactionRetentionTest, NumbersAreHoursOrRevisions) {
  EXPECT_EQ(Parse("periodic", "2").period, hours(2));
  EXPECT_EQ(Parse("periodic", "+2").period, hours(2));
  EXPECT_EQ(Parse("revision", "1000").revisions, 1000);
  EXPECT_EQ(Parse("periodic", "1m30s").period, seconds(90));
  EXPECT_EQ(Parse("revision", "1us").revisions, 1000) << "etcd counts nanoseconds as revisions";
}

TEST(CompactionRetentionTest, ZeroAndEmptyDisableIt) {
  for (const char* mode : {"periodic", "revision"}) {
    for (const char* text : {"", "0", "-0", "0s", "0h"}) {
      EXPECT_TRUE(Parse(mode, text).off()) << mode << " " << text;
    }
  }
  EXPECT_EQ(AutoCompactor::New({}, {}), nullptr);
}

TEST(CompactionRetentionTest, Errors) {
  EXPECT_EQ(ErrorOf("periodic", "xx"),
            "error parsing CompactionRetention: time: invalid duration \"xx\"");
  EXPECT_EQ(ErrorOf("revision", "-1"),
            "error parsing CompactionRetention: time: missing unit in duration \"-1\"");
  EXPECT_EQ(ErrorOf("periodic", "+-1"),
            "error parsing CompactionRetention: time: invalid duration \"+-1\"");
  EXPECT_EQ(ErrorOf("periodic", "99999999999999999999"),
            "error parsing CompactionRetention: time: invalid duration "
            "\"99999999999999999999\"");
  EXPECT_EQ(ErrorOf("periodic", "-5m"), "error parsing CompactionRetention: retention is negative");
  EXPECT_EQ(ErrorOf("periodic", "9000000000"),
            "error parsing CompactionRetention: retention is too long");
}

}  // namespace
}  // namespace kvorum::server
