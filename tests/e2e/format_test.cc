// Checks that data directories written by earlier releases (see formats/write) open without loss,
// and that their continuous backups (see formats/write-backup) can be restored.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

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

struct Format {
  const char* name;
  std::vector<std::string> login;  // Credentials of the root user.
};

class FormatTest : public ::testing::TestWithParam<Format> {};

TEST_P(FormatTest, OpensAllDataOfAnEarlierRelease) {
  const ScratchDir dir;
  const std::string path = kFormats + GetParam().name;
  ASSERT_EQ(RunCommand({"tar", "-C", dir.path(), "-xJf", path + ".tar.xz"}).exit_code, 0);
  std::ifstream file(path + ".txt");
  const std::string before(std::istreambuf_iterator<char>(file), {});
  ASSERT_NE(before, "");
  const Member::Options options = {
      .data_dir = dir.path() + "/data",
      // Uses the same URLs as the earlier release, because they are part of the member's record.
      .extra_args = {"--advertise-client-urls=http://127.0.0.1:2379"},
  };
  const auto as_root = [&](const Member& member, std::vector<std::string> args) {
    args.insert(args.begin(), GetParam().login.begin(), GetParam().login.end());
    args.insert(args.begin(),
                {"--dial-timeout=" + kLoginTimeout, "--command-timeout=" + kLoginTimeout});
    return member.Etcdctl(args);
  };
  {
    Member member(options);
    EXPECT_EQ(QueryAgain(before, member), before);
    EXPECT_EQ(as_root(member, {"alarm", "disarm"}).exit_code, 0);
    EXPECT_EQ(as_root(member, {"put", "key/3", "written now"}).err, "");
    member.process().Signal(SIGTERM);
    member.process().Wait();
  }
  const Member again(options);
  EXPECT_EQ(as_root(again, {"get", "key/3", "--print-value-only"}).out, "written now\n");
}

// Release 0.1.0 writes format 1, initially without auth users.
INSTANTIATE_TEST_SUITE_P(Formats, FormatTest,
                         ::testing::Values(Format{"1", {}},
                                           Format{"1-users", {"--user=root:secret"}}),
                         [](const auto& info) { return "Number" + std::to_string(info.index); });

TEST(BackupLayoutTest, RestoresTheBackupOfAnEarlierRelease) {
  const ScratchDir dir;
  const std::string path = kFormats + "backup-1";
  ASSERT_EQ(RunCommand({"tar", "-C", dir.path(), "-xJf", path + ".tar.xz"}).exit_code, 0);
  const auto backup = [&](std::vector<std::string> args) {
    args.insert(args.begin(), {KVORUMUTL_PROGRAM, "backup"});
    args.insert(args.end(), {"file://" + dir.path() + "/backup", "--key-file", dir.path() + "/key",
                             "--work-dir", dir.path()});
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
}

}  // namespace
}  // namespace kvorum::e2e
