#include "base/files/durable_dirs.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum {
namespace {

TEST(ParentDirTest, ReturnsTheParentOfAPath) {
  EXPECT_EQ(ParentDir("/a/b"), "/a");
  EXPECT_EQ(ParentDir("/a/b//"), "/a");
  EXPECT_EQ(ParentDir("/a"), "/");
  EXPECT_EQ(ParentDir("/"), "/");
  EXPECT_EQ(ParentDir("a"), ".");
  EXPECT_EQ(ParentDir("a/b"), "a");
}

TEST(CreateDurableDirsTest, AllDirectoriesSurvivePowerLoss) {
  FaultEnv env;
  ASSERT_OK(CreateDurableDirs(env, "/data/member/wal"));
  ASSERT_OK(CreateDurableDirs(env, "/data/member/snap/"));
  env.Crash({});
  EXPECT_TRUE(env.Exists("/data/member/wal"));
  EXPECT_TRUE(env.Exists("/data/member/snap"));
}

TEST(CreateDurableDirsTest, ReportsErrors) {
  FaultEnv env;
  env.Inject({.op = FaultEnv::Op::kSyncDir, .path_part = "data"});
  EXPECT_FALSE(CreateDurableDirs(env, "/data/member").ok());
}

// This happens with a relative --data-dir after `sudo -u kvorum` in root's home directory.
TEST(CreateDurableDirsTest, FailsIfTheWorkingDirectoryIsInaccessible) {
  FaultEnv env;
  const Status denied = absl::InternalError("Permission denied");
  env.FailFromNthCall(FaultEnv::Op::kInspect, 1, denied);
  env.FailFromNthCall(FaultEnv::Op::kCreateDir, 1, denied);
  EXPECT_EQ(CreateDurableDirs(env, "default.etcd/member"), denied);
}

}  // namespace
}  // namespace kvorum
