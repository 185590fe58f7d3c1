#include "features/backup/restore/time_doubts.h"

#include "tests/features/backup/restore/restore_fixture.h"

namespace kvorum::backup {
namespace {

// Each of the entries 2 to 40 has its own segment.
class TimeDoubtsTest : public BackupFixture {
 protected:
  using Kind = TimeDoubtName::Kind;

  TimeDoubtsTest() {
    member_.UploadBase();
    member_.PutUntil(40);
  }
  void SetSecond(uint64_t first, uint64_t last, uint64_t second) {
    for (; first <= last; ++first) member_.entry(first).time = RecordedMember::TimeOf(second);
  }
  void UploadSegments() {
    for (uint64_t index = 2; index <= 40; ++index) member_.UploadSegment(index, index);
  }
  void Doubt(Kind kind, uint64_t earliest, uint64_t latest, uint64_t first = 0) {
    const TimeDoubtName doubt{kind, RecordedMember::TimeOf(earliest),
                              RecordedMember::TimeOf(latest), Index(first)};
    member_.Upload(doubt.Path(member_.timeline()), "");
  }
  StatusOr<Restored> RestoreAt(uint64_t second) {
    RestoreRequest request = NewRequest();
    request.point.time = RecordedMember::TimeOf(second);
    return Restore(request);
  }
  // Returns 0 after a failure.
  int64_t RevisionAt(uint64_t second) {
    return RestoreAt(second).value_or(Restored()).revision.value();
  }
};

TEST_F(TimeDoubtsTest, LateEntriesAreUncertainUntilTheirRecordedTime) {
  SetSecond(11, 20, 20);
  UploadSegments();
  Doubt(Kind::kLate, 0, 20, /*first=*/11);
  EXPECT_EQ(RevisionAt(9), 9);
  EXPECT_THAT(RestoreAt(15), FailsWith("revisions 11 to 21 may be before or after"));
  EXPECT_EQ(RevisionAt(20), 20);
}

TEST_F(TimeDoubtsTest, AStepBackMakesTheRepeatedTimesUncertain) {
  SetSecond(20, 25, 20);
  UploadSegments();
  Doubt(Kind::kStepBack, 15, 20);
  EXPECT_EQ(RevisionAt(14), 14);
  EXPECT_THAT(RestoreAt(17), FailsWith("revisions 13 to 26 "));
  EXPECT_THAT(RestoreAt(22), FailsWith("revisions 18 to 28 "));
  EXPECT_EQ(RevisionAt(26), 26);
}

TEST_F(TimeDoubtsTest, AStepForwardMakesTheSkippedTimesUncertain) {
  SetSecond(21, 40, 1000);
  UploadSegments();
  Doubt(Kind::kStepForward, 21, 1000);
  EXPECT_EQ(RevisionAt(20), 20);
  EXPECT_THAT(RestoreAt(30), FailsWith("to 40 may be"));
  EXPECT_EQ(RevisionAt(1000), 40);
}

TEST_F(TimeDoubtsTest, TheTimeBetweenAStepAndItsCorrectionIsUncertain) {
  UploadSegments();
  Doubt(Kind::kStepForward, 10, 13);
  EXPECT_EQ(RevisionAt(20), 20);
  Doubt(Kind::kStepBack, 30, 33);
  EXPECT_THAT(RestoreAt(20), FailsWith("revisions 18 to 34 "));
}

TEST_F(TimeDoubtsTest, AStepWithoutWritesNearItIsHarmless) {
  UploadSegments();
  Doubt(Kind::kStepBack, 100, 105);
  EXPECT_EQ(RevisionAt(102), 40);
}

TEST_F(TimeDoubtsTest, ABaseSnapshotThatIsDatedBeforeItsEntriesIsNotUsed) {
  UploadSegments();
  BaseName name = member_.NextBaseName();
  name.time = RecordedMember::TimeOf(5);
  member_.Upload(name.Path(member_.timeline()), member_.Export());
  EXPECT_THAT(RestoreAt(10), FailsWith("is dated before its last entry"));
}

}  // namespace
}  // namespace kvorum::backup
