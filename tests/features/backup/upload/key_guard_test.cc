#include "features/backup/upload/key_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "features/backup/format/layout.h"
#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

class KeyGuardTest : public UploadFixture {
 protected:
  KeyGuardTest() {
    for (UploadMember* const member : all_) RestartWithKeys(*member, "1");
    BackUpTenEntries();
  }

  // Each digit stands for one key.
  static KeyRing Ring(std::string_view digits) {
    std::string text;
    for (const char digit : digits) text += std::string(64, digit) + "\n";
    return digits.empty() ? KeyRing() : KeyRing::Parse(text).value();
  }
  static std::string Id(std::string_view digit) { return Ring(digit).keys[0].id; }
  void RestartWithKeys(UploadMember& member, std::string_view digits) {
    member.target.keys.Set(Ring(digits));
    member.target.reload_keys = nullptr;
    Restart(member);
  }
  // Replaces the key file of a running member. Without digits, the file is broken.
  static void Install(UploadMember& member, const std::string& digits) {
    member.target.reload_keys = [digits] {
      return digits.empty() ? KeyRing::Parse("broken") : StatusOr<KeyRing>(Ring(digits));
    };
  }
  // Returns the keys of the objects that the members write in `seconds`.
  std::set<std::string> KeysUsedIn(int seconds, const Members& writers) {
    const auto before = bucket_->Objects();
    RunSeconds(seconds, writers);
    std::set<std::string> ids;
    for (const auto& [path, bytes] : bucket_->Objects()) {
      if (!before.contains(path) && !bytes.empty()) ids.insert(*ReadKeyId(store_, path));
    }
    return ids;
  }
  void ExpectNoProblem() {
    for (const UploadMember* const member : all_) {
      EXPECT_EQ(member->status().error + member->status().problems.key, "");
    }
  }
  std::set<std::string> UsedKeys() {
    std::set<std::string> ids;
    for (const auto& [path, bytes] : bucket_->Objects()) ids.insert(*ReadKeyId(store_, path));
    return ids;
  }
  std::string KeyOfNewestBase() {
    const std::string timeline = Timelines().back();
    return ReadKeyId(store_, ListBases(store_, timeline)->back().Path(timeline)).value();
  }
};

TEST_F(KeyGuardTest, ALeaderWithoutTheKeyRefusesAndAFollowerTakesOver) {
  for (const char* const keys : {"", "2"}) {
    RestartWithKeys(a_, keys);
    RunSeconds(25, all_);
    EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr(Id("1")));
    EXPECT_EQ(a_.status().error, a_.status().problems.key);
    EXPECT_FALSE(a_.status().uploading);
    EXPECT_EQ(b_.status().revision, b_.revision);
    EXPECT_EQ(UsedKeys(), std::set{Id("1")});
  }
}

TEST_F(KeyGuardTest, AnIdleFollowerReportsItsKeyBeforeItLeads) {
  ASSERT_OK(c_.disk.env.RemoveFile("/member/BACKUP-KEY"));
  RestartWithKeys(c_, "");
  RunSeconds(1);
  EXPECT_THAT(c_.status().problems.key, ::testing::HasSubstr("--backup-key-file is not set"));
}

TEST_F(KeyGuardTest, AVanishedTimelineStillRequiresItsKey) {
  DeleteObjects("v1/");
  RestartWithKeys(a_, "");
  RunSeconds(5, all_);
  EXPECT_EQ(UsedKeys(), std::set<std::string>());
  EXPECT_NE(a_.status().problems.key, "");
}

TEST_F(KeyGuardTest, ANewClusterRequiresTheKeyOfTheNewestTimeline) {
  ASSERT_OK(c_.disk.env.RemoveFile("/member/BACKUP-KEY"));
  LeaveTimeline(c_.disk.env, c_.disk.paths, /*has_backup=*/true);
  RestartWithKeys(c_, "");
  Elect({&c_}, c_);
  RunSeconds(5, {&c_});
  EXPECT_EQ(UsedKeys(), std::set{Id("1")});
}

TEST_F(KeyGuardTest, ARollingRotationAndTheRemovalOfTheOldKeyWork) {
  for (const char* const keys : {"21", "2"}) {
    for (UploadMember* const member : all_) {
      RestartWithKeys(*member, keys);
      RunSeconds(12, all_);
    }
    for (const UploadMember* const member : all_) EXPECT_EQ(member->status().error, "");
    EXPECT_EQ(KeyOfNewestBase(), Id("2"));
    EXPECT_EQ(a_.status().revision, a_.revision);
  }
}

TEST_F(KeyGuardTest, RunningMembersRotateTheKeyWithoutAStall) {
  for (UploadMember* const member : {&b_, &a_, &c_}) {
    Install(*member, "21");
    RunSeconds(12, all_);
    EXPECT_EQ(a_.status().revision, a_.revision);
    EXPECT_EQ(KeyOfNewestBase(), Id(member == &b_ ? "1" : "2"));
    EXPECT_EQ(b_.status().problems.key, "");
  }
  ExpectNoProblem();
  EXPECT_EQ(KeysUsedIn(30, all_), std::set{Id("2")});
  EXPECT_EQ(Bases(), 2u);
  EXPECT_EQ(ListKeyChanges(store_).value(),
            (std::map<std::string, std::string>{{Id("1"), Id("2")}}));
}

TEST_F(KeyGuardTest, AnIdleClusterRotatesTheKey) {
  for (UploadMember* const member : all_) Install(*member, "21");
  RunSeconds(12);
  EXPECT_EQ(KeyOfNewestBase(), Id("2"));
  RunSeconds(70);
  ExpectNoProblem();
}

TEST_F(KeyGuardTest, AnUnusableFileKeepsTheKeysAndIsReportedUntilItIsRepaired) {
  Install(a_, "");
  EXPECT_EQ(KeysUsedIn(12, all_), std::set{Id("1")});
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("is not a key"));
  EXPECT_EQ(a_.status().revision, a_.revision);
  Install(a_, "1");
  RunSeconds(12, all_);
  ExpectNoProblem();
}

TEST_F(KeyGuardTest, TheBackupLeavesAKeyThatExistsOnlyInMemory) {
  Install(a_, "21");
  RunSeconds(25, all_);
  ASSERT_EQ(KeyOfNewestBase(), Id("2"));
  for (UploadMember* const member : all_) Install(*member, "31");
  RunSeconds(25, all_);
  EXPECT_EQ(KeyOfNewestBase(), Id("3"));
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("3")});
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("no longer has key " + Id("2")));
  Install(a_, "321");
  RunSeconds(12, all_);
  ExpectNoProblem();
}

TEST_F(KeyGuardTest, AFileThatWasOverwrittenByMistakeCanBePutBack) {
  Install(a_, "9");
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("1")});
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("no longer has key " + Id("1")));
  Install(a_, "1");
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("1")});
  ExpectNoProblem();
}

TEST_F(KeyGuardTest, UndoingARotationNamesTheLostKeyAndTheWayOut) {
  Install(a_, "21");
  RunSeconds(25, all_);
  Install(a_, "1");
  RunSeconds(25, all_);
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("put another key first"));
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("no longer has key " + Id("2")));
}

TEST_F(KeyGuardTest, ARotationThatMissesTheUploaderIsReported) {
  Install(b_, "21");
  RunSeconds(150, all_);
  EXPECT_THAT(b_.status().problems.key, ::testing::HasSubstr("the uploader has not changed"));
  for (UploadMember* const member : all_) Install(*member, "21");
  RunSeconds(25, all_);
  ExpectNoProblem();
}

TEST_F(KeyGuardTest, AKeyThatAnEarlierClusterHasSupersededIsReported) {
  const std::string record = StrCat(kKeyChangeDirectory, "/", Id("1"), "-", Id("2"));
  ASSERT_OK(store_.NewWriter(record, /*expected_bytes=*/0).value()->Commit());
  RestartWithKeys(a_, "1");
  RunSeconds(25, all_);
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("a retired host may have it"));
  EXPECT_EQ(a_.status().revision, a_.revision);
}

TEST_F(KeyGuardTest, NoMemberReturnsToASupersededKey) {
  Install(a_, "21");
  Install(b_, "12");
  RunSeconds(25, all_);
  Elect(all_, b_);
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("2")});
  RestartWithKeys(b_, "12");
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("2")});
  EXPECT_TRUE(b_.status().uploading);
  EXPECT_THAT(b_.status().problems.key, ::testing::HasSubstr("superseded"));
  Elect(all_, c_);  // It lacks the new key.
  EXPECT_EQ(KeysUsedIn(35, all_), std::set{Id("2")});
  Install(c_, "21");
  RunSeconds(12, all_);
  EXPECT_EQ(c_.status().problems.key, "");
  EXPECT_EQ(c_.status().revision, c_.revision);
}

TEST_F(KeyGuardTest, AKeyChangeThatCannotBeRecordedDoesNotStopTheUploads) {
  fails_ = [](Call call, const std::string& name) {
    return call == Call::kCommit && name.starts_with(kKeyChangeDirectory);
  };
  Install(a_, "21");
  EXPECT_EQ(KeysUsedIn(25, all_), std::set{Id("1")});
  EXPECT_EQ(a_.status().revision, a_.revision);
  EXPECT_THAT(a_.status().problems.key, ::testing::HasSubstr("injected"));
}

TEST_F(KeyGuardTest, ARemovedUploaderThatStillRunsDoesNotUndoARotation) {
  a_.leader = MemberId(0);
  a_.ready = false;  // This delays its next check of the target until after its audit.
  Install(b_, "21");
  Install(c_, "21");
  Elect({&b_, &c_}, b_);
  RunSeconds(5);
  ASSERT_EQ(KeyOfNewestBase(), Id("2"));
  ASSERT_TRUE(a_.status().uploading);
  clock_.Advance(std::chrono::hours(1));
  EXPECT_EQ(KeysUsedIn(12, {}), std::set<std::string>());
  a_.ready = true;
  RunSeconds(2);
  EXPECT_FALSE(a_.status().uploading);
}

TEST_F(KeyGuardTest, RetiringTheKeyTurnsEncryptionOff) {
  a_.target.retired_keys = {Id("1")};
  RestartWithKeys(a_, "");
  RunSeconds(12, all_);
  EXPECT_EQ(KeyOfNewestBase(), "");
  EXPECT_EQ(b_.status().problems.key, "another member uploads without encryption");
  a_.target.retired_keys.clear();
  Restart(a_);
  RunSeconds(2, all_);
  EXPECT_EQ(a_.status().revision, a_.revision);
}

}  // namespace
}  // namespace kvorum::backup
