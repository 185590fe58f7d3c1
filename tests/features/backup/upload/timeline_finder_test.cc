#include "features/backup/upload/timeline_finder.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class TimelineFinderTest : public UploadFixture {
 protected:
  // Continues `member` as a cluster of its own, and restarts it before its jobs have run.
  void Fork(UploadMember& member) {
    LeaveTimeline(member.disk.env, member.disk.paths, /*has_backup=*/false);
    Restart(member);
    Elect({&member}, member);
    Write({&member}, 1);
  }
};

TEST_F(TimelineFinderTest, AllMembersFindOneTimeline) {
  BackUpTenEntries();
  EXPECT_EQ(Chains(), "10-10");
  for (const UploadMember* const member : all_) {
    EXPECT_EQ(member->status().timeline, Timelines()[0]);
  }
}

TEST_F(TimelineFinderTest, OtherHistoriesWithTheSameIndexesAndTermsGetTheirOwn) {
  for (UploadMember* const member : all_) member->leader = member->id;
  Write({&a_}, 10);
  Write({&b_}, 20);
  Write({&c_}, 5);
  RunSeconds(20);
  for (UploadMember* const member : all_) Write({member}, 30);
  RunSeconds(20);
  EXPECT_EQ(Chains(), "10-40 | 20-50 | 5-35");
}

TEST_F(TimelineFinderTest, AMemberWithoutAReadIndexRejectsNothing) {
  c_.jobs.reset();
  b_.leader = b_.id;
  b_.read_index = server::Error::kTimeout;
  Write(all_, 5);
  Write({&a_}, 5);
  RunSeconds(30);
  EXPECT_EQ(Chains(), "10-10");
  EXPECT_NE(b_.status().error, "");
}

TEST_F(TimelineFinderTest, WithoutTheEntryOnlyTheRecordedTimelineIsTrusted) {
  b_.jobs.reset();
  c_.jobs.reset();
  BackUpTenEntries();
  Write(all_, 100);
  a_.disk.Purge();
  Restart(a_);
  RunSeconds(3);
  EXPECT_EQ(Chains(), "10-10 110-110");

  a_.jobs.reset();
  Elect(all_, b_);
  Write(all_, 99);
  b_.disk.Purge();
  Restart(b_);
  RunSeconds(3);
  EXPECT_EQ(Chains(), "10-10 110-110 | 210-210");
}

TEST_F(TimelineFinderTest, ALeaderThatJoinedByASnapshotWaitsForTheNextSegment) {
  Write({&a_, &b_}, 10);
  c_.ready = false;
  RunSeconds(2);
  c_.InstallSnapshotOf(a_);
  c_.ready = true;
  Elect(all_, c_);
  Write(all_, 1);
  c_.jobs->segments.Step(clock_.Now());
  RunSeconds(5, all_);
  EXPECT_EQ(Chains(), "10-17");
}

TEST_F(TimelineFinderTest, AFullDiskOnlyDelaysTheRecord) {
  Write(all_, 10);
  a_.disk.env.FailFromNthCall(FaultEnv::Op::kWrite, 1, absl::ResourceExhaustedError("full"));
  RunSeconds(2);
  EXPECT_EQ(Chains(), "10-10");
  a_.disk.env.ClearFaults();
  RunSeconds(12, all_);
  EXPECT_EQ(a_.disk.env.ReadFile("/member/BACKUP").value_or(""), Timelines()[0]);
}

TEST_F(TimelineFinderTest, AForkStartsOneTimeline) {
  BackUpTenEntries();
  Fork(c_);
  RunSeconds(2);
  Restart(c_);
  RunSeconds(3, {&c_});
  EXPECT_EQ(Chains(), "10-10 | 12-15");
}

TEST_F(TimelineFinderTest, TheFormerClusterDoesNotMatchTheFirstSegmentOfAFork) {
  BackUpTenEntries();
  c_.target.schedule.segment_bytes = 1;
  Fork(c_);
  c_.jobs->segments.Step(clock_.Now());
  c_.jobs.reset();
  RunSeconds(30, {&a_, &b_});
  EXPECT_EQ(Chains(), "10-40 | none");
}

TEST_F(TimelineFinderTest, LostResponsesLeaveNoStrayTimelines) {
  BackUpTenEntries();
  Fork(c_);
  fails_ = [](Call call, const std::string&) { return call == Call::kCommitted; };
  RunSeconds(8, {&c_});
  fails_ = nullptr;
  RunSeconds(5);
  EXPECT_EQ(Chains(), "10-10 | 20-20");
}

TEST_F(TimelineFinderTest, AVanishedTimelineIsReportedUntilItsNoticeIsDeleted) {
  BackUpTenEntries();
  const std::string vanished = Timelines()[0];
  DeleteObjects(vanished);
  for (int start = 0; start < 2; ++start) {
    for (UploadMember* const member : all_) Restart(*member);
    RunSeconds(30, all_);
    for (const UploadMember* const member : all_) {
      EXPECT_EQ(member->status().problems.vanished_timeline, vanished);
    }
  }
  EXPECT_EQ(Chains(), "11-70");
  DeleteObjects("/notice/");
  RunSeconds(11);
  for (const UploadMember* const member : all_) {
    EXPECT_EQ(member->status().problems, BackupProblems());
  }
}

TEST_F(TimelineFinderTest, TheClusterReturnsToATimelineThatIsMountedAgain) {
  BackUpTenEntries();
  auto hidden = bucket_->Objects();
  DeleteObjects("v1/");
  RunSeconds(15, all_);
  ASSERT_NE(a_.status().problems.vanished_timeline, "");
  {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects.swap(hidden);
  }
  RunSeconds(15, all_);
  EXPECT_EQ(Chains(), "10-40");
  for (const UploadMember* const member : all_) {
    EXPECT_EQ(member->status().problems, BackupProblems());
  }
}

TEST_F(TimelineFinderTest, TheRemainsOfAnEarlierUnmountDoNotHideTheNextOne) {
  BackUpTenEntries();
  const std::string timeline = Timelines()[0];
  decltype(bucket_->Objects()) hidden;
  const auto toggle_mount = [&] {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects.swap(hidden);
  };
  toggle_mount();
  RunSeconds(15, all_);
  toggle_mount();
  RunSeconds(60, all_);
  for (UploadMember* const member : all_) member->disk.Purge();
  toggle_mount();
  for (UploadMember* const member : all_) Restart(*member);
  RunSeconds(30, all_);
  for (const UploadMember* const member : all_) {
    EXPECT_EQ(member->status().problems.vanished_timeline, timeline);
  }
}

TEST_F(TimelineFinderTest, TheEmptyDirectoryOfAnotherClustersTimelineIsNotReported) {
  BackUpTenEntries();
  Fork(c_);
  RunSeconds(15);
  c_.jobs.reset();
  const std::string other = Timelines().back();
  ASSERT_EQ(a_.status().problems.newer_timeline, other);
  DeleteObjects("v1/" + other);
  {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects["v1/" + other + "/.keep"];
  }
  RunSeconds(11);
  EXPECT_EQ(a_.status().problems, BackupProblems());
}

TEST_F(TimelineFinderTest, AForkOfAMemberThatNeverHadABackupWritesNoFile) {
  LeaveTimeline(a_.disk.env, a_.disk.paths, /*has_backup=*/false);
  EXPECT_FALSE(a_.disk.env.Exists("/member/BACKUP"));
}

}  // namespace
}  // namespace kvorum::backup
