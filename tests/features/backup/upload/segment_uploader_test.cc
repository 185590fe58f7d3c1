#include "features/backup/upload/segment_uploader.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class SegmentUploaderTest : public UploadFixture {
 protected:
  SegmentUploaderTest() { BackUpTenEntries(); }
};

TEST_F(SegmentUploaderTest, OnlyTheLeaderUploads) {
  RunSeconds(40, all_);
  EXPECT_EQ(Chains(), "10-50");
  const auto segments = ListNewestSegments(store_, Timelines()[0], Index(0), 1000).value();
  for (const SegmentName& segment : segments) EXPECT_EQ(segment.upload.member, a_.id);
}

TEST_F(SegmentUploaderTest, AnIdleClusterWritesNothingEvenAfterElections) {
  const auto objects = bucket_->Objects();
  Elect(all_, b_);
  RunSeconds(30);
  clock_.Advance(std::chrono::hours(24));
  RunSeconds(30);
  EXPECT_EQ(bucket_->Objects(), objects);
  EXPECT_EQ(b_.status().age, Duration(0));
}

TEST_F(SegmentUploaderTest, ANewLeaderContinuesBeforeItIsReady) {
  a_.jobs.reset();
  Write(all_, 5);
  Restart(b_);
  b_.ready = false;
  Elect(all_, b_);
  RunSeconds(1, all_);
  EXPECT_EQ(Chains(), "10-17");
}

TEST_F(SegmentUploaderTest, OneFollowerReplacesALeaderWithoutABackupUntilThatUploads) {
  a_.jobs.reset();
  RunSeconds(20, all_);
  EXPECT_EQ(Chains(), "10-30");
  RunSeconds(20, all_);
  EXPECT_TRUE(b_.status().uploading);
  EXPECT_FALSE(c_.status().uploading);
  Restart(a_);
  RunSeconds(20, all_);
  EXPECT_FALSE(b_.status().uploading);
  EXPECT_EQ(Chains(), "10-70");
}

TEST_F(SegmentUploaderTest, ADeposedLeaderYieldsWhileItIsCutOff) {
  a_.leader = MemberId(0);
  a_.read_index = server::Error::kTimeout;
  Elect({&b_, &c_}, b_);
  RunSeconds(15, {&b_, &c_});
  EXPECT_FALSE(a_.status().uploading);
  EXPECT_EQ(a_.status().error, "");
}

TEST_F(SegmentUploaderTest, TheLeaderResumesWithinThreeSecondsOfAnOutage) {
  SetOutage(true);
  RunSeconds(32, all_);
  EXPECT_NE(a_.status().error, "");
  EXPECT_EQ(a_.status().age, std::chrono::seconds(32));
  SetOutage(false);
  RunSeconds(3);
  EXPECT_EQ(Chains(), "10-42");
  EXPECT_EQ(a_.status().error, "");
}

TEST_F(SegmentUploaderTest, AnElectionEndsTheBackoffOfAFollower) {
  a_.jobs.reset();
  SetOutage(true);
  RunSeconds(32, all_);
  SetOutage(false);
  Elect(all_, b_);
  RunSeconds(1);
  EXPECT_EQ(Chains(), "10-42");
}

TEST_F(SegmentUploaderTest, PurgedEntriesLeaveARecordedGapAndANewBase) {
  Restart(a_);  // An open WAL segment would stay readable.
  Write(all_, 100);
  for (UploadMember* const member : all_) member->disk.Purge();
  RunSeconds(30, all_);
  EXPECT_EQ(Chains(), "10-10 111-140");
  EXPECT_EQ(Gaps(), 1u);
  EXPECT_EQ(a_.status().revision, Revision(140));
}

TEST_F(SegmentUploaderTest, LostObjectsAreReportedAsAGapForAnHour) {
  DeleteObjects("/base/");
  RunSeconds(15);
  EXPECT_EQ(a_.status().gap, "objects have disappeared from the target");
  EXPECT_TRUE(a_.status().gap_is_recent);
  clock_.Advance(Progress::kGapIsRecentFor);
  EXPECT_EQ(a_.status().gap, "");
}

TEST_F(SegmentUploaderTest, ARestartedMemberFillsAGapOnce) {
  Restart(a_);
  b_.jobs.reset();
  c_.jobs.reset();
  Write(all_, 100);
  a_.disk.Purge();
  RunSeconds(3);
  ASSERT_EQ(Chains(), "10-10 110-110");
  b_.target.schedule.segment_bytes = 2000;
  Restart(b_);
  RunSeconds(1);
  EXPECT_EQ(Chains(), "10-110");
  const auto objects = bucket_->Objects();
  Restart(b_);
  Restart(c_);
  RunSeconds(30);
  EXPECT_EQ(bucket_->Objects(), objects);
}

TEST_F(SegmentUploaderTest, ABaseAfterASnapshotLeavesNothingPending) {
  a_.jobs.reset();
  c_.jobs.reset();
  Write({&a_}, 20);
  b_.InstallSnapshotOf(a_);
  Elect({&b_}, b_);
  RunSeconds(5);
  EXPECT_EQ(Chains(), "10-10 31-31");
  EXPECT_EQ(b_.status().age, Duration(0));
}

TEST_F(SegmentUploaderTest, AMemberThatCannotCompareTheNewestSegmentLeavesAGap) {
  Write({&a_}, 5);
  RunSeconds(1);
  c_.jobs.reset();
  a_.jobs.reset();
  b_.InstallSnapshotOf(a_);
  Elect({&b_}, b_);
  RunSeconds(3, {&b_});
  EXPECT_EQ(Chains(), "10-15 17-19");
}

TEST_F(SegmentUploaderTest, EntriesThatAnotherMemberUploadedAreNoGap) {
  a_.leader = b_.id;
  Elect({&b_, &c_}, b_);
  std::unique_ptr<UploadJobs> paused = std::move(a_.jobs);
  RunSeconds(3, {&b_, &c_});
  a_.jobs = std::move(paused);
  ASSERT_TRUE(a_.status().uploading);
  a_.InstallSnapshotOf(b_);
  RunSeconds(3, all_);
  EXPECT_EQ(Gaps(), 0u);
  EXPECT_EQ(Chains(), "10-17");
}

TEST_F(SegmentUploaderTest, TimesDoNotDecreaseWhenTheClockStepsBack) {
  clock_.JumpWall(-std::chrono::minutes(1));
  RunSeconds(70, all_);
  const auto segments = ListNewestSegments(store_, Timelines()[0], Index(0), 1000).value();
  EXPECT_TRUE(std::ranges::is_sorted(segments, {}, &SegmentName::time));
  EXPECT_GT(segments.back().time, segments.front().time);
}

TEST_F(SegmentUploaderTest, ATargetThatHangsAfterARestartIsAnErrorBeforeItsTimeout) {
  for (UploadMember* const member : {&a_, &b_}) {
    Restart(*member);
    std::vector<std::string> errors;
    // The first request blocks, and the status is read meanwhile.
    fails_ = [&](Call, const std::string&) {
      while (errors.size() < 2) {
        clock_.Advance(Progress::kMaxFirstCheck / 2);
        errors.push_back(member->status().error);
      }
      return false;
    };
    member->jobs->segments.Step(clock_.Now());
    fails_ = nullptr;
    EXPECT_EQ(errors, (std::vector<std::string>{
                          "", "the first check of the target has not finished within 10 seconds"}));
    EXPECT_EQ(member->status().error, "");
    EXPECT_EQ(member->status().revision, Revision(10));
  }
}

TEST_F(SegmentUploaderTest, AMemberThatBecomesReadyLateReportsNoError) {
  b_.ready = false;
  Restart(b_);
  for (int second = 0; second < 60; ++second) {
    b_.ready = second >= 30;
    RunSeconds(1);
    ASSERT_EQ(b_.status().error, "") << second;
  }
  EXPECT_EQ(b_.status().revision, Revision(10));
}

TEST_F(SegmentUploaderTest, ALeaderThatStopsRightAfterItsStartUploadsItsWrites) {
  Restart(a_);
  Write(all_, 5);
  a_.jobs->segments.Finish(TimePoint());
  EXPECT_EQ(a_.jobs->segments.Step(clock_.Now()), TimePoint::max());
  EXPECT_EQ(Chains(), "10-15");
}

}  // namespace
}  // namespace kvorum::backup
