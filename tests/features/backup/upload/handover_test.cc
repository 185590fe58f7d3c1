#include "features/backup/upload/handover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "features/backup/format/envelope.h"
#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class HandoverTest : public UploadFixture {
 protected:
  HandoverTest() {
    reporting_ = all_;
    for (UploadMember* const member : all_) {
      member->target.keys.Set(KeyRing::Parse(std::string(64, '1')).value());
    }
    BackUpTenEntries();
    timeline_ = Timelines().at(0);
  }

  // Moves `member` to an empty host, which joins by a snapshot and becomes the leader.
  void Replace(UploadMember& member) {
    member.jobs.reset();
    std::destroy_at(&member.disk);
    std::construct_at(&member.disk);
    member.id = MemberId(++serial_);
    member.applied = Index(0);
    Restart(member);
    member.InstallSnapshotOf(&member == &a_ ? b_ : a_);
    Elect(all_, member);
  }
  void ReplaceAll() {
    for (UploadMember* const member : all_) {
      Replace(*member);
      RunSeconds(15, all_);
    }
  }
  // Returns the member's previous store.
  static std::unique_ptr<ObjectStore> UseEmptyTarget(UploadMember& member) {
    return std::exchange(member.target.store,
                         std::make_unique<MemoryObjectStore>(std::make_shared<MemoryBucket>()));
  }
  void ExpectNoReport() {
    for (const UploadMember* const member : all_) {
      EXPECT_EQ(member->status().timeline, Timelines().back());
      EXPECT_EQ(member->status().problems, BackupProblems());
      EXPECT_EQ(member->status().gap, "");
      EXPECT_EQ(member->status().error, "");
      EXPECT_FALSE(member->jobs->handover.TimelinesDiffer());
    }
  }

  std::string timeline_;
};

TEST_F(HandoverTest, NewHostsWithoutTheMountReportThatTheTimelineHasVanished) {
  for (UploadMember* const member : all_) {
    UseEmptyTarget(*member);
    Replace(*member);
    RunSeconds(30, all_);
  }
  EXPECT_EQ(a_.status().problems.vanished_timeline, timeline_);
  for (const UploadMember* const member : all_) {
    EXPECT_NE(member->status().problems.vanished_timeline, "");
    EXPECT_TRUE(member->jobs->handover.TimelinesDiffer());
  }
}

TEST_F(HandoverTest, ANewHostReturnsToTheTimelineOnceItIsMounted) {
  std::unique_ptr<ObjectStore> mounted = UseEmptyTarget(c_);
  Replace(c_);
  RunSeconds(30, all_);
  c_.target.store = std::move(mounted);
  RunSeconds(30, all_);
  EXPECT_EQ(Chains(), "10-71");
  ExpectNoReport();
}

TEST_F(HandoverTest, APeerWithoutTheMountDoesNotMisleadTheNextHost) {
  UseEmptyTarget(c_);
  Replace(c_);
  RunSeconds(30, all_);
  Replace(a_);
  RunSeconds(30);
  EXPECT_EQ(a_.status().timeline, timeline_);
  EXPECT_EQ(a_.status().problems, BackupProblems());
}

TEST_F(HandoverTest, ALeaderThatJoinedDuringAnOutageContinuesAndItsPeersFillTheGap) {
  SetOutage(true);
  RunSeconds(32, all_);
  Replace(a_);
  RunSeconds(5, all_);
  SetOutage(false);
  RunSeconds(40);
  EXPECT_EQ(Chains(), "10-48");
  ExpectNoReport();
}

TEST_F(HandoverTest, ANewLeaderLeavesNoGapIfItsPredecessorUploadsTheRest) {
  Write(all_, 5);
  Replace(c_);
  Write(all_, 1);
  ExchangeReports();
  c_.jobs->segments.Step(clock_.Now());
  RunSeconds(5, all_);
  EXPECT_EQ(Chains(), "10-22");
  EXPECT_EQ(Gaps(), 0u);
}

TEST_F(HandoverTest, TheTimelineItsAgeAndItsGapOutliveAllHosts) {
  SetOutage(true);
  RunSeconds(100, all_);
  ReplaceAll();
  ReplaceAll();
  EXPECT_GT(c_.status().age, std::chrono::seconds(180));
  SetOutage(false);
  RunSeconds(30);
  EXPECT_EQ(Chains(), "10-10 206-206");
  EXPECT_EQ(c_.status().age, Duration(0));

  ReplaceAll();
  for (const UploadMember* const member : all_) EXPECT_TRUE(member->status().gap_is_recent);
  clock_.Advance(Progress::kGapIsRecentFor);
  EXPECT_THAT(c_.status().gap, ::testing::HasSubstr("were not uploaded"));
  EXPECT_FALSE(c_.status().gap_is_recent);
  DeleteObjects("/gap/");  // As the retention does.
  RunSeconds(1);
  ExpectNoReport();
}

TEST_F(HandoverTest, ASharedTargetIsReportedByHostsThatCannotCompareTheOtherTimeline) {
  const std::string other = NewTimelineName(TimestampNow(clock_), 1);
  const SegmentName segment{.first = Index(5), .last = Index(5), .request = 999};
  ASSERT_OK(WriteObject(store_, a_.target.keys.Get(), segment.Path(other), ""));
  RunSeconds(11);
  ReplaceAll();
  EXPECT_EQ(c_.status().problems.newer_timeline, other);
  DeleteObjects("v1/" + other);
  RunSeconds(11);
  ExpectNoReport();
}

TEST_F(HandoverTest, TheKeyStaysRequiredUntilItIsRetired) {
  const std::string key_id = a_.target.keys.Get().FirstId();
  SetOutage(true);
  DeleteObjects("v1/");
  for (UploadMember* const member : all_) member->target.keys.Set({});
  ReplaceAll();
  SetOutage(false);
  RunSeconds(30, all_);
  EXPECT_EQ(Chains(), "");
  EXPECT_THAT(c_.status().problems.key, ::testing::HasSubstr("--backup-retired-keys=" + key_id));
  c_.target.retired_keys = {key_id};
  Restart(c_);
  RunSeconds(2);
  EXPECT_EQ(c_.status().revision, c_.revision);
}

TEST_F(HandoverTest, NewHostsMoveTheBackupToAnotherTarget) {
  const auto former = std::make_shared<MemoryBucket>();
  const auto objects = bucket_->Objects();
  {
    absl::MutexLock lock(&former->mutex);
    former->objects = objects;
  }
  DeleteObjects("v1/");
  for (UploadMember* const member : all_) {
    member->target.store = std::make_unique<MemoryObjectStore>(former);
  }
  for (UploadMember* const member : all_) {
    member->target.store = std::make_unique<MemoryObjectStore>(bucket_);
    Replace(*member);
    RunSeconds(15, all_);
    EXPECT_EQ(member->status().revision, member->revision);
    EXPECT_EQ(member->status().problems.vanished_timeline, timeline_);
  }
  DeleteObjects("/notice/");
  RunSeconds(11);
  EXPECT_EQ(Timelines().size(), 1u);
  ExpectNoReport();
}

TEST_F(HandoverTest, ARecoveredMemberIgnoresWhatItsFormerPeersReport) {
  LeaveTimeline(c_.disk.env, c_.disk.paths, /*has_backup=*/true);
  Restart(c_);
  Elect({&c_}, c_);
  RunSeconds(2, {&c_});
  EXPECT_EQ(Chains(), "10-10 | 12-13");
  EXPECT_EQ(c_.status().problems, BackupProblems());
}

TEST_F(HandoverTest, ANewLeaderWaitsForAReportAndKeepsItWhenThePeersHaveLeft) {
  UseEmptyTarget(c_);
  Replace(c_);
  Write(all_, 1);
  server::PeerMap unheard;
  unheard[a_.id].link.active_since = clock_.Now();
  c_.jobs->handover.Hear(unheard);
  c_.jobs->segments.Step(clock_.Now());
  ExchangeReports();
  reporting_ = {&c_};
  RunSeconds(2);
  EXPECT_EQ(c_.status().problems.vanished_timeline, timeline_);
}

TEST_F(HandoverTest, InvalidNotesAreIgnored) {
  server::PeerMap peers;
  peers[a_.id].report.emplace().notes = {{"backup_timeline", "../x"}};
  peers[b_.id].report.emplace().notes = {
      {"backup_timeline", timeline_}, {"backup_key_id", "x"}, {"backup_age_seconds", "-5"}};
  Handover handover;
  handover.Hear(peers);
  const Handover::Timelines heard = handover.heard().timelines;
  ASSERT_EQ(heard.size(), 1u);
  EXPECT_EQ(heard.at(timeline_).key_id, "");
  EXPECT_EQ(heard.at(timeline_).age, Duration(0));
}

}  // namespace
}  // namespace kvorum::backup
