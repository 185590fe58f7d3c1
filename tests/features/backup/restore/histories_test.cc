// Tests that a restore never joins the objects of two histories.

#include "features/backup/restore/latest_timeline.h"
#include "features/backup/restore/verify.h"
#include "tests/features/backup/restore/restore_fixture.h"

namespace kvorum::backup {
namespace {

// The member and its clone share the first five entries, and all terms and request IDs.
class TwoHistoriesTest : public BackupFixture {
 protected:
  TwoHistoriesTest() {
    for (RecordedMember* const member : {&member_, &clone_}) member->PutUntil(5);
    member_.UploadBase();
    member_.Apply("put { key: 'original' }");
    clone_.Apply("put { key: 'clone' }");
  }

  void ExpectConflict(const std::string& first, const std::string& second) {
    const auto conflict =
        ::testing::AllOf(FailsWith(first), FailsWith(second), FailsWith("different histories"));
    EXPECT_THAT(Restore(NewRequest()), conflict);
    EXPECT_THAT(Verify(NewRequest(), VerifyScope::kNewest), conflict);
  }
  void UploadNotice(const std::string& timeline, NoticeName::Kind kind, const std::string& other) {
    member_.Upload(NoticeName{kind, other, RecordedMember::TimeOf(10)}.Path(timeline), "");
  }

  RecordedMember clone_{store_, keys_};
};

TEST_F(TwoHistoriesTest, ASegmentMustContinueThePreviousOne) {
  member_.PutUntil(9);
  const std::string cloned = clone_.UploadSegment(6, 6);
  ExpectConflict(cloned, member_.UploadSegment(7, 9));
  EXPECT_THAT(Restore(NewRequest()), FailsWith("revision 6 is the last one"));
}

TEST_F(TwoHistoriesTest, EqualEmptyEntriesDoNotHideTheFork) {
  member_.StartTerm();
  clone_.StartTerm();
  member_.PutUntil(9);
  const std::string cloned = clone_.UploadSegment(6, 6);
  clone_.UploadSegment(7, 7);
  ExpectConflict(cloned, member_.UploadSegment(8, 9));
}

TEST_F(TwoHistoriesTest, ASegmentMustContinueTheBaseSnapshot) {
  member_.PutUntil(9);
  const std::string base = clone_.UploadBase();
  const std::string following = member_.UploadSegment(7, 9);
  ExpectConflict(base, following);
  ASSERT_OK(store_.Delete(following));
  ExpectConflict(base, member_.UploadSegment(6, 9));
}

TEST_F(TwoHistoriesTest, ObjectsWithAndWithoutAnchorsFormOneChain) {
  member_.PutUntil(12);
  member_.UploadSegment(6, 7);
  member_.set_records_anchors(false);
  member_.UploadSegment(8, 9);
  member_.set_records_anchors(true);
  member_.UploadSegment(10, 12);
  ASSERT_OK_AND_ASSIGN(const Restored end, Restore(NewRequest()));
  EXPECT_EQ(end.index, Index(12));
  EXPECT_THAT(warnings_, ::testing::IsEmpty());
}

TEST_F(TwoHistoriesTest, ATimelineThatWasLeftRestoresWithAWarning) {
  clone_.UploadSegment(6, 6);
  const std::string next = NewTimelineName(RecordedMember::TimeOf(10), 2);
  UploadNotice(next, NoticeName::Kind::kForked, member_.timeline());
  ASSERT_OK(Restore(NewRequest()));
  EXPECT_THAT(warnings_, ::testing::ElementsAre(::testing::HasSubstr(next)));
}

TEST_F(TwoHistoriesTest, LatestIsAmbiguousBesideAnIdleCluster) {
  member_.UploadSegment(6, 6);
  RecordedMember other(store_, keys_, /*timeline_number=*/2);
  other.PutUntil(9);
  other.UploadSegment(9, 9);
  const std::vector<std::string> timelines = {member_.timeline(), other.timeline()};
  EXPECT_OK(CheckLatestEndsLast(store_, timelines));
  UploadNotice(member_.timeline(), NoticeName::Kind::kShared, other.timeline());
  EXPECT_CODE(kFailedPrecondition, CheckLatestEndsLast(store_, timelines));
  other.entry(9).time += std::chrono::hours(25);
  other.UploadSegment(9, 9);
  EXPECT_OK(CheckLatestEndsLast(store_, timelines));
}

}  // namespace
}  // namespace kvorum::backup
