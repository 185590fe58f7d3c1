// Tests server startup under various conditions: next to the process that it replaces, with a
// shell's resource limits, and on a slow disk.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

#include <fstream>
#include <sstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;

constexpr char kWaits[] = "data directory is in use by another process";
constexpr char kReady[] = "ready to serve client requests";

// Returns the command line of a single-member server on `client_port`.
std::vector<std::string> ServerOn(const std::string& data_dir, int client_port) {
  const std::string client = "http://127.0.0.1:" + std::to_string(client_port);
  return {ServerBinary(), "--data-dir=" + data_dir, "--listen-client-urls=" + client,
          "--advertise-client-urls=" + client, "--listen-peer-urls=http://127.0.0.1:0"};
}

CommandResult Get(int client_port, const std::string& key) {
  return RunCommand({"etcdctl", "--endpoints=127.0.0.1:" + std::to_string(client_port), "get",
                     "--print-value-only", key},
                    {"ETCDCTL_API=3"});
}

class StartTest : public ::testing::Test {
 protected:
  const ScratchDir dir_;
  const std::string data_ = dir_.path() + "/data";
};

TEST_F(StartTest, ServerWaitsForItsPredecessorAndReusesItsData) {
  Member first({.data_dir = data_});
  const int port = FreePort();
  Process second(ServerOn(data_, port), {});
  ASSERT_TRUE(second.WaitForOutput(kWaits)) << second.output();
  EXPECT_THAT(second.output(), HasSubstr(data_));
  EXPECT_EQ(first.Etcdctl({"put", "a", "written meanwhile"}).exit_code, 0);
  first.process().Signal(SIGTERM);
  ASSERT_TRUE(second.WaitForOutput(kReady)) << second.output();
  EXPECT_EQ(Get(port, "a").out, "written meanwhile\n");
}

TEST_F(StartTest, WaitingServerExitsOnASignal) {
  const Member first({.data_dir = data_});
  Process second(ServerOn(data_, FreePort()), {});
  ASSERT_TRUE(second.WaitForOutput(kWaits)) << second.output();
  second.Signal(SIGTERM);
  EXPECT_EQ(second.Wait(), 128 + SIGTERM);
  EXPECT_EQ(first.Etcdctl({"put", "a", "b"}).exit_code, 0);
}

// If two servers start on one empty directory, the second must not mistake the files of the first
// for an interrupted bootstrap.
TEST_F(StartTest, ConcurrentStartsAreSerialized) {
  const int ports[] = {FreePort(), FreePort()};
  Process one(ServerOn(data_, ports[0]), {});
  Process other(ServerOn(data_, ports[1]), {});
  ASSERT_TRUE(one.WaitForAnyOutput({kWaits, kReady}, std::chrono::seconds(30))) << one.output();
  const bool one_is_first = one.output().find(kWaits) == std::string::npos;
  Process& first = one_is_first ? one : other;
  Process& second = one_is_first ? other : one;
  ASSERT_TRUE(first.WaitForOutput(kReady)) << first.output();
  ASSERT_TRUE(second.WaitForOutput(kWaits)) << second.output();
  first.Signal(SIGKILL);
  EXPECT_TRUE(second.WaitForOutput(kReady)) << second.output();
}

TEST_F(StartTest, RaisesTheSoftDescriptorLimit) {
  std::vector<std::string> argv = ServerOn(data_, FreePort());
  argv.insert(argv.begin(), {"prlimit", "--nofile=100:2000"});
  Process server(argv, {});
  ASSERT_TRUE(server.WaitForOutput(kReady)) << server.output();
  std::stringstream limits;
  limits << std::ifstream("/proc/" + std::to_string(server.pid()) + "/limits").rdbuf();
  EXPECT_THAT(limits.str(), ::testing::ContainsRegex("Max open files +2000 +2000"));
}

TEST_F(StartTest, StalledDiskDoesNotBlockWithoutFsync) {
  const std::string file = dir_.path() + "/stalled";
  const int disk = open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  ASSERT_EQ(flock(disk, LOCK_EX), 0);
  Member member({.data_dir = data_,
                 .env = {std::string("LD_PRELOAD=") + STALLED_DISK_LIBRARY,
                         "STALLED_DISK_FILE=" + file, "ETCD_UNSAFE_NO_FSYNC=true"}});
  EXPECT_THAT(member.process().output(), HasSubstr("--unsafe-no-fsync is set"));
  EXPECT_EQ(member.Etcdctl({"put", "a", "b"}).exit_code, 0);
  member.process().Signal(SIGKILL);
  member.process().Wait();
  close(disk);
  const Member again({.data_dir = data_});
  EXPECT_EQ(again.Etcdctl({"get", "--print-value-only", "a"}).out, "b\n")
      << "the kernel still has what a killed process wrote";
}

// The thread that reads a lone put also syncs it inline.
TEST_F(StartTest, StalledSyncDoesNotBlockReads) {
  const std::string file = dir_.path() + "/stalled";
  const int disk = open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  Member member(
      {.data_dir = data_,
       .env = {std::string("LD_PRELOAD=") + STALLED_DISK_LIBRARY, "STALLED_DISK_FILE=" + file}});
  EXPECT_EQ(member.Etcdctl({"put", "a", "before"}).exit_code, 0);
  ASSERT_EQ(flock(disk, LOCK_EX), 0);
  EXPECT_NE(member.Etcdctl({"put", "--command-timeout=500ms", "a", "stalled"}).exit_code, 0);
  EXPECT_EQ(member.Etcdctl({"get", "--print-value-only", "a"}).out, "before\n");
  close(disk);
  EXPECT_EQ(member.Etcdctl({"put", "a", "after"}).exit_code, 0);
}

#ifndef KVORUM_FAILPOINTS
TEST_F(StartTest, ReleaseBuildHasNoFailpoints) {
  const Member member({.data_dir = data_,
                       .env = {"GOFAIL_FAILPOINTS=raftBeforeSave=panic", "GOFAIL_HTTP=nowhere"}});
  EXPECT_EQ(member.Etcdctl({"put", "a", "b"}).exit_code, 0);
}
#endif

}  // namespace
}  // namespace kvorum::e2e
