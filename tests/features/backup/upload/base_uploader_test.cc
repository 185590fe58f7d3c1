#include "features/backup/upload/base_uploader.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class BaseUploaderTest : public UploadFixture {
 protected:
  BaseUploaderTest() { BackUpTenEntries(); }

  void WriteAfterHours(int hours) {
    clock_.Advance(std::chrono::hours(hours));
    RunSeconds(2, all_);
  }
};

using FirstBaseTest = UploadFixture;

// A member that keeps crashing within a second would otherwise never have a restorable backup.
TEST_F(FirstBaseTest, FollowsANewTimelinePromptly) {
  const auto step_all = [this] {
    while (a_.jobs->stage.Step(server::Wait::kNo)) {
    }
  };
  a_.leader = MemberId(0);
  Write(all_, 10);
  step_all();
  a_.leader = a_.id;
  a_.jobs->segments.RunSoon();
  step_all();
  clock_.Advance(std::chrono::milliseconds(100));
  step_all();
  EXPECT_EQ(Chains(), "10-10");
}

TEST_F(BaseUploaderTest, TheSegmentsReachABaseThatFollowsAnElection) {
  RunSeconds(5, all_);
  Elect(all_, a_);
  fails_ = [this](Call, const std::string&) {
    EXPECT_EQ(ListChains(store_, Timelines()[0])->size(), 1u);
    return false;
  };
  clock_.Advance(std::chrono::hours(6));
  RunSeconds(3);
  EXPECT_EQ(Bases(), 2u);
  EXPECT_EQ(Chains(), "10-16");
}

TEST_F(BaseUploaderTest, FailingSegmentsOnlyDelayABase) {
  fails_ = [](Call call, const std::string& name) {
    return call == Call::kCommit && name.find("/log/") != std::string::npos;
  };
  WriteAfterHours(6);
  EXPECT_EQ(Bases(), 1u);
  RunSeconds(9);
  EXPECT_EQ(Bases(), 2u);
}

TEST_F(BaseUploaderTest, AMemberThatIsBehindAGapTakesNoBase) {
  a_.jobs->progress.Learn({.name = Timelines()[0], .last_missing = Index(50)});
  RunSeconds(5);
  EXPECT_EQ(Bases(), 1u);
}

TEST_F(BaseUploaderTest, TheAuditFindsAnOlderLostSegment) {
  RunSeconds(5, all_);
  RunSeconds(10);
  const auto newest = ListNewestSegments(store_, Timelines()[0], Index(0), 3).value();
  ASSERT_OK(store_.Delete(newest[0].Path(Timelines()[0])));
  WriteAfterHours(1);
  EXPECT_EQ(Chains(), "10-12 16-17");
}

TEST_F(BaseUploaderTest, AnEmptiedTargetGetsABaseWithTheNextWrite) {
  RunSeconds(2, all_);
  for (const auto& [name, bytes] : bucket_->Objects()) ASSERT_OK(store_.Delete(name));
  RunSeconds(10, all_);
  EXPECT_EQ(Chains(), "13-22");
}

TEST_F(BaseUploaderTest, AnIdleClusterNoticesAnEmptiedTargetAtTheNextCheck) {
  for (const auto& [name, bytes] : bucket_->Objects()) ASSERT_OK(store_.Delete(name));
  RunSeconds(10);
  EXPECT_EQ(Chains(), "10-10");
}

TEST_F(BaseUploaderTest, ALostNewestSegmentCausesANewBase) {
  RunSeconds(5, all_);
  const auto newest = ListNewestSegments(store_, Timelines()[0], Index(0), 1).value();
  ASSERT_OK(store_.Delete(newest[0].Path(Timelines()[0])));
  RunSeconds(3, all_);
  EXPECT_EQ(ListChains(store_, Timelines()[0])->back().last, Index(18));
}

TEST_F(BaseUploaderTest, ARecentLossCausesANewBaseAtTheNextCheck) {
  RunSeconds(5, all_);
  const auto newest = ListNewestSegments(store_, Timelines()[0], Index(0), 3).value();
  ASSERT_OK(store_.Delete(newest[0].Path(Timelines()[0])));
  RunSeconds(10);
  EXPECT_EQ(Chains(), "10-12 15-15");
}

TEST_F(BaseUploaderTest, ABaseThatArrivesDuringAListingIsNotLost) {
  const BaseName base{.index = Index(11), .revision = Revision(11), .time = TimestampNow(clock_)};
  const std::string timeline = Timelines()[0];
  Write(all_, 1);
  RunSeconds(1);
  b_.jobs.reset();
  c_.jobs.reset();
  fails_ = [&](Call call, const std::string& name) {
    if (call != Call::kList || !name.ends_with("/gap")) return false;
    EXPECT_OK(WriteObject(store_, {}, base.Path(timeline), "database"));
    a_.jobs->progress.Learn({.name = timeline, .base = base});
    return false;
  };
  clock_.Advance(a_.target.schedule.check_interval);
  a_.jobs->segments.Step(clock_.Now());
  EXPECT_EQ(a_.jobs->progress.timeline().base, base);
}

TEST_F(BaseUploaderTest, ANewKeyCausesOneBase) {
  a_.target.keys.Set(KeyRing::Parse(std::string(64, '7')).value());
  Restart(a_);
  RunSeconds(2, all_);
  WriteAfterHours(1);
  EXPECT_EQ(Bases(), 2u);
}

TEST_F(BaseUploaderTest, ExpiredHistoryIsDeleted) {
  WriteAfterHours(6);
  WriteAfterHours(8 * 24);
  EXPECT_EQ(Chains(), "11-14");
}

TEST_F(BaseUploaderTest, BasesThatAreAlwaysDueDoNotPreventDeletions) {
  a_.target.schedule.base_interval = Duration::zero();
  a_.target.schedule.retention = std::chrono::seconds(2);
  size_t uploaded = 0;
  fails_ = [&](Call call, const std::string& name) {
    if (call == Call::kCommit && name.find("/base/") != std::string::npos) {
      ++uploaded;
      Write(all_, 1);
    }
    return false;
  };
  Write(all_, 1);
  RunSeconds(30);
  fails_ = nullptr;
  EXPECT_GT(uploaded, 20u);
  EXPECT_LT(Bases(), uploaded / 2);
}

TEST_F(BaseUploaderTest, ABaseWithAFutureTimeDoesNotPreventTheNext) {
  clock_.JumpWall(-std::chrono::hours(365 * 24));
  WriteAfterHours(6);
  EXPECT_EQ(Bases(), 2u);
}

}  // namespace
}  // namespace kvorum::backup
