#include "base/files/copy_file.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum {
namespace {

TEST(MoveFileTest, KeepsOneCompleteCopyAtEveryStepAcrossFileSystems) {
  for (int64_t step = 1;; ++step) {
    FaultEnv env;
    ASSERT_OK(env.CreateDirs("/a"));
    ASSERT_OK(env.CreateDirs("/b"));
    ASSERT_OK(env.WriteFile("/a/db", "contents"));
    env.SyncEverything();
    env.FailNthCall(FaultEnv::Op::kRename, 1, absl::InternalError("Invalid cross-device link"));
    env.FailFromNthCall(FaultEnv::Op::kAny, step, absl::InternalError("power cut"));
    const bool moved = MoveFile(env, "/a/db", "/b/db").ok();
    EXPECT_EQ(env.Exists("/a/db"), !moved);
    env.Crash();
    const std::string survivor = moved || env.Exists("/b/db") ? "/b/db" : "/a/db";
    EXPECT_EQ(env.ReadFile(survivor).value_or(""), "contents") << "step " << step;
    if (moved) break;
    ASSERT_LT(step, 20);
  }
}

TEST(MoveFileTest, KeepsOneNameWhicheverDirectoryReachesTheDisk) {
  for (int64_t trial = 0; trial < 200; ++trial) {
    FaultEnv env;
    ASSERT_OK(env.CreateDirs("/a"));
    ASSERT_OK(env.CreateDirs("/b"));
    ASSERT_OK(env.WriteFile("/a/db", "contents"));
    ASSERT_OK(env.Link("/a/db", "/b/db.tmp"));  // left by an interrupted move
    env.SyncEverything();
    env.FailFromNthCall(FaultEnv::Op::kAny, 1 + trial % 8, absl::InternalError("power cut"));
    MoveFile(env, "/a/db", "/b/db").IgnoreError();
    env.Crash({.names = Unsynced::kPrefixKept, .seed = static_cast<uint64_t>(trial)});
    const std::string survivor = env.Exists("/b/db") ? "/b/db" : "/a/db";
    EXPECT_EQ(env.ReadFile(survivor).value_or(""), "contents") << "trial " << trial;
  }
}

}  // namespace
}  // namespace kvorum
