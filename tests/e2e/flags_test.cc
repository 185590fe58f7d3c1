// Tests the command line's behavior before the server starts: the texts, streams and exit codes
// that systemd units, scripts and etcd's test suites rely on.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/version.h"
#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

CommandResult RunServer(const std::vector<std::string>& args,
                        const std::vector<std::string>& env = {}) {
  std::vector<std::string> argv = {ServerBinary()};
  argv.insert(argv.end(), args.begin(), args.end());
  return RunCommand(argv, env);
}

TEST(FlagsTest, VersionOutputStartsWithWhatToolsParse) {
  const CommandResult result = RunServer({"--version"});
  EXPECT_EQ(result.exit_code, 0);
  EXPECT_THAT(result.out,
              StartsWith(std::string("etcd Version: ") + server::kServerVersion + "\n"));
}

TEST(FlagsTest, HelpListsFlagsAndSucceeds) {
  const CommandResult result = RunServer({"--help"});
  EXPECT_EQ(result.exit_code, 0);
  EXPECT_THAT(result.out, HasSubstr("--listen-client-urls"));
}

TEST(FlagsTest, UnknownFlagPrintsAnErrorAndExitsWith2) {
  const CommandResult result = RunServer({"--nosuch"});
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.err, StartsWith("flag provided but not defined: -nosuch\n"));
}

TEST(FlagsTest, ABadUrlNamesTheFlagAndTheReason) {
  const CommandResult result = RunServer({"--listen-client-urls=localhost:2379"});
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.err,
              StartsWith("invalid value \"localhost:2379\" for flag -listen-client-urls: URL "
                         "scheme must be http, https, unix, or unixs: localhost:2379\n"));
}

TEST(FlagsTest, ABadNumberIsAParseError) {
  const CommandResult result = RunServer({"--heartbeat-interval=abc"});
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.err,
              StartsWith("invalid value \"abc\" for flag -heartbeat-interval: parse error\n"));
}

TEST(FlagsTest, ConflictingSettingsExitWith1) {
  const CommandResult result = RunServer({"--heartbeat-interval=300"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("--election-timeout[1000ms] should be at least as 5 times as "
                                    "--heartbeat-interval[300ms]"));
}

TEST(FlagsTest, AFlagAndItsVariableTogetherAreRefused) {
  const CommandResult result = RunServer({"--name=a"}, {"ETCD_NAME=b"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("conflicting environment variable is shadowed by corresponding "
                                    "command-line flag"));
}

TEST(FlagsTest, InvalidVariableExitsWith1) {
  const CommandResult result = RunServer({}, {"ETCD_HEARTBEAT_INTERVAL=abc"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err,
              HasSubstr("invalid value \\\"abc\\\" for ETCD_HEARTBEAT_INTERVAL: parse error"));
}

TEST(FlagsTest, ReportsAPortInUse) {
  ScratchDir dir;
  const Member member({.data_dir = dir.path() + "/first"});
  const std::string client = "http://" + member.endpoint();
  const CommandResult result =
      RunServer({"--data-dir=" + dir.path() + "/second", "--listen-client-urls=" + client,
                 "--advertise-client-urls=" + client, "--listen-peer-urls=http://127.0.0.1:0"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("bind: address already in use"));
}

TEST(FlagsTest, RejectsAnInvalidPort) {
  const ScratchDir dir;
  const std::vector<std::string> good = {
      "--data-dir=" + dir.path() + "/data", "--listen-peer-urls=http://127.0.0.1:0",
      "--listen-client-urls=http://127.0.0.1:0", "--advertise-client-urls=http://127.0.0.1:1"};
  for (const std::string flag :
       {"--listen-peer-urls=", "--listen-client-urls=", "--listen-metrics-urls="}) {
    std::vector<std::string> args = good;
    args.push_back(flag + "http://127.0.0.1:99999");
    const CommandResult result = RunServer(args);
    EXPECT_EQ(result.exit_code, 1);
    EXPECT_THAT(result.err, HasSubstr("listen tcp: address 99999: invalid port"));
  }
}

}  // namespace
}  // namespace kvorum::e2e
