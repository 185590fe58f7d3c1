#include "server/takeover/stale_copy.h"

#include <absl/strings/str_cat.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "server/exit_on_corruption.h"
#include "server/takeover/etcd_files.h"
#include "tests/server/member_harness.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::server {
namespace {

class StaleCopyTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;
  static constexpr MemberId kSelf{0xab};
  static constexpr char kGeneration[] = "/data/member/GENERATION";

  StaleCopyTest() { Reset(); }

  // Leaves a member of generation 1.
  void Reset() {
    CHECK_OK(env_.RemoveAll(paths_.data));
    CHECK_OK(env_.CreateDirs(paths_.snap));
    EXPECT_TRUE(StartGuarded());
    CHECK_OK(CompleteUpgrade(env_, paths_));
    env_.SyncEverything();
  }
  bool Start(const MemberStart& start) { return RecordMemberStart(env_, paths_, start).value(); }
  bool StartGuarded(MemberId member = kSelf) {
    return Start({.member = member, .build = "a", .expect_rollback = true});
  }
  void Convert() {
    CHECK_OK(env_.CreateDirs("/data/member/etcd-original"));
    EXPECT_TRUE(StartGuarded());
  }
  std::string Evidence() { return FindStaleCopyEvidence(env_, paths_, kSelf).value().value_or(""); }
  Names List() { return env_.List(paths_.data).value(); }

  FaultEnv env_;
  const DataPaths paths_{.data = "/data",
                         .member = "/data/member",
                         .wal = "/data/member/wal",
                         .snap = "/data/member/snap"};
};

TEST_F(StaleCopyTest, ByDefaultAnUpgradeOrAConversionLeavesNothingOutsideTheMemberDirectory) {
  ASSERT_OK(env_.CreateDirs("/data/member/etcd-original"));
  EXPECT_FALSE(Start({.member = kSelf, .build = "b"}));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, ByDefaultTheMarkersOfACurrentMemberAreRemoved) {
  Convert();
  EXPECT_FALSE(Start({.member = kSelf, .build = "a"}));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, ByDefaultTheMarkersOfACopyStayUntilARestore) {
  Convert();
  ASSERT_OK(env_.RemoveFile(kGeneration));
  Start({.member = kSelf, .build = "a"});
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-2-00000000000000ab"}));
  Start({.member = kSelf, .build = "a", .is_new = true});
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, Format1) {
  EXPECT_EQ(env_.ReadFile(kGeneration).value(), "kvorum generation 1\n1\na\n");
  ASSERT_OK(env_.WriteFile(kGeneration, "kvorum generation 1\n41\na\na later field\n"));
  EXPECT_FALSE(Start({.member = kSelf, .build = "a"}));
  EXPECT_TRUE(StartGuarded());
  EXPECT_EQ(List(), (Names{"member", "upgrade-42-00000000000000ab"}));
}

TEST_F(StaleCopyTest, DetectsACopyFromBeforeAnUpgrade) {
  ASSERT_TRUE(StartGuarded());
  const std::string copy = env_.ReadFile(kGeneration).value();
  ASSERT_TRUE(StartGuarded());
  EXPECT_EQ(Evidence(), "");
  // The copy also brings back the evidence of its own time.
  ASSERT_OK(env_.WriteFile(kGeneration, copy));
  ASSERT_OK(env_.WriteFile("/data/upgrade-2-00000000000000ab", ""));
  EXPECT_EQ(Evidence(), "/data/upgrade-3-00000000000000ab");
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(Evidence(), "/data/upgrade-3-00000000000000ab");
}

TEST_F(StaleCopyTest, DetectsACopyFromBeforeAConversion) {
  Convert();
  ASSERT_OK(env_.RemoveFile(kGeneration));
  EXPECT_EQ(Evidence(), "/data/upgrade-2-00000000000000ab");
}

TEST_F(StaleCopyTest, AnUpgradeSurvivesARestartUntilItIsComplete) {
  Convert();
  EXPECT_TRUE(StartGuarded());
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-3-00000000000000ab"}));
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, EtcdIsBlockedOnlyWithoutItsDatabase) {
  Convert();
  ASSERT_OK(env_.WriteFile("/data/member/snap/part", "bbolt"));
  ASSERT_OK(PublishEtcdDatabase(env_, paths_, "/data/member/snap/part", 7));
  EXPECT_EQ(List(), (Names{"member", "upgrade-2-00000000000000ab"}));
  ASSERT_OK(RemoveEtcdDatabase(env_, paths_));
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-2-00000000000000ab"}));
}

TEST_F(StaleCopyTest, ARecordedCopyStaysUntilTheMemberIsNew) {
  ASSERT_TRUE(StartGuarded());
  ASSERT_OK(RecordStaleCopy(env_, paths_));
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(List(), (Names{"member", "proxy", "stale-copy"}));
  EXPECT_FALSE(Start({.member = kSelf, .build = "b", .is_new = true}));
  EXPECT_EQ(List(), Names{"member"});
}

// etcd and earlier releases neither write GENERATION nor remove the evidence.
TEST_F(StaleCopyTest, AMemberThatAnotherProgramReplacedIsNoCopy) {
  ASSERT_TRUE(StartGuarded());
  ASSERT_OK(env_.RemoveFile(kGeneration));
  const MemberId successor(0xcd);
  EXPECT_EQ(FindStaleCopyEvidence(env_, paths_, successor).value(), std::nullopt);
  EXPECT_TRUE(StartGuarded(successor));
  EXPECT_EQ(List(), (Names{"member", "upgrade-1-00000000000000cd"}));
}

TEST_F(StaleCopyTest, TheDatabaseIsRemovedEvenIfEtcdCannotBeBlocked) {
  Convert();
  ASSERT_OK(env_.WriteFile("/data/member/snap/part", "bbolt"));
  ASSERT_OK(PublishEtcdDatabase(env_, paths_, "/data/member/snap/part", 7));
  env_.Inject({.and_all_after = true, .path_part = "proxy"});
  EXPECT_OK(RemoveEtcdDatabase(env_, paths_));
}

TEST_F(StaleCopyTest, KeepsTheFilesOfOthers) {
  for (const char* path : {"/data/proxy", "/data/upgrade-7-00000000000000ab"}) {
    ASSERT_OK(env_.WriteFile(path, "an operator's file"));
  }
  ASSERT_OK(env_.CreateDir("/data/stale-copy"));
  ASSERT_OK(env_.WriteFile("/data/upgrade-08-00000000000000ab", ""));
  EXPECT_EQ(Evidence(), "");
  EXPECT_FALSE(Start({.member = kSelf, .build = "a", .is_new = true}));
  EXPECT_EQ(List(), (Names{"member", "proxy", "stale-copy", "upgrade-08-00000000000000ab",
                           "upgrade-7-00000000000000ab"}));
}

TEST_F(StaleCopyTest, APowerCutNeitherForgesNorLosesEvidence) {
  for (int64_t n = 1;; ++n) {
    SCOPED_TRACE(n);
    Reset();
    const std::string copy = env_.ReadFile(kGeneration).value();
    env_.Inject({.nth = n, .power_off = true});
    const bool finished =
        RecordMemberStart(env_, paths_, {.member = kSelf, .build = "b", .expect_rollback = true})
            .ok();
    if (finished) env_.PowerOff();
    env_.PowerOn();
    EXPECT_EQ(Evidence(), "");
    EXPECT_TRUE(StartGuarded());
    ASSERT_OK(env_.WriteFile(kGeneration, copy));
    EXPECT_NE(Evidence(), "");
    if (finished) break;
  }
}

TEST(StaleCopyStartTest, IsRefusedWithTheRemedy) {
  MemberHarness member;
  member.OpenAndWaitReady();
  const std::string evidence = absl::StrCat(
      "/data/upgrade-1-", absl::Hex(member.server->member_id().value(), absl::kZeroPad16));
  member.Stop();
  ASSERT_OK(member.env.WriteFile(evidence, ""));
  const Status refusal = member.Open();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("delete " + evidence + " "));
  EXPECT_TRUE(IsOwnDamage(refusal));  // --auto-join replaces such a member.
  ASSERT_OK(member.env.RemoveFile(evidence));
  member.OpenAndWaitReady();
}

TEST(StaleCopyStartTest, AMemberThatNeverHadALeaderIsNoCopy) {
  MemberHarness member;
  ASSERT_OK(member.Open());
  member.Crash();
  ASSERT_OK(member.env.WriteFile("/data/stale-copy", ""));
  EXPECT_OK(member.Open());
}

}  // namespace
}  // namespace kvorum::server
