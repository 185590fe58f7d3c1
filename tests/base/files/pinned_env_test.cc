#include "base/files/pinned_env.h"

#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"
#include "tests/testing/tree_state.h"

namespace kvorum {
namespace {

class PinnedEnvTest : public ::testing::Test {
 protected:
  using Cause = PinnedEnv::Loss::Cause;

  PinnedEnvTest() {
    for (const char* volume : {"ours", "theirs"}) {
      CHECK_OK(PosixEnv().CreateDirs(dir_ / volume + "/sub/empty"));
      CHECK_OK(PosixEnv().WriteFile(dir_ / volume + "/sub/file", volume));
    }
  }
  // Moves `path` to "moved", and `replacement` to `path`.
  void Swap(const std::string& path, const std::string& replacement) {
    std::filesystem::rename(dir_ / path, dir_ / "moved");
    std::filesystem::rename(dir_ / replacement, dir_ / path);
  }
  // Runs every kind of operation under `sub`, and checks that none changes the tree at `other`.
  void ExpectStaysOutOf(const std::string& other, const std::string& sub) {
    const auto before = TreeState(other);
    EXPECT_EQ(env_.ReadFile(sub + "/file").value_or(""), "ours");
    EXPECT_OK(env_.WriteFile(sub + "/new", "x"));
    EXPECT_OK(env_.Rename(sub + "/new", sub + "/file"));
    EXPECT_OK(env_.Link(sub + "/file", sub + "/link"));
    EXPECT_OK(env_.CreateDir(sub + "/made"));
    EXPECT_OK(env_.RemoveFile(sub + "/file"));
    EXPECT_OK(env_.RemoveDir(sub + "/empty"));
    EXPECT_OK(env_.SyncDir(sub));
    EXPECT_OK(env_.FreeBytes(sub + "/link"));
    EXPECT_EQ(*env_.List(sub), (std::vector<std::string>{"link", "made"}));
    EXPECT_EQ(TreeState(other), before);
  }
  std::optional<PinnedEnv::Loss> FindLoss() {
    return env_.FindLoss([](const std::string&, PinnedEnv::Held) { return true; });
  }
  void ExpectLoss(const std::string& path, Cause cause) {
    const std::optional<PinnedEnv::Loss> loss = FindLoss();
    ASSERT_TRUE(loss);
    EXPECT_EQ(loss->path, NormalizePath(dir_ / path));
    EXPECT_EQ(loss->cause, cause);
  }

  const TempDir dir_;
  const std::string sub_ = dir_ / "ours/sub";
  PinnedEnv env_{[](const std::string& dir) { return dir.find("/unpinned") == std::string::npos; }};
};

TEST_F(PinnedEnvTest, StaysInADirectoryThatIsSwapped) {
  ASSERT_OK(env_.Stat(sub_));
  Swap("ours/sub", "theirs/sub");
  ExpectStaysOutOf(sub_, sub_);
  ExpectLoss("ours/sub", Cause::kReplaced);
}

TEST_F(PinnedEnvTest, StaysInADirectoryWhoseParentIsSwapped) {
  ASSERT_OK(env_.Stat(dir_ / "ours"));
  Swap("ours", "theirs");
  ExpectStaysOutOf(dir_ / "ours", dir_ / "./ours//sub");
  ExpectLoss("ours", Cause::kReplaced);
}

TEST_F(PinnedEnvTest, StaysInTheFirstTargetOfASymlink) {
  std::filesystem::create_symlink("ours/sub", dir_ / "link");
  EXPECT_TRUE(env_.Stat(dir_ / "link")->is_symlink);
  std::filesystem::remove(dir_ / "link");
  std::filesystem::create_symlink(sub_, dir_ / "link");
  EXPECT_FALSE(FindLoss()) << "the link still leads to the same directory";
  std::filesystem::remove(dir_ / "link");
  std::filesystem::create_symlink("theirs/sub", dir_ / "link");
  ExpectStaysOutOf(dir_ / "theirs", dir_ / "link");
  ExpectLoss("link", Cause::kReplaced);
}

TEST_F(PinnedEnvTest, NeverUsesTheSuccessorOfADeletedDirectory) {
  ASSERT_OK(env_.Stat(sub_));
  std::filesystem::remove_all(sub_);
  ExpectLoss("ours/sub", Cause::kDeleted);
  EXPECT_CODE(kAlreadyExists, env_.CreateDir(sub_));
  std::filesystem::rename(dir_ / "theirs/sub", sub_);
  const auto before = TreeState(sub_);
  EXPECT_CODE(kNotFound, env_.WriteFile(sub_ + "/file", "x"));
  EXPECT_CODE(kNotFound, env_.RemoveFile(sub_ + "/file"));
  EXPECT_CODE(kInternal, env_.RemoveAll(sub_));
  EXPECT_CODE(kInternal, env_.Rename(sub_, dir_ / "elsewhere"));
  EXPECT_EQ(TreeState(sub_), before);
}

TEST_F(PinnedEnvTest, FollowsItsOwnRenamesAndRemovals) {
  ASSERT_OK(env_.CreateDir(dir_ / "wal.tmp"));
  ASSERT_OK_AND_ASSIGN(const auto file, env_.Open(dir_ / "wal.tmp/0", OpenMode::kCreateNew));
  ASSERT_OK(env_.Rename(dir_ / "wal.tmp", dir_ / "wal"));
  EXPECT_CODE(kNotFound, env_.Stat(dir_ / "wal.tmp"));
  ASSERT_OK(env_.RemoveAll(sub_));
  ASSERT_OK(env_.CreateDir(sub_));
  EXPECT_OK(env_.WriteFile(sub_ + "/file", "x"));
  EXPECT_FALSE(FindLoss());
  std::filesystem::remove(dir_ / "wal/0");
  ExpectLoss("wal/0", Cause::kMissing);
  ASSERT_OK(PosixEnv().WriteFile(dir_ / "wal/0", "a copy"));
  ExpectLoss("wal/0", Cause::kReplaced);
  ASSERT_OK(file->Close());
  EXPECT_FALSE(FindLoss());
}

TEST_F(PinnedEnvTest, ResolvesOtherDirectoriesAtEachUse) {
  const std::string path = dir_ / "unpinned";
  ASSERT_OK(env_.CreateDir(path));
  ASSERT_OK(env_.WriteFile(path + "/file", "x"));
  Swap("unpinned", "theirs/sub");
  EXPECT_EQ(*env_.ReadFile(path + "/file"), "theirs");
  EXPECT_FALSE(FindLoss());
}

TEST_F(PinnedEnvTest, AFailedCheckProvesNothing) {
  ASSERT_OK(env_.Stat(sub_));
  std::filesystem::rename(sub_, dir_ / "moved");
  std::filesystem::create_symlink("sub", sub_);  // Resolving this fails with ELOOP.
  EXPECT_FALSE(FindLoss());
}

TEST_F(PinnedEnvTest, APathOutOfADeletedWorkingDirectoryIsNoLoss) {
  const std::filesystem::path original = std::filesystem::current_path();
  std::filesystem::current_path(sub_ + "/empty");
  PinnedEnv env([](const std::string&) { return true; });
  EXPECT_OK(env.List("../../../theirs"));
  std::filesystem::current_path(original);
  std::filesystem::remove(sub_ + "/empty");
  const auto is_data = [](const std::string& path, PinnedEnv::Held) {
    return path.ends_with("theirs");
  };
  EXPECT_FALSE(env.FindLoss(is_data));
  std::filesystem::rename(dir_ / "theirs", dir_ / "moved");
  EXPECT_TRUE(env.FindLoss(is_data));
}

TEST_F(PinnedEnvTest, ConcurrentChangesOfItsOwnAreNoLoss) {
  std::atomic<bool> done = false;
  std::thread changer([&] {
    for (int i = 0; i < 500; ++i) {
      const std::string name = sub_ + "/" + std::to_string(i);
      EXPECT_OK(env_.CreateDir(name + ".tmp"));
      const auto file = env_.Open(name + ".tmp/file", OpenMode::kCreateNew);
      EXPECT_OK(env_.Rename(name + ".tmp", name));
      EXPECT_OK(env_.Rename(name + "/file", name + "/renamed"));
      EXPECT_OK(env_.RemoveAll(name));
    }
    done = true;
  });
  std::optional<PinnedEnv::Loss> loss;
  while (!done && !loss) loss = FindLoss();
  changer.join();
  EXPECT_FALSE(loss) << loss->ToString();
}

TEST(NormalizePathTest, KeepsOnlyWhatChangesTheMeaning) {
  EXPECT_EQ(NormalizePath("//a/./b//"), "/a/b");
  EXPECT_EQ(NormalizePath("./a/../b"), "a/../b");
  EXPECT_EQ(NormalizePath("./"), ".");
  EXPECT_EQ(NormalizePath("/."), "/");
  EXPECT_TRUE(IsAtOrUnder("a/b", "."));
  EXPECT_FALSE(IsAtOrUnder("/a", "."));
  EXPECT_FALSE(IsAtOrUnder("/wal.tmp", "/wal"));
}

}  // namespace
}  // namespace kvorum
