#include "base/files/unsynced_env.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

// These syncs fail on the real file system, so their success shows that they were skipped.
TEST(UnsyncedEnvTest, SkipsSyncs) {
  EXPECT_FALSE(PosixEnv().SyncDir("/no/such/directory").ok());
  EXPECT_OK(UnsyncedEnv().SyncDir("/no/such/directory"));
  const auto sync_of_a_device = [](Env& env) {
    const auto file = env.Open("/dev/null", OpenMode::kReadWrite);
    EXPECT_OK(file);
    return std::pair((*file)->Sync().ok(), (*file)->SyncData().ok());
  };
  EXPECT_EQ(sync_of_a_device(PosixEnv()), std::pair(false, false));
  EXPECT_EQ(sync_of_a_device(UnsyncedEnv()), std::pair(true, true));
}

TEST(UnsyncedEnvTest, UsesTheRealFileSystem) {
  const TempDir dir;
  Env& env = UnsyncedEnv();
  ASSERT_OK(env.CreateDirs(dir / "a/b"));
  ASSERT_OK(env.WriteFile(dir / "a/b/f", "text"));
  EXPECT_EQ(*PosixEnv().ReadFile(dir / "a/b/f"), "text");
  ASSERT_OK(env.Rename(dir / "a/b/f", dir / "a/b/g"));
  EXPECT_EQ(env.List(dir / "a/b")->size(), 1u);
  ASSERT_OK_AND_ASSIGN(const auto file, env.Open(dir / "a/b/g", OpenMode::kReadWrite));
  ASSERT_OK(file->TryLock());
  ASSERT_OK_AND_ASSIGN(const auto other, PosixEnv().Open(dir / "a/b/g", OpenMode::kReadWrite));
  EXPECT_CODE(kFailedPrecondition, other->TryLock());
  ASSERT_OK(env.RemoveAll(dir / "a"));
  EXPECT_FALSE(PosixEnv().Exists(dir / "a"));
}

}  // namespace
}  // namespace kvorum
