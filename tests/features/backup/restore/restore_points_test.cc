// Tests the restore and the verification of restore points.

#include "features/backup/restore/verify.h"
#include "tests/features/backup/restore/restore_fixture.h"

namespace kvorum::backup {
namespace {

// A timeline that has only restore points: one of entry 10, and two of entry 20.
class RestoreFromPointTest : public BackupFixture {
 protected:
  RestoreFromPointTest() {
    member_.PutUntil(10);
    first_ = member_.UploadRestorePoint();
    first_state_ = member_.Export();
    member_.PutUntil(20);
    member_.UploadRestorePoint();
    member_.UploadRestorePoint(std::chrono::seconds(5));
  }
  void AddChain() {
    member_.PutUntil(30);
    member_.UploadBase();
    member_.PutUntil(40);
    member_.UploadSegment(31, 40);
  }
  StatusOr<Restored> RestoreAt(const RestorePoint& point, const std::string& output = "") {
    RestoreRequest request = NewRequest();
    request.point = point;
    request.output = output;
    return Restore(request);
  }

  std::string first_;
  std::string first_state_;
};

TEST_F(RestoreFromPointTest, RestoresAPointByItsRevisionOrTime) {
  for (const bool has_chain : {false, true}) {
    if (has_chain) AddChain();
    const std::string output = StrCat("/out", has_chain ? "1" : "0");
    ASSERT_OK(RestoreAt({.revision = Revision(10)}, output));
    EXPECT_TRUE(env_.ReadFile(output)->starts_with(first_state_));
    EXPECT_EQ(RestoreAt({.time = RecordedMember::TimeOf(10)})->revision, Revision(10));
    // Nothing was written between the two points of entry 20.
    EXPECT_EQ(RestoreAt({.time = RecordedMember::TimeOf(23)})->revision, Revision(20));
  }
  EXPECT_EQ(RestoreAt({.time = RecordedMember::TimeOf(35)})->revision, Revision(35));
}

TEST_F(RestoreFromPointTest, NamesTheNearestPointsInsteadOfGuessing) {
  EXPECT_THAT(RestoreAt({}), FailsWith("selects the previous restore point, with revision 20"));
  AddChain();
  constexpr char kNearest[] =
      "--to-time 2026-01-01T00:00:10.000Z selects the previous restore point, with revision 10; "
      "--to-time 2026-01-01T00:00:20.000Z selects the next restore point, with revision 20";
  EXPECT_THAT(RestoreAt({.time = RecordedMember::TimeOf(15)}), FailsWith(kNearest));
  EXPECT_THAT(RestoreAt({.revision = Revision(15)}), FailsWith(kNearest));
  EXPECT_THAT(RestoreAt({.time = RecordedMember::TimeOf(5)}),
              FailsWith("next restore point, with revision 10"));
  EXPECT_THAT(RestoreAt({.time = RecordedMember::TimeOf(27)}),
              FailsWith("previous restore point, with revision 20"));
}

TEST_F(RestoreFromPointTest, VerifyAllFindsADamagedPoint) {
  EXPECT_EQ(Verify(NewRequest(), VerifyScope::kAll)->restore_points, 3u);
  EXPECT_THAT(Verify(NewRequest(), VerifyScope::kNewest), FailsWith("no base snapshot"));
  AddChain();
  Damage(first_);
  EXPECT_THAT(Verify(NewRequest(), VerifyScope::kAll), FailsWith(first_));
  EXPECT_THAT(RestoreAt({.revision = Revision(10)}), FailsWith(first_));
  EXPECT_OK(Verify(NewRequest(), VerifyScope::kNewest));
}

}  // namespace
}  // namespace kvorum::backup
