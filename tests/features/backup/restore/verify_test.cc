#include "features/backup/restore/verify.h"

#include "tests/features/backup/restore/restore_fixture.h"

namespace kvorum::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class BackupVerifyTest : public BackupFixture {
 protected:
  StatusOr<Verified> VerifyNewest() { return Verify(NewRequest(), VerifyScope::kNewest); }
  StatusOr<Verified> VerifyAll() { return Verify(NewRequest(), VerifyScope::kAll); }

  // Uploads base snapshots at 10 and 20, with hashes, and segments of five entries up to 30.
  void UploadChain() {
    for (uint64_t last = 5; last <= 30; last += 5) {
      member_.PutUntil(last);
      member_.UploadSegment(last - 4, last);
      member_.UploadHash(member_.Hash());
      if (last == 10 || last == 20) member_.UploadBase();
    }
  }
};

TEST_F(BackupVerifyTest, CountsWhatItHasChecked) {
  UploadChain();
  ASSERT_OK_AND_ASSIGN(const Verified newest, VerifyNewest());
  EXPECT_EQ(newest.end.index, Index(30));
  EXPECT_EQ(std::tuple(newest.bases, newest.segments, newest.end.hashes_checked),
            std::tuple(1, 3, 3));
  ASSERT_OK_AND_ASSIGN(const Verified all, VerifyAll());
  EXPECT_EQ(std::tuple(all.bases, all.segments, all.end.hashes_checked), std::tuple(2, 6, 5));
  EXPECT_THAT(warnings_, IsEmpty());
  EXPECT_THAT(env_.List("/").value(), IsEmpty());
}

TEST_F(BackupVerifyTest, AllFindsDamageInEveryObject) {
  UploadChain();
  member_.UploadSegment(22, 27);
  member_.UploadGap(2, 3, "filled later");
  for (const auto& [object, bytes] : store_.bucket().Objects()) {
    Damage(object);
    EXPECT_THAT(VerifyAll(), FailsWith(object));
    Damage(object);
  }
  EXPECT_OK(VerifyAll());
}

TEST_F(BackupVerifyTest, FailsOnDamageThatARestoreTolerates) {
  UploadChain();
  for (const bool base : {false, true}) {
    const std::string object = base ? member_.UploadBase() : member_.UploadSegment(22, 27);
    Damage(object);
    EXPECT_OK(Restore(NewRequest()));
    EXPECT_THAT(VerifyNewest(), FailsWith(object));
  }
}

TEST_F(BackupVerifyTest, HashMismatchNamesTheObject) {
  UploadChain();
  backuppb::Checkpoint wrong = member_.Hash(23);
  wrong.set_hash(wrong.hash() + 1);
  const std::string object = member_.UploadHash(wrong);
  EXPECT_THAT(VerifyNewest(), FailsWith(object));
  RestoreRequest request = NewRequest();
  EXPECT_OK(Restore(request));
  request.check_hashes = true;
  EXPECT_THAT(Restore(request), FailsWith("hash mismatch at revision 23"));
}

TEST_F(BackupVerifyTest, NewestNeedsOnlyTheKeyToWhichAnIdleClusterHasChanged) {
  const KeyRing a = KeyRing::Parse(std::string(64, 'a')).value();
  const KeyRing b = KeyRing::Parse(std::string(64, 'b')).value();
  keys_ = {};
  UploadChain();
  for (const KeyRing& next : {a, b, KeyRing()}) {
    keys_ = next;
    member_.StartTerm();
    member_.UploadSegment(member_.index(), member_.index());
    member_.UploadBase();
    member_.UploadHash(member_.Hash());
    ASSERT_OK_AND_ASSIGN(const Verified verified, VerifyNewest());
    EXPECT_GE(verified.end.hashes_checked, 1);
    EXPECT_CODE(kPermissionDenied, VerifyAll());
  }
  member_.PutUntil(35);
  member_.UploadSegment(34, 35);
  keys_ = a;
  const std::string later = member_.UploadHash(member_.Hash());
  keys_ = {};
  EXPECT_THAT(VerifyNewest(), FailsWith(later));
}

TEST_F(BackupVerifyTest, HashWaitsForItsCompactionOrIsSkipped) {
  member_.UploadBase();
  member_.PutUntil(20);
  member_.UploadHash(member_.Hash());
  member_.Apply("compaction { revision: 20 }");
  member_.FinishCompactions();
  member_.UploadHash(member_.Hash());
  member_.PutUntil(30);
  member_.Apply("compaction { revision: 24 }");
  member_.UploadHash(member_.Hash(26));
  backuppb::Checkpoint never = member_.Hash(27);
  never.set_compact_revision(22);
  member_.UploadHash(never);
  member_.UploadSegment(2, member_.index());
  member_.PutUntil(35);
  member_.UploadHash(member_.Hash());
  ASSERT_OK_AND_ASSIGN(const Verified verified, VerifyAll());
  EXPECT_EQ(verified.end.hashes_checked, 3);
}

TEST_F(BackupVerifyTest, WarnsIfNoHashWasCompared) {
  EXPECT_THAT(VerifyNewest(), FailsWith("has no base snapshot"));
  member_.UploadBase();
  EXPECT_OK(VerifyNewest());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("no recorded hash")));
}

TEST_F(BackupVerifyTest, AllComparesEachBaseSnapshotWithTheReplay) {
  member_.UploadBase();
  member_.PutUntil(10);
  const std::string base = member_.UploadBase();
  member_.entry(4).entry.data = member_.entry(5).entry.data;
  member_.UploadSegment(2, 10);
  EXPECT_OK(VerifyNewest());
  EXPECT_THAT(VerifyAll(), FailsWith(base + " differs from the state"));
}

TEST_F(BackupVerifyTest, OnlyARecordedGapBeforeABaseSnapshotPasses) {
  member_.UploadBase();
  member_.PutUntil(20);
  member_.UploadSegment(2, 10);
  member_.UploadSegment(16, 20);
  EXPECT_THAT(VerifyNewest(), FailsWith("entries 11 to 15"));
  member_.UploadBase();
  member_.UploadHash(member_.Hash());
  EXPECT_OK(VerifyNewest());
  EXPECT_THAT(VerifyAll(), FailsWith("objects were lost"));
  member_.UploadGap(11, 15, "purged");
  EXPECT_OK(VerifyAll());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("purged")));
}

TEST_F(BackupVerifyTest, WarnsOfAHashBeyondTheLastSegment) {
  UploadChain();
  member_.PutUntil(40);
  const std::string hash = member_.UploadHash(member_.Hash());
  EXPECT_OK(VerifyNewest());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr(hash)));
}

TEST_F(BackupVerifyTest, ABaseSnapshotAheadOfAllSegmentsIsNoLoss) {
  UploadChain();
  member_.StartTerm();
  member_.UploadBase();
  EXPECT_OK(VerifyAll());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("are only in a base snapshot")));
}

}  // namespace
}  // namespace kvorum::backup
