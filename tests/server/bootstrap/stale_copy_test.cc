#include "server/bootstrap/stale_copy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "server/bootstrap/etcd_files.h"
#include "server/exit_on_corruption.h"
#include "tests/server/member_harness.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::server {
namespace {

class StaleCopyTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;
  static constexpr char kGeneration[] = "/data/member/GENERATION";

  StaleCopyTest() { Reset(); }

  // Leaves a new member that build "a" has started.
  void Reset() {
    CHECK_OK(env_.RemoveAll(paths_.data));
    CHECK_OK(env_.CreateDirs(paths_.snap));
    EXPECT_FALSE(Start({.build = "a", .is_new = true}));
    env_.SyncEverything();
  }
  bool Start(const MemberStart& start) { return RecordMemberStart(env_, paths_, start).value(); }
  void Convert() {
    CHECK_OK(env_.CreateDirs("/data/member/etcd-original"));
    EXPECT_TRUE(Start({.build = "a", .follows_etcd = true}));
  }
  std::string Evidence() { return FindStaleCopyEvidence(env_, paths_).value().value_or(""); }
  Names List() { return env_.List(paths_.data).value(); }

  FaultEnv env_;
  const DataPaths paths_{.data = "/data",
                         .member = "/data/member",
                         .wal = "/data/member/wal",
                         .snap = "/data/member/snap"};
};

TEST_F(StaleCopyTest, ARestartLeavesNothingOutsideTheMemberDirectory) {
  EXPECT_FALSE(Start({.build = "a"}));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, Format1) {
  EXPECT_EQ(env_.ReadFile(kGeneration).value(), "kvorum generation 1\n1\na\n");
  ASSERT_OK(env_.WriteFile(kGeneration, "kvorum generation 1\n41\na\na later field\n"));
  EXPECT_FALSE(Start({.build = "a"}));
  EXPECT_TRUE(Start({.build = "b"}));
  EXPECT_EQ(List(), (Names{"member", "upgrade-42"}));
}

TEST_F(StaleCopyTest, DetectsACopyFromBeforeAnUpgrade) {
  ASSERT_TRUE(Start({.build = "b"}));
  const std::string copy = env_.ReadFile(kGeneration).value();
  ASSERT_TRUE(Start({.build = "c"}));
  EXPECT_EQ(Evidence(), "");
  // The copy also brings back the evidence of its own time.
  ASSERT_OK(env_.WriteFile(kGeneration, copy));
  ASSERT_OK(env_.WriteFile("/data/upgrade-2", ""));
  EXPECT_EQ(Evidence(), "/data/upgrade-3");
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(Evidence(), "/data/upgrade-3");
}

TEST_F(StaleCopyTest, DetectsACopyFromBeforeAConversion) {
  Convert();
  ASSERT_OK(env_.RemoveFile(kGeneration));
  EXPECT_EQ(Evidence(), "/data/upgrade-2");
}

TEST_F(StaleCopyTest, AnUpgradeSurvivesARestartUntilItIsComplete) {
  Convert();
  EXPECT_TRUE(Start({.build = "a"}));
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-2"}));
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, EtcdIsBlockedOnlyWithoutItsDatabase) {
  Convert();
  ASSERT_OK(env_.WriteFile("/data/member/snap/part", "bbolt"));
  ASSERT_OK(PublishEtcdDatabase(env_, paths_, "/data/member/snap/part", 7));
  EXPECT_EQ(List(), (Names{"member", "upgrade-2"}));
  ASSERT_OK(RemoveEtcdDatabase(env_, paths_));
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-2"}));
}

TEST_F(StaleCopyTest, ARecordedCopyStaysUntilTheMemberIsNew) {
  ASSERT_TRUE(Start({.build = "b"}));
  ASSERT_OK(RecordStaleCopy(env_, paths_));
  ASSERT_OK(CompleteUpgrade(env_, paths_));
  EXPECT_EQ(List(), (Names{"member", "proxy", "stale-copy"}));
  EXPECT_FALSE(Start({.build = "b", .is_new = true}));
  EXPECT_EQ(List(), Names{"member"});
}

TEST_F(StaleCopyTest, KeepsTheFilesOfOthers) {
  for (const char* path : {"/data/proxy", "/data/upgrade-7"}) {
    ASSERT_OK(env_.WriteFile(path, "an operator's file"));
  }
  ASSERT_OK(env_.WriteFile("/data/upgrade-08", ""));
  EXPECT_EQ(Evidence(), "");
  EXPECT_FALSE(Start({.build = "a", .is_new = true}));
  EXPECT_EQ(List(), (Names{"member", "proxy", "upgrade-08", "upgrade-7"}));
}

TEST_F(StaleCopyTest, APowerCutNeitherForgesNorLosesEvidence) {
  for (int64_t n = 1;; ++n) {
    SCOPED_TRACE(n);
    Reset();
    const std::string copy = env_.ReadFile(kGeneration).value();
    env_.Inject({.nth = n, .power_off = true});
    const bool finished = RecordMemberStart(env_, paths_, {.build = "b"}).ok();
    if (finished) env_.PowerOff();
    env_.PowerOn();
    EXPECT_EQ(Evidence(), "");
    EXPECT_TRUE(Start({.build = "b"}));
    ASSERT_OK(env_.WriteFile(kGeneration, copy));
    EXPECT_NE(Evidence(), "");
    if (finished) break;
  }
}

TEST(StaleCopyStartTest, IsRefusedWithTheRemedy) {
  MemberHarness member;
  member.OpenAndWaitReady();
  member.Stop();
  ASSERT_OK(member.env.WriteFile("/data/upgrade-1", ""));
  const Status refusal = member.Open();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("delete /data/upgrade-1 "));
  EXPECT_TRUE(IsOwnDamage(refusal));  // --auto-join replaces such a member.
  ASSERT_OK(member.env.RemoveFile("/data/upgrade-1"));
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
