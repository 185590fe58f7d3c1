#include "mvcc/backend/directory/store_dir.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "mvcc/backend/directory/store_version.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::mvcc {
namespace {

// Uses the real file system, because FaultEnv has no symbolic links.
class StoreDirTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  void SetUp() override {
    ASSERT_OK(env_.CreateDirs(options_.member_dir));
    CreateAndPublish(0);
  }
  void CreateAndPublish(uint64_t n) {
    ASSERT_OK_AND_ASSIGN(const auto backend, CreateStoreDir(options_, n));
    ASSERT_OK(backend->Commit({.index = Index(n + 7), .term = Term(1)}, {}));
    ASSERT_OK(backend->Flush());
    ASSERT_OK(PublishStoreDir(env_, options_.member_dir, n));
  }
  std::string Path(std::string_view name) { return JoinPath(options_.member_dir, name); }
  Names List() { return *env_.List(options_.member_dir); }
  std::string OpenError() { return std::string(OpenStoreDir(options_).status().message()); }
  void MoveStoreToOtherVolume() {
    ASSERT_OK(env_.Rename(Path("store-0"), dir_ / "volume"));
    std::filesystem::create_symlink(dir_ / "volume", Path("store-0"));
  }

  const TempDir dir_;
  Env& env_ = PosixEnv();
  const StoreDirOptions options_{
      .env = &env_, .member_dir = dir_ / "member", .identity = {ClusterId(1), MemberId(2)}};
};

TEST_F(StoreDirTest, NameFileWithAFlippedBitIsReportedAndNothingIsRemoved) {
  const std::string good = "store-0\n";
  std::vector<std::string> contents = {"", "store-", std::string(8, '\0')};
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    contents.push_back(good);
    contents.back()[bit / 8] ^= static_cast<char>(1 << bit % 8);
  }
  for (const std::string& content : contents) {
    SCOPED_TRACE(content);
    ASSERT_OK(env_.WriteFile(Path("STORE"), content));
    RemoveStaleStoreDirs(env_, options_.member_dir).IgnoreError();
    EXPECT_THAT(OpenError(), ::testing::AllOf(::testing::HasSubstr(Path("STORE")),
                                              ::testing::HasSubstr("found: store-0. Write")));
    ASSERT_EQ(List(), (Names{"STORE", "store-0"}));
  }
}

TEST(RemoveStoreTreeTest, InterruptedRemovalOfAnImportLeavesNoAppliedIndex) {
  FaultEnv env;
  ASSERT_OK(env.CreateDirs("/member"));
  {
    ASSERT_OK_AND_ASSIGN(const auto backend,
                         CreateStoreDir({.env = &env, .member_dir = "/member"}, 1));
    ASSERT_OK(backend->Commit({.index = Index(1), .term = Term(1)}, {}));
    ASSERT_OK(backend->Flush());
  }
  env.FailNthCall(FaultEnv::Op::kRemove, 2, absl::InternalError("killed"));
  EXPECT_FALSE(RemoveStoreTree(env, "/member/store-1").ok());
  EXPECT_EQ(HighestIndexInSstFiles(env, "/member/store-1").value(), Index(0));
}

TEST_F(StoreDirTest, OnlyExactNamesAreStale) {
  for (const char* name : {"store-0.bak", "store-00", "store-5", "store-old"}) {
    ASSERT_OK(env_.CreateDir(Path(name)));
  }
  ASSERT_OK(env_.CreateDir(dir_ / "outside"));
  ASSERT_OK(env_.WriteFile(dir_ / "outside/f", "precious"));
  std::filesystem::create_symlink(dir_ / "outside", Path("store-0.old"));
  std::filesystem::create_symlink(dir_ / "outside", Path("store-6"));
  EXPECT_OK(RemoveStaleStoreDirs(env_, options_.member_dir));
  EXPECT_EQ(List(),
            (Names{"STORE", "store-0", "store-0.bak", "store-0.old", "store-00", "store-old"}));
  EXPECT_TRUE(env_.Exists(dir_ / "outside/f"));
}

TEST_F(StoreDirTest, SymlinkedStoreOpensAndItsFilesSurviveItsReplacement) {
  MoveStoreToOtherVolume();
  ASSERT_OK(RemoveStaleStoreDirs(env_, options_.member_dir));
  EXPECT_EQ(OpenError(), "");
  CreateAndPublish(9);
  EXPECT_OK(RemoveStaleStoreDirs(env_, options_.member_dir));
  EXPECT_EQ(List(), (Names{"STORE", "store-9"}));
  EXPECT_TRUE(env_.Exists(dir_ / "volume/CURRENT"));
}

TEST_F(StoreDirTest, UnmountedVolumeIsReported) {
  MoveStoreToOtherVolume();
  ASSERT_OK(env_.Rename(dir_ / "volume", dir_ / "unmounted"));
  EXPECT_THAT(OpenError(), ::testing::HasSubstr(Path("store-0") + " is a symbolic link"));
}

TEST_F(StoreDirTest, TargetOfTheCurrentSymlinkIsNotStale) {
  std::filesystem::create_symlink("store-0", Path("store-1"));
  ASSERT_OK(PublishStoreDir(env_, options_.member_dir, 1));
  ASSERT_OK(RemoveStaleStoreDirs(env_, options_.member_dir));
  EXPECT_EQ(OpenError(), "");
}

TEST_F(StoreDirTest, NewStoreUsesASymlinkToAnEmptyDirectory) {
  ASSERT_OK(env_.CreateDir(dir_ / "volume"));
  std::filesystem::create_symlink(dir_ / "volume", Path("store-1"));
  CreateAndPublish(1);
  EXPECT_TRUE(env_.Exists(dir_ / "volume/CURRENT"));
}

TEST_F(StoreDirTest, StoreWithAppliedEntriesIsKeptWhenTheNameFileIsLost) {
  ASSERT_OK(env_.RemoveFile(Path("STORE")));
  ASSERT_OK(CreateStoreDir(options_, 0));
  EXPECT_EQ(List(), (Names{"store-0", "store-0.orphaned"}));
  // The new store has applied nothing, so it is not worth keeping.
  ASSERT_OK(CreateStoreDir(options_, 0));
  EXPECT_EQ(List(), (Names{"store-0", "store-0.orphaned"}));
}

}  // namespace
}  // namespace kvorum::mvcc
