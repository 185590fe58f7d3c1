// Tests deploy/backup/kvorum-backup against a member, with the stock etcdctl.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <filesystem>
#include <fstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;
using ::testing::Not;
using ::testing::SizeIs;

class BackupTest : public ::testing::Test {
 protected:
  void SetUp() override {
    Settings("export ETCDCTL_ENDPOINTS=" + member_.endpoint() + "\nBACKUP_KEEP_DAYS=7\n" +
             "BACKUP_KEEP_AT_LEAST=2\n");
  }
  void Settings(const std::string& text) {
    std::ofstream(dir_.path() + "/settings") << "BACKUP_DIR=" << backups() << "\n" << text;
  }
  std::string backups() const { return dir_.path() + "/backups"; }
  CommandResult Backup(const std::vector<std::string>& env = {}) {
    return RunCommand({KVORUM_SOURCE_DIR "/deploy/backup/kvorum-backup", dir_.path() + "/settings"},
                      env);
  }
  // Creates a file that looks like a backup made `days` days ago.
  std::string Old(int days) {
    std::string name = "kvorum-2020010" + std::to_string(9 - days / 10) + "T000000Z.tar.gz";
    fs::create_directories(backups());
    std::ofstream(backups() + "/" + name) << "old";
    fs::last_write_time(backups() + "/" + name,
                        fs::file_time_type::clock::now() - std::chrono::hours(24 * days));
    return name;
  }
  std::vector<std::string> Files() {
    std::vector<std::string> names;
    for (const auto& entry : fs::directory_iterator(backups())) {
      const std::string name = entry.path().filename().string();
      if (name != ".lock") names.push_back(name);
    }
    return names;
  }

  ScratchDir dir_;
  Member member_{{.data_dir = dir_.path() + "/data", .extra_args = {}}};
};

TEST_F(BackupTest, IsASnapshotOfTheClusterInATarFile) {
  ASSERT_EQ(member_.Etcdctl({"put", "a", "1"}).exit_code, 0);
  const CommandResult result = Backup();
  ASSERT_EQ(result.exit_code, 0) << result.err;
  EXPECT_THAT(result.out, HasSubstr("\"totalKey\":"));
  ASSERT_THAT(Files(), SizeIs(1));
  const std::string file = Files()[0];
  ASSERT_EQ(RunCommand({"tar", "-C", dir_.path(), "-xzf", backups() + "/" + file}).exit_code, 0);
  const std::string database = dir_.path() + "/" + file.substr(0, file.find('.')) + ".db";
  const CommandResult restored =
      RunCommand({"etcdctl", "snapshot", "restore", database, "--data-dir", dir_.path() + "/new"},
                 {"ETCDCTL_API=3"});
  EXPECT_EQ(restored.exit_code, 0) << restored.err;
}

TEST_F(BackupTest, DeletesOldBackupsButKeepsTheNewest) {
  const std::string oldest = Old(30);
  const std::string old = Old(20);
  const std::string recent = Old(3);
  ASSERT_EQ(Backup().exit_code, 0);
  EXPECT_THAT(Files(), SizeIs(2));
  EXPECT_THAT(Files(), Contains(recent));
  Settings("export ETCDCTL_ENDPOINTS=" + member_.endpoint() +
           "\nBACKUP_KEEP_DAYS=0\nBACKUP_KEEP_AT_LEAST=9\n");
  Old(30);
  ASSERT_EQ(Backup().exit_code, 0);
  EXPECT_THAT(Files(), Contains(oldest));
}

TEST_F(BackupTest, AFailedRunDeletesNothingAndLeavesNothing) {
  const std::string old = Old(30);
  member_.process().Signal(SIGKILL);
  member_.process().Wait();
  const CommandResult result = Backup();
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("kvorum-backup: no healthy member"));
  EXPECT_THAT(Files(), ElementsAre(old));
}

TEST_F(BackupTest, SettingsAreDataAndNotShellCode) {
  ASSERT_EQ(member_.Etcdctl({"user", "add", "root:Xy$7&kq9"}).exit_code, 0);
  ASSERT_EQ(member_.Etcdctl({"auth", "enable"}).exit_code, 0);
  const std::string odd = dir_.path() + "/a&b [1]: c\\t";
  Settings("ETCDCTL_ENDPOINTS = " + member_.endpoint() +
           " \r\nETCDCTL_USER=root:Xy$7&kq9\r\nBACKUP_DIR='" + odd + "'\r\n");
  const CommandResult result = Backup();
  ASSERT_EQ(result.exit_code, 0) << result.err;
  EXPECT_THAT(result.out, HasSubstr("saved " + odd + "/kvorum-"));

  Settings("A=$(touch " + dir_.path() + "/ran)\nBACKUP_KEEP_AT_LEAST=0\n");
  const CommandResult rejected = Backup();
  EXPECT_EQ(rejected.exit_code, 2);
  EXPECT_THAT(rejected.err, HasSubstr("/settings:2: "));
  EXPECT_FALSE(fs::exists(dir_.path() + "/ran"));
}

TEST_F(BackupTest, DeletesOnlyItsOwnFiles) {
  const std::vector<std::string> foreign = {"kvorum-0-keep.tar.gz", ".new.settings"};
  Old(10);
  for (const std::string& name : foreign) {
    fs::rename(backups() + "/" + Old(30), backups() + "/" + name);
  }
  const std::string expired = Old(30);
  fs::create_directory(backups() + "/.new.aB3dE6");
  ASSERT_EQ(Backup().exit_code, 0);
  EXPECT_THAT(Files(),
              AllOf(IsSupersetOf(foreign), Not(Contains(expired)), Not(Contains(".new.aB3dE6"))));

  fs::remove(backups() + "/.lock");
  fs::create_symlink(foreign[0], backups() + "/.lock");
  EXPECT_THAT(Backup().err, HasSubstr(".lock is a symbolic link"));
  EXPECT_EQ(fs::file_size(backups() + "/" + foreign[0]), 3u);
}

TEST_F(BackupTest, AMissingOrWrongHashIsAnError) {
  // This etcdctl damages each snapshot after it has saved it.
  const std::string wrapper = dir_.path() + "/etcdctl";
  std::ofstream(wrapper) << R"(#!/bin/sh
PATH=${PATH#*:} etcdctl "$@" || exit
if [ "$2" = save ]; then truncate -s -32 "$3" && truncate -s "+$ZEROS" "$3"; fi
)";
  fs::permissions(wrapper, fs::perms::owner_all);
  const std::string path = "PATH=" + dir_.path() + ":" + std::getenv("PATH");
  const std::string old = Old(30);
  EXPECT_THAT(Backup({path, "ZEROS=0"}).err, HasSubstr("has no SHA-256 hash"));
  EXPECT_THAT(Backup({path, "ZEROS=32"}).err, HasSubstr("does not match its SHA-256 hash"));
  EXPECT_THAT(Files(), ElementsAre(old));
}

TEST_F(BackupTest, HelpListsTheSettings) {
  const CommandResult help =
      RunCommand({KVORUM_SOURCE_DIR "/deploy/backup/kvorum-backup", "--help"});
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_THAT(help.out, HasSubstr("BACKUP_KEEP_DAYS"));
}

TEST_F(BackupTest, RejectsInvalidSettings) {
  Settings("BACKUP_KEEP_AT_LEAST=0\n");
  EXPECT_THAT(Backup().err, HasSubstr("BACKUP_KEEP_AT_LEAST is '0'"));
  Settings("BACKUP_KEEP_DAYS=week\n");
  EXPECT_THAT(Backup().err, HasSubstr("BACKUP_KEEP_DAYS is 'week'"));
  EXPECT_EQ(RunCommand({KVORUM_SOURCE_DIR "/deploy/backup/kvorum-backup", "/nowhere"}).exit_code,
            2);
}

}  // namespace
}  // namespace kvorum::e2e
