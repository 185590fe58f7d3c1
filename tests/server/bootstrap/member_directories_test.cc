#include "server/bootstrap/member_directories.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

class MemberDirectoriesTest : public ::testing::Test {
 protected:
  MemberDirectoriesTest() {
    for (const char* path : {"data/member/snap", "data/member/store-0", "data/audit", "wal"}) {
      CHECK_OK(directories_.env().CreateDirs(dir_ / path));
    }
  }
  void Hold(const std::string& path, OpenMode mode) {
    CHECK_OK(PosixEnv().WriteFile(dir_ / path, ""));
    files_.push_back(*directories_.env().Open(dir_ / path, mode));
  }
  // Returns the subject of the condition, or "" if there is none.
  std::string LossAfterRemoving(const std::string& path) {
    std::filesystem::remove_all(dir_ / path);
    return directories_.FindLoss().value_or(Condition()).subject;
  }

  const TempDir dir_;
  MemberDirectories directories_{{.data = dir_ / "data/",
                                  .member = dir_ / "data/member",
                                  .wal = dir_ / "wal/",
                                  .snap = dir_ / "data/member/snap"}};
  std::vector<std::unique_ptr<File>> files_;
};

TEST_F(MemberDirectoriesTest, NamesTheLostDirectory) {
  EXPECT_EQ(LossAfterRemoving("wal"), "wal");
  EXPECT_EQ(LossAfterRemoving("data/member/snap"), "snap");
  EXPECT_EQ(LossAfterRemoving("data/member"), "data");
}

TEST_F(MemberDirectoriesTest, ReportsOnlyTheFilesThatARestartNeeds) {
  Hold("wal/released.wal", OpenMode::kRead);
  Hold("wal/0.tmp", OpenMode::kReadWrite);
  Hold("data/member/LOCK", OpenMode::kReadWrite);
  EXPECT_FALSE(directories_.HasOpenData());
  Hold("wal/tail.wal", OpenMode::kReadWrite);
  Hold("data/member/store-0/000007.sst", OpenMode::kRead);
  EXPECT_TRUE(directories_.HasOpenData());
  EXPECT_EQ(LossAfterRemoving("wal/released.wal"), "");
  EXPECT_EQ(LossAfterRemoving("wal/0.tmp"), "");
  EXPECT_EQ(LossAfterRemoving("data/member/LOCK"), "");
  EXPECT_EQ(LossAfterRemoving("wal/tail.wal"), "wal");
  EXPECT_EQ(LossAfterRemoving("data/member/store-0/000007.sst"), "data");
}

TEST_F(MemberDirectoriesTest, OnlyADeletedMemberDirectoryCountsAsRecreated) {
  EXPECT_FALSE(directories_.IsMemberDirRecreated());
  std::filesystem::rename(dir_ / "data/member", dir_ / "moved");
  std::filesystem::create_directory(dir_ / "data/member");
  EXPECT_FALSE(directories_.IsMemberDirRecreated());
  std::filesystem::remove_all(dir_ / "moved");
  EXPECT_TRUE(directories_.IsMemberDirRecreated());
  // `kubeadm reset` must leave the data directory empty.
  std::filesystem::remove(dir_ / "data/member");
  EXPECT_FALSE(directories_.IsMemberDirRecreated());
}

TEST_F(MemberDirectoriesTest, OnlyTheSameInodesCountAsReturned) {
  namespace fs = std::filesystem;
  Hold("wal/tail.wal", OpenMode::kReadWrite);
  fs::rename(dir_ / "wal", dir_ / "moved");
  EXPECT_FALSE(directories_.HaveReturned());
  fs::copy(dir_ / "moved", dir_ / "copy");
  // The link to itself cannot be resolved, which proves neither a loss nor a return.
  for (const std::string target : {"copy", "wal", "moved"}) {
    fs::remove(dir_ / "wal");
    fs::create_symlink(dir_ / target, dir_ / "wal");
    EXPECT_EQ(directories_.HaveReturned(), target == "moved") << target;
  }
  fs::rename(dir_ / "copy/tail.wal", dir_ / "wal/tail.wal");
  EXPECT_FALSE(directories_.HaveReturned());
  files_.clear();
  EXPECT_FALSE(directories_.HaveReturned()) << "closing a lost file does not bring it back";
}

TEST_F(MemberDirectoriesTest, FindsTheTracesOfOtherProcesses) {
  Hold("data/member/LOCK", OpenMode::kReadWrite);
  ASSERT_OK(PosixEnv().WriteFile(dir_ / "data/member/snap/db", ""));
  EXPECT_FALSE(directories_.CheckUnusedByOthers().ok());
  std::filesystem::remove(dir_ / "data/member/snap/db");
  EXPECT_OK(directories_.CheckUnusedByOthers());
  std::filesystem::remove(dir_ / "data/member/LOCK");
  ASSERT_OK(PosixEnv().WriteFile(dir_ / "data/member/LOCK", ""));
  EXPECT_FALSE(directories_.CheckUnusedByOthers().ok());
}

TEST_F(MemberDirectoriesTest, TheAuditDirectoryMayBeRecreated) {
  Hold("data/audit/audit.log", OpenMode::kReadWrite);
  EXPECT_EQ(LossAfterRemoving("data/audit"), "");
  EXPECT_OK(directories_.env().CreateDirs(dir_ / "data/audit"));
  EXPECT_OK(directories_.env().WriteFile(dir_ / "data/audit/audit.log", "record"));
}

}  // namespace
}  // namespace kvorum::server
