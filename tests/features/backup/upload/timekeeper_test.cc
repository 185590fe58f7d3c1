#include "features/backup/upload/timekeeper.h"

#include <gtest/gtest.h>

#include <boost/algorithm/hex.hpp>

#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class TimekeeperTest : public UploadFixture {
 protected:
  using Kind = TimeDoubtName::Kind;

  TimekeeperTest() { BackUpTenEntries(); }

  std::vector<TimeDoubtName> Doubts() { return ListTimeDoubts(store_, Timelines()[0]).value(); }
  Timestamp RecordedTime(uint64_t index) {
    const SegmentName name = **SegmentCursor::New(store_, Timelines()[0], Index(index))->Next();
    return ReadSegment(store_, {}, Timelines()[0], name)->at(Index(index) - name.first).time;
  }
};

TEST_F(TimekeeperTest, OutagesAndFailoversCauseNoDoubt) {
  SetOutage(true);
  RunSeconds(30, all_);
  a_.jobs.reset();
  Elect(all_, b_);
  SetOutage(false);
  RunSeconds(5, all_);
  ASSERT_EQ(Chains(), "10-46");
  EXPECT_TRUE(Doubts().empty());
}

TEST_F(TimekeeperTest, PendingWritesKeepTheirTimesAndAgeAcrossCrashes) {
  SetOutage(true);
  const Timestamp written = TimestampNow(clock_);
  RunSeconds(5, all_);
  RunSeconds(5);
  for (const int age : {71, 132}) {
    clock_.Advance(std::chrono::minutes(1));
    Restart(a_);
    RunSeconds(1);
    EXPECT_EQ(a_.status().age, std::chrono::seconds(age));
  }
  SetOutage(false);
  RunSeconds(4);
  EXPECT_EQ(RecordedTime(11), written);
  EXPECT_EQ(RecordedTime(15), written + std::chrono::seconds(4));
  EXPECT_TRUE(Doubts().empty());
  EXPECT_EQ(a_.status().age, Duration(0));
}

TEST_F(TimekeeperTest, AHealthyBackupDoesNotRewriteTheFile) {
  const std::string before = a_.disk.env.ReadFile("/member/BACKUP-CLOCK").value();
  RunSeconds(60, all_);
  EXPECT_EQ(a_.disk.env.ReadFile("/member/BACKUP-CLOCK").value(), before);
}

TEST_F(TimekeeperTest, WritesWhoseTimesWereLostAreInDoubt) {
  const Timestamp written = TimestampNow(clock_);
  Write(all_, 3);
  clock_.Advance(std::chrono::minutes(1));
  Restart(a_);
  RunSeconds(2, all_);
  ASSERT_EQ(Doubts().size(), 1u);
  const TimeDoubtName doubt = Doubts()[0];
  EXPECT_EQ(doubt.kind, Kind::kLate);
  EXPECT_EQ(doubt.first, Index(11));
  EXPECT_LE(doubt.earliest, written);
  EXPECT_EQ(doubt.latest, RecordedTime(13));
}

TEST_F(TimekeeperTest, EntriesThatAMemberAppliesAfterAPartitionAreInDoubt) {
  a_.jobs.reset();
  c_.jobs.reset();
  b_.leader = MemberId(0);
  const Timestamp isolated = TimestampNow(clock_);
  RunSeconds(30);
  Write(all_, 3);
  Elect(all_, b_);
  RunSeconds(2, all_);
  ASSERT_EQ(Doubts().size(), 1u);
  EXPECT_LE(Doubts()[0].earliest, isolated);
  EXPECT_EQ(Doubts()[0].latest, RecordedTime(13));
}

TEST_F(TimekeeperTest, EachStepOfTheClockIsRecordedOnce) {
  const Timestamp before = TimestampNow(clock_);
  clock_.JumpWall(-std::chrono::hours(2));
  RunSeconds(20, all_);
  EXPECT_GT(a_.status().time_ahead, std::chrono::hours(1));
  clock_.JumpWall(std::chrono::hours(3));
  RunSeconds(20, all_);
  const std::vector<TimeDoubtName> doubts = Doubts();
  ASSERT_EQ(doubts.size(), 2u);
  EXPECT_EQ(doubts[0].kind, Kind::kStepBack);
  EXPECT_EQ(doubts[0].earliest, before - std::chrono::hours(2));
  EXPECT_EQ(doubts[1].kind, Kind::kStepForward);
  EXPECT_EQ(doubts[1].latest - doubts[1].earliest, std::chrono::hours(3));
  EXPECT_EQ(a_.status().time_ahead, Duration(0));
}

TEST_F(TimekeeperTest, AStepBackDuringARestartIsRecordedAndDatesNoBaseEarlier) {
  RunSeconds(3, all_);
  clock_.JumpWall(-std::chrono::hours(7));
  Restart(a_);
  RunSeconds(10, all_);
  ASSERT_FALSE(Doubts().empty());
  EXPECT_EQ(Doubts().back().kind, Kind::kStepBack);
  const std::vector<BaseName> bases = ListBases(store_, Timelines()[0]).value();
  ASSERT_EQ(bases.size(), 2u);
  EXPECT_GE(bases[1].time, RecordedTime(bases[1].index.value()));
}

TEST_F(TimekeeperTest, ANewUploaderWhoseClockIsAheadRecordsTheSkew) {
  clock_.JumpWall(std::chrono::minutes(5));
  Restart(b_);
  RunSeconds(1);
  Write({&b_}, 1);
  // The leader's segment, as a clock that is five minutes behind would have dated it.
  const LogEntry entry = RequestEntry(Index(11), Term(1), serial_);
  const TimedEntry timed{.entry = entry, .time = TimestampNow(clock_) - std::chrono::minutes(5)};
  const SegmentName name{Index(11), Index(11), Revision(11), timed.time, serial_, {a_.id, 1}};
  ASSERT_OK(WriteObject(store_, {}, name.Path(Timelines()[0]), EncodeSegment({&timed, 1})));
  a_.jobs.reset();
  DeleteObjects("/time/");
  Elect({&b_}, b_);
  RunSeconds(2, {&b_});
  ASSERT_EQ(Doubts().size(), 1u);
  EXPECT_EQ(Doubts()[0].kind, Kind::kStepForward);
  EXPECT_EQ(Doubts()[0].latest - Doubts()[0].earliest, std::chrono::minutes(5));
}

TEST_F(TimekeeperTest, ReadsFormatOneAndIgnoresOthers) {
  // Saved at 2024-01-01T00:00:00Z, when entry 11 had waited for 5 s.
  const std::string record = boost::algorithm::unhex<std::string>(
      "08011080e8c792cc31208827"
      "2a0e080b100b18f8c0c792cc31208827"
      "3209080b10f8c0c792cc31");
  Write({&a_}, 1);
  ASSERT_OK(a_.disk.env.WriteFile("/member/BACKUP-CLOCK", record));
  Restart(a_);
  EXPECT_EQ(a_.status().age, std::chrono::seconds(5 + 2));
  EXPECT_EQ(a_.jobs->history.NotBefore(Index(11)), TimestampNow(clock_) - std::chrono::seconds(7));
  ASSERT_OK(a_.disk.env.WriteFile("/member/BACKUP-CLOCK", "\x08\x02" + record.substr(2)));
  Restart(a_);
  EXPECT_EQ(a_.status().age, Duration(0));
}

}  // namespace
}  // namespace kvorum::backup
