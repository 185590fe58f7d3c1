// Checks that data directories written by earlier releases (see formats/write) open without loss,
// and that their continuous backups (see formats/write-backup) can be restored.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

const std::string kFormats = KVORUM_SOURCE_DIR "/tests/e2e/formats/";
// Replaces etcdctl's timeouts of 2 and 5 seconds, which a login can exceed on a busy host.
const std::string kLoginTimeout = "30s";

// Reruns each command of the transcript `before`, and returns the new transcript.
std::string QueryAgain(const std::string& before, const Member& member) {
  std::istringstream lines(before);
  std::string text;
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("$ ")) continue;
    text += line + "\n";
    text += RunCommand({"sh", "-c", line.substr(2) + " 2>&1 | grep -v -e '^{' -e RaftTerm"},
                       {"ETCDCTL_API=3", "ETCDCTL_ENDPOINTS=" + member.endpoint(),
                        "ETCDCTL_DIAL_TIMEOUT=" + kLoginTimeout,
                        "ETCDCTL_COMMAND_TIMEOUT=" + kLoginTimeout})
                .out;
  }
  return text;
}

// Runs etcdctl as the root user, or as nobody if `login` is false.
CommandResult AsRoot(const Member& member, std::vector<std::string> args, bool login = true) {
  if (login) args.emplace_back("--user=root:secret");
  args.insert(args.end(),
              {"--dial-timeout=" + kLoginTimeout, "--command-timeout=" + kLoginTimeout});
  return member.Etcdctl(args);
}

struct Format {
  const char* name;
  bool has_users = true;
  bool has_oversized_names = false;
};

class FormatTest : public ::testing::TestWithParam<Format> {};

// A snapshot file cannot hold a name that exceeds bbolt's key size, so it must stay deletable.
void ExpectOversizedNamesAreDeletable(const Member& member, const std::string& snapshot) {
  for (const std::string kind : {"user", "role"}) {
    EXPECT_THAT(AsRoot(member, {"snapshot", "save", snapshot}).err,
                HasSubstr("etcdctl " + kind + " delete"));
    EXPECT_EQ(AsRoot(member, {kind, "delete", std::string(32769, 'n')}).exit_code, 0);
  }
  EXPECT_EQ(AsRoot(member, {"snapshot", "save", snapshot}).exit_code, 0);
}

TEST_P(FormatTest, OpensAllDataOfAnEarlierRelease) {
  const ScratchDir dir;
  const std::string path = kFormats + GetParam().name;
  const bool login = GetParam().has_users;
  ASSERT_EQ(RunCommand({"tar", "-C", dir.path(), "-xJf", path + ".tar.xz"}).exit_code, 0);
  std::ifstream file(path + ".txt");
  const std::string before(std::istreambuf_iterator<char>(file), {});
  ASSERT_NE(before, "");
  const Member::Options options = {
      .data_dir = dir.path() + "/data",
      // Uses the same URLs as the earlier release, because they are part of the member's record.
      // The retention makes the member read member/COMPACTION.
      .extra_args = {"--advertise-client-urls=http://127.0.0.1:2379",
                     "--auto-compaction-retention=1000h"},
  };
  {
    Member member(options);
    EXPECT_EQ(QueryAgain(before, member), before);
    EXPECT_EQ(AsRoot(member, {"alarm", "disarm"}, login).exit_code, 0);
    EXPECT_EQ(AsRoot(member, {"put", "key/3", "written now"}, login).err, "");
    if (GetParam().has_oversized_names)
      ExpectOversizedNamesAreDeletable(member, dir.path() + "/db");
    member.process().Signal(SIGTERM);
    member.process().Wait();
    EXPECT_THAT(member.process().output(), Not(HasSubstr("ignored a state file")));
  }
  const Member again(options);
  EXPECT_EQ(AsRoot(again, {"get", "key/3", "--print-value-only"}, login).out, "written now\n");
}

// "1" and "1-users" are of the two commits of 0.1.0. Later releases propose no entry that etcd
// applies differently, so "0.2.0-differences" is "0.2.0" with such entries appended to its WAL: a
// reversed range, reordered permissions and oversized names. 0.2.0 gave its responses.
INSTANTIATE_TEST_SUITE_P(
    Formats, FormatTest,
    ::testing::Values(Format{.name = "1", .has_users = false}, Format{"1-users"},
                      Format{.name = "0.2.0-differences", .has_oversized_names = true},
                      Format{"0.2.0"}, Format{"0.3.0"}, Format{"0.4.0"}, Format{"0.5.0"}),
    [](const auto& info) { return "Number" + std::to_string(info.index); });

class BackupLayoutTest : public ::testing::TestWithParam<const char*> {};

TEST_P(BackupLayoutTest, RestoresAndContinuesTheBackupOfAnEarlierRelease) {
  const ScratchDir dir;
  const std::string path = kFormats + GetParam();
  const std::string url = "file://" + dir.path() + "/backup";
  const std::string key = dir.path() + "/key";
  ASSERT_EQ(RunCommand({"tar", "-C", dir.path(), "-xJf", path + ".tar.xz"}).exit_code, 0);
  const auto backup = [&](std::vector<std::string> args) {
    args.insert(args.begin(), {KVORUMUTL_PROGRAM, "backup"});
    args.insert(args.end(), {url, "--key-file", key, "--work-dir", dir.path()});
    const CommandResult result = RunCommand(args);
    EXPECT_EQ(result.exit_code, 0) << result.err;
    return result.out;
  };
  EXPECT_THAT(backup({"verify", "--all"}),
              ::testing::ContainsRegex("Base snapshots: 2, .* matching hashes: 2"));
  for (const bool middle : {true, false}) {
    std::ifstream file(path + (middle ? "-middle.txt" : ".txt"));
    const std::string before(std::istreambuf_iterator<char>(file), {});
    ASSERT_NE(before, "");
    const std::string data_dir = dir.path() + (middle ? "/middle" : "/latest");
    std::vector<std::string> args = {"restore", "--data-dir", data_dir};
    if (middle) args.emplace_back("--to-revision=40");
    backup(args);
    const Member member({.data_dir = data_dir});
    EXPECT_EQ(QueryAgain(before, member), before);
  }

  if (!std::filesystem::exists(dir.path() + "/data")) return;
  Member member({.data_dir = dir.path() + "/data",
                 .extra_args = {"--backup-url=" + url, "--backup-key-file=" + key,
                                "--backup-base-interval=1s"}});
  EXPECT_EQ(AsRoot(member, {"put", "key/3", "written now"}).err, "");
  EXPECT_TRUE(member.process().WaitForOutput("uploaded a base snapshot"));
  EXPECT_THAT(member.process().output(), Not(HasSubstr("started a timeline")));
  EXPECT_THAT(member.process().output(), Not(HasSubstr("ignored a state file")));
}

// 0.1.0 has no continuous backup. "backup-1" predates 0.2.0, and lacks the data directory.
INSTANTIATE_TEST_SUITE_P(Layouts, BackupLayoutTest,
                         ::testing::Values("backup-1", "backup-0.2.0", "backup-0.3.0",
                                           "backup-0.4.0", "backup-0.5.0"),
                         [](const auto& info) { return "Number" + std::to_string(info.index); });

}  // namespace
}  // namespace kvorum::e2e
