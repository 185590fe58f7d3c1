#include "features/backup/upload/key_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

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
    member.target.keys = Ring(digits);
    Restart(member);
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
