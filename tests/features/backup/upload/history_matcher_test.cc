#include "features/backup/upload/history_matcher.h"

#include <gtest/gtest.h>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

// The single-member cluster a_ and its clone b_, which has the same ID, terms and first entries.
class CloneTest : public UploadFixture {
 protected:
  CloneTest() {
    b_.jobs.reset();
    c_.jobs.reset();
    b_.id = a_.id;
    BackUpTenEntries();
    original_ = Timelines()[0];
    CHECK_OK(b_.disk.env.WriteFile("/member/BACKUP", original_));
  }

  // Runs the clone while the original is paused.
  void RunCloneAlone(const std::function<void()>& run) {
    std::unique_ptr<UploadJobs> paused = std::move(a_.jobs);
    Restart(b_);
    run();
    b_.jobs.reset();
    a_.jobs = std::move(paused);
  }
  void LetCloneWrite(int count) {
    RunCloneAlone([&] {
      Write({&b_}, count);
      RunSeconds(2);
    });
  }
  void ExpectLeft(const UploadMember& member) const {
    EXPECT_NE(member.status().timeline, original_);
    EXPECT_EQ(member.status().problems.forked_timeline, original_);
    EXPECT_EQ(member.status().revision, member.revision);
  }

  std::string original_;
};

TEST_F(CloneTest, ARunningOriginalNeverContinuesTheSegmentsOfItsClone) {
  LetCloneWrite(5);
  Write({&a_}, 12);
  RunSeconds(2);
  EXPECT_EQ(Chains(), "10-15 | 22-22");
  ExpectLeft(a_);
}

TEST_F(CloneTest, AnIdleOriginalNoticesAtItsNextCheck) {
  LetCloneWrite(5);
  RunSeconds(10);
  EXPECT_EQ(Chains(), "10-15 | 10-10");
  ExpectLeft(a_);
}

TEST_F(CloneTest, TheNoticeOutlastsARestartAndEndsWithItsDeletion) {
  LetCloneWrite(5);
  Restart(a_);
  RunSeconds(3, {&a_});
  Restart(a_);
  RunSeconds(3, {&a_});
  ExpectLeft(a_);
  DeleteObjects("/notice/");
  RunSeconds(11);
  EXPECT_EQ(a_.status().problems, BackupProblems());
}

TEST_F(CloneTest, AStaleCloneLeavesTheTimelineIntactAndIsReported) {
  RunSeconds(5, {&a_});
  LetCloneWrite(20);
  RunSeconds(11);
  EXPECT_EQ(Chains(), "10-15 | 30-30");
  EXPECT_EQ(a_.status().problems.newer_timeline, Timelines()[1]);
  EXPECT_EQ(ListNotices(store_, original_)->size(), 1u);
  DeleteObjects(Timelines()[1]);
  RunSeconds(11);
  EXPECT_EQ(a_.status().problems, BackupProblems());
}

TEST_F(CloneTest, AResumedVmSnapshotDoesNotOverwriteTheAbandonedHistory) {
  Restart(b_);
  RunSeconds(1);
  std::unique_ptr<UploadJobs> snapshot = std::move(b_.jobs);
  RunSeconds(3, {&a_});
  a_.jobs.reset();
  b_.jobs = std::move(snapshot);
  RunSeconds(2, {&b_});
  EXPECT_EQ(ListNewestSegments(store_, original_, Index(0), 100)->size(), 4u);
  ExpectLeft(b_);
}

TEST_F(CloneTest, EqualRequestIdsDoNotHideOtherRequests) {
  RunCloneAlone([&] {
    b_.Apply(RequestEntry(Index(11), Term(1), 77, 'b'));
    b_.Apply(RequestEntry(Index(12), Term(1), 78));
    RunSeconds(2);
  });
  a_.Apply(RequestEntry(Index(11), Term(1), 77, 'a'));
  a_.Apply(RequestEntry(Index(12), Term(1), 78));
  RunSeconds(11);
  ExpectLeft(a_);
}

TEST_F(CloneTest, ACloneIsNoticedAfterTheEntriesToCompareArePurged) {
  LetCloneWrite(5);
  a_.jobs->segments.RunSoon();
  SetOutage(true);
  Write({&a_}, 100);
  RunSeconds(1);
  a_.disk.Purge();
  SetOutage(false);
  RunSeconds(5);
  ExpectLeft(a_);
}

TEST_F(CloneTest, ABaseSnapshotAloneRevealsAClone) {
  RunCloneAlone([&] {
    fails_ = [](Call call, const std::string& name) {
      return call == Call::kCommit && name.find("/log/") != std::string::npos;
    };
    b_.target.schedule.base_interval = Duration::zero();
    Write({&b_}, 2);
    RunSeconds(15);
  });
  fails_ = nullptr;
  ASSERT_EQ(Chains(), "10-10 12-12");
  EXPECT_EQ(ListCheckpoints(store_, original_)->back().revision, Revision(10));
  Write({&a_}, 5);
  RunSeconds(2);
  ExpectLeft(a_);
}

TEST_F(CloneTest, TheAuditFindsAnUploadThatArrivedLate) {
  LetCloneWrite(2);
  const std::string path =
      ListNewestSegments(store_, original_, Index(0), 1)->back().Path(original_);
  const std::string bytes = bucket_->Objects().at(path);
  ASSERT_OK(store_.Delete(path));
  RunSeconds(30, {&a_});
  {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects.emplace(path, bytes);
  }
  clock_.Advance(a_.target.schedule.audit_interval);
  RunSeconds(25);
  ExpectLeft(a_);
  EXPECT_EQ(a_.status().error, "");
}

TEST_F(CloneTest, ARunningCloneDoesNotFollowAnIdleOriginal) {
  Restart(b_);
  RunSeconds(60, {&b_});
  EXPECT_EQ(Chains(), "10-70 | 10-10");
  EXPECT_EQ(b_.status().problems.newer_timeline, Timelines()[1]);
}

TEST_F(CloneTest, SegmentsAndBaseSnapshotsRecordTheirAnchors) {
  const LogEntry request = RequestEntry(Index(11), Term(1), 77);
  a_.Apply(request);
  Elect({&a_}, a_);
  clock_.Advance(a_.target.schedule.base_interval);
  RunSeconds(3);
  const BaseName base = ListBases(store_, original_)->back();
  ASSERT_EQ(base.index, Index(12));
  EXPECT_EQ(ReadBaseAnchor(store_, {}, original_, base).value(), Anchor::Of(request));
  for (const bool restart : {false, true}) {
    if (restart) Restart(a_);
    const LogEntry previous = restart ? RequestEntry(Index(13), Term(2), 78) : request;
    a_.Apply(RequestEntry(a_.applied + 1, Term(2), 78));
    RunSeconds(2);
    const SegmentName tip = ListNewestSegments(store_, original_, Index(0), 1)->back();
    EXPECT_EQ(ReadSegment(store_, {}, original_, tip)->front().previous, Anchor::Of(previous));
  }
}

}  // namespace
}  // namespace kvorum::backup
