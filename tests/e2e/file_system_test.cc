// A member on file systems other than a plain ext4 volume. Mounting them requires root.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/process.h"
#include "tests/e2e/small_disk.h"

namespace kvorum::e2e::file_system {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr char kCannotMount[] = "needs root, loop devices, mkfs and kernel support";

class FileSystemTest : public ::testing::Test {
 protected:
  void Start(const std::vector<std::string>& args = {}) {
    member_ = std::make_unique<Member>(Member::Options{.data_dir = data_dir_, .extra_args = args});
    client_ = std::make_unique<Client>(member_->endpoint());
  }
  void KillAndRestart() {
    member_->process().Signal(SIGKILL);
    ASSERT_EQ(member_->process().Wait(), 128 + SIGKILL) << member_->process().output();
    member_ = std::make_unique<Member>(Member::Options(member_->options()));
    client_ = std::make_unique<Client>(member_->endpoint());
  }
  // Copies the restore of a snapshot with the key "saved" to the data directory.
  void CopyRestore() {
    const std::string snapshot = dir_.path() + "/saved.db";
    const std::string restored = dir_.path() + "/restored";
    const Member source({.data_dir = dir_.path() + "/source"});
    ASSERT_EQ(source.Etcdctl({"put", "saved", "1"}).exit_code, 0);
    ASSERT_EQ(source.Etcdctl({"snapshot", "save", snapshot}).exit_code, 0);
    ASSERT_EQ(source.Etcdctl({"snapshot", "restore", snapshot, "--data-dir", restored}).exit_code,
              0);
    ASSERT_EQ(RunCommand({"cp", "-rT", "--sparse=always", restored, data_dir_}).exit_code, 0);
  }
  bool Put(const std::string& key, size_t bytes = 100) {
    return client_->Write({{key, {RandomBytes(&random_, bytes)}}}).has_value();
  }
  void ExpectWritesSurviveAKill() {
    ASSERT_TRUE(Comes([&] { return Put("last"); })) << member_->process().output();
    const auto before = client_->HashKv(0);
    ASSERT_TRUE(before);
    ASSERT_NO_FATAL_FAILURE(KillAndRestart());
    ASSERT_TRUE(Put("after restart"));
    const auto after = client_->HashKv(before->header().revision());
    ASSERT_TRUE(after);
    EXPECT_EQ(after->hash(), before->hash());
  }

  ScratchDir dir_;
  const std::string disk_dir_ = dir_.path() + "/disk";
  std::string data_dir_ = disk_dir_ + "/data";
  std::mt19937_64 random_ = SeededRandom();
  std::unique_ptr<Member> member_;
  std::unique_ptr<Client> client_;
};

TEST_F(FileSystemTest, StartsWhereNoBlocksAreReported) {
  for (const char* type : {"ramfs", "tmpfs"}) {
    SCOPED_TRACE(type);
    const SmallDisk disk(disk_dir_, 0, type);
    if (!disk.mounted()) GTEST_SKIP() << kCannotMount;
    Start();
    ExpectWritesSurviveAKill();
    member_.reset();
  }
}

// On ext4, the WAL's failed preallocation keeps all free space, so no file can be written after it.
TEST_F(FileSystemTest, ARestoredMemberStartsOnANearlyFullDisk) {
  SmallDisk disk(disk_dir_, {.type = "ext4", .bytes = 200 * kMiB, .mkfs_args = {"-m", "0"}});
  if (!disk.mounted()) GTEST_SKIP() << kCannotMount;
  ASSERT_NO_FATAL_FAILURE(CopyRestore());
  disk.LeaveFree(30 * kMiB);
  Start();
  EXPECT_THAT(member_->process().output(), ::testing::HasSubstr("space to preallocate the WAL"));
  EXPECT_EQ(member_->Etcdctl({"get", "saved"}).out, "saved\n1\n");
  member_.reset();
}

TEST_F(FileSystemTest, ARestoreOverAMemberRemovesItsStateFiles) {
  Start();
  member_.reset();
  const auto names = {"/member/BACKUP", "/member/COMPACTION", "/member/JOIN", "/member/REMOVED"};
  for (const char* name : names) ASSERT_TRUE(std::ofstream(data_dir_ + name) << "old");
  ASSERT_NO_FATAL_FAILURE(CopyRestore());
  Start();
  for (const char* name : names) EXPECT_FALSE(std::filesystem::exists(data_dir_ + name)) << name;
}

TEST_F(FileSystemTest, StartsOnSixteenKibSectors) {
  const SmallDisk disk(disk_dir_, {.type = "xfs",
                                   .bytes = 400 * kMiB,
                                   .sector_bytes = 16384,
                                   .mkfs_args = {"-b", "size=16384"}});
  if (!disk.mounted()) GTEST_SKIP() << kCannotMount;
  Start();
  ExpectWritesSurviveAKill();
}

TEST_F(FileSystemTest, StartsOnMountPointsThatHoldLostAndFound) {
  data_dir_ = disk_dir_;
  const std::string wal_dir = dir_.path() + "/wal";
  const SmallDisk data(data_dir_, 200 * kMiB);
  const SmallDisk wal(wal_dir, 200 * kMiB);
  if (!data.mounted() || !wal.mounted()) GTEST_SKIP() << kCannotMount;
  for (const std::string& dir : {data_dir_, wal_dir}) {
    std::filesystem::create_directory(dir + "/lost+found");
  }
  Start({"--wal-dir=" + wal_dir});
  ExpectWritesSurviveAKill();
  EXPECT_TRUE(std::filesystem::exists(wal_dir + "/lost+found"));
  EXPECT_THAT(member_->process().output(), ::testing::Not(::testing::HasSubstr("lost+found")));
}

TEST_F(FileSystemTest, SurvivesAFullBtrfs) {
  SmallDisk disk(disk_dir_, {.type = "btrfs", .bytes = 400 * kMiB});
  if (!disk.mounted()) GTEST_SKIP() << kCannotMount;
  Start();
  ASSERT_TRUE(Put("first"));
  // Deletes are admitted on a full disk, and each one rewrites the WAL's last block. The disk is
  // filled repeatedly, because the member frees its spare segment first.
  bool waiting = false;
  for (int round = 0; round < 50 && !waiting; ++round) {
    disk.Fill();
    member_->Etcdctl({"--command-timeout=1s", "del", "absent"});
    ASSERT_TRUE(client_->Status()) << member_->process().output();
    waiting = member_->process().WaitForOutput(
        "not enough disk space to write the WAL; waiting for free space", std::chrono::seconds(0));
  }
  ASSERT_TRUE(waiting) << member_->process().output();
  EXPECT_TRUE(client_->ReadAll(0));
  disk.Clear();
  ExpectWritesSurviveAKill();
}

// ext2 has no fallocate, so its WAL segments are sparse, as they are on ZFS.
TEST_F(FileSystemTest, KeepsSpaceForACompactionOnAWalDiskWithoutFallocate) {
  SmallDisk disk(disk_dir_, {.type = "ext2", .bytes = 40 * kMiB, .mkfs_args = {"-m", "0"}});
  if (!disk.mounted()) GTEST_SKIP() << kCannotMount;
  data_dir_ = dir_.path() + "/data";
  Start({"--wal-dir=" + disk_dir_ + "/wal"});
  for (int i = 0; i < 100 && Put("key", kMiB / 2); ++i) {
  }
  ASSERT_TRUE(member_->process().WaitForOutput("disk space is low")) << member_->process().output();
  EXPECT_TRUE(client_->Compact(3, /*physical=*/false).ok());
}

}  // namespace
}  // namespace kvorum::e2e::file_system
