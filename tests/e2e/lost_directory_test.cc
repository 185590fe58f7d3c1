// Real members whose directories are mounted over, swapped or deleted while they run.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mount.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "tests/e2e/client.h"
#include "tests/e2e/cluster.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/process.h"
#include "tests/e2e/small_disk.h"
#include "tests/testing/tree_state.h"

namespace kvorum::e2e::lost_directory {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

constexpr int kKeys = 100;
constexpr char kFenced[] = "it no longer votes or accepts writes";
constexpr char kOthersServe[] = "a quorum of other members serves without it";
// Longer than the grace period before an exit.
constexpr std::chrono::seconds kStaysUp(15);

void PutKeys(const std::string& endpoint, int count = kKeys) {
  Client client(endpoint);
  for (int i = 0; i < count; ++i) {
    ASSERT_TRUE(
        Comes([&] { return client.Write({{"key" + std::to_string(i), {"v"}}}).has_value(); }));
  }
}

int CountKeys(const std::string& endpoint) {
  const auto all = Client(endpoint).ReadAll(0);
  return all ? all->kvs_size() : -1;
}

// Deletes a directory in which a running member may create files at the same time.
void DeleteUnderMember(const std::string& dir) {
  EXPECT_TRUE(Comes([&] {
    std::error_code not_empty;
    fs::remove_all(dir, not_empty);
    return !fs::exists(dir);
  })) << dir;
}

int Terminate(Process& process) {
  process.Signal(SIGTERM);
  return process.Wait();
}

class LostDirectoryTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) const { return dir_.path() + "/" + name; }

  // Leaves a stopped member whose keys are in SST files.
  void MakeRealData(const std::string& data_dir) {
    Member member({.data_dir = data_dir});
    PutKeys(member.endpoint());
    Terminate(member.process());
  }

  // Saves a snapshot with the given flags of etcdctl, restores it, and returns its number of keys.
  int CountRescuedKeys(std::vector<std::string> flags) {
    const std::string name = Path("rescue" + std::to_string(++rescues_));
    flags.insert(flags.begin(), {"etcdctl", "--dial-timeout=30s"});
    flags.insert(flags.end(), {"snapshot", "save", name + ".db"});
    const CommandResult saved = RunCommand(flags, {"ETCDCTL_API=3"});
    EXPECT_EQ(saved.exit_code, 0) << saved.err;
    return CountKeysInSnapshot(name);
  }

  // Restores the snapshot `name`.db to the directory `name`.
  static int CountKeysInSnapshot(const std::string& name) {
    const CommandResult restored =
        RunCommand({KVORUMUTL, "snapshot", "restore", name + ".db", "--data-dir", name});
    EXPECT_EQ(restored.exit_code, 0) << restored.err;
    if (restored.exit_code != 0) return -1;
    const Member member({.data_dir = name});
    const CommandResult count =
        member.Etcdctl({"--user=root:secret", "get", "key", "--prefix", "--keys-only"});
    EXPECT_EQ(count.exit_code, 0) << count.err;
    return static_cast<int>(std::ranges::count(count.out, 'k'));
  }

  ScratchDir dir_;
  int rescues_ = 0;
};

class LateMountTest : public LostDirectoryTest,
                      public ::testing::WithParamInterface<std::string> {};

TEST_P(LateMountTest, LeavesTheMountedVolumeUntouched) {
  const SmallDisk enters_mount_namespace(Path("tmpfs"), 0);
  if (!enters_mount_namespace.mounted()) GTEST_SKIP() << "needs root";
  MakeRealData(Path("real"));
  const auto before = TreeState(Path("real"));
  Member member({.data_dir = Path("data"), .extra_args = {"--snapshot-count=5"}});
  PutKeys(member.endpoint(), 3);
  const std::string target = Path("data") + GetParam();
  ASSERT_EQ(mount((Path("real") + GetParam()).c_str(), target.c_str(), "", MS_BIND, nullptr), 0);
  // These writes race with the detection. They cause flushes and snapshot files.
  Client client(member.endpoint());
  for (int i = 0; i < 20; ++i) client.Write({{"late", {"v"}}});
  Terminate(member.process());
  EXPECT_EQ(umount2(target.c_str(), MNT_DETACH), 0);
  EXPECT_EQ(TreeState(Path("real")), before);
  EXPECT_EQ(CountKeys(Member({.data_dir = Path("real")}).endpoint()), kKeys);
}

INSTANTIATE_TEST_SUITE_P(At, LateMountTest,
                         ::testing::Values("", "/member", "/member/store-0", "/member/snap",
                                           "/member/wal"));

TEST_F(LostDirectoryTest, ALazyUnmountLeavesTheMountPointEmpty) {
  const SmallDisk volume(Path("data"), 0);
  if (!volume.mounted()) GTEST_SKIP() << "needs root";
  Member member({.data_dir = Path("data")});
  PutKeys(member.endpoint());
  ASSERT_EQ(umount2(Path("data").c_str(), MNT_DETACH), 0);
  ASSERT_TRUE(member.process().WaitForOutput(kFenced)) << member.process().output();
  EXPECT_EQ(CountRescuedKeys({"--endpoints=" + member.endpoint()}), kKeys);
  Terminate(member.process());
  EXPECT_TRUE(fs::is_empty(Path("data")));
  // The destructor of `volume` expects a mount.
  EXPECT_EQ(mount("tmpfs", Path("data").c_str(), "tmpfs", 0, nullptr), 0);
}

class DeletionTest : public LostDirectoryTest, public ::testing::WithParamInterface<std::string> {};

TEST_P(DeletionTest, ASingleMemberRejectsWritesAndServesASnapshot) {
  MakeRealData(Path("data"));
  Member member({.data_dir = Path("data")});
  Client client(member.endpoint());
  ASSERT_TRUE(client.Write({{"key-in-memtable-0", {"v"}}}));
  ASSERT_EQ(RunCommand({"sh", "-c", "rm -r " + Path("data") + GetParam()}).exit_code, 0);
  ASSERT_TRUE(member.process().WaitForOutput(kFenced)) << member.process().output();
  EXPECT_FALSE(client.Write({{"key-rejected", {"v"}}}));
  EXPECT_EQ(CountRescuedKeys({"--endpoints=" + member.endpoint()}), kKeys + 1);
  EXPECT_EQ(Terminate(member.process()), 128 + SIGTERM);
}

INSTANTIATE_TEST_SUITE_P(Of, DeletionTest,
                         ::testing::Values("", "/*", "/member/wal", "/member/wal/*.wal",
                                           "/member/store-0/*.sst"));

TEST_F(LostDirectoryTest, TheBackendKeepsTheWritesOfADeletedWal) {
  Member member({.data_dir = Path("data"), .extra_args = {"--wal-dir=" + Path("wal")}});
  PutKeys(member.endpoint());
  DeleteUnderMember(Path("wal"));
  ASSERT_TRUE(member.process().WaitForOutput(kFenced)) << member.process().output();
  Terminate(member.process());
  fs::create_directory(Path("wal"));
  const CommandResult saved = RunCommand({KVORUMUTL, "snapshot", "save", Path("saved.db"),
                                          "--data-dir", Path("data"), "--wal-dir", Path("wal")});
  ASSERT_EQ(saved.exit_code, 0) << saved.err;
  EXPECT_EQ(CountKeysInSnapshot(Path("saved")), kKeys);
}

// Flushes, snapshot files and WAL segments fail before the periodic check finds the cause.
TEST_F(LostDirectoryTest, ABusyMemberSurvivesItsFailingWrites) {
  Member member({.data_dir = Path("data"), .extra_args = {"--snapshot-count=1"}});
  Client client(member.endpoint());
  std::mt19937_64 random = SeededRandom();
  const std::string value = RandomBytes(&random, 1 << 20);
  int acknowledged = 0;
  const auto put = [&] { return client.Write({{"key" + std::to_string(acknowledged), {value}}}); };
  while (acknowledged < 5 && put()) ++acknowledged;
  ASSERT_EQ(acknowledged, 5);
  DeleteUnderMember(Path("data"));
  client.Defragment();
  while (acknowledged < 200 && put()) ++acknowledged;
  ASSERT_TRUE(member.process().WaitForOutput(kFenced)) << member.process().output();
  EXPECT_GE(CountRescuedKeys({"--endpoints=" + member.endpoint()}), acknowledged);
  EXPECT_EQ(Terminate(member.process()), 128 + SIGTERM) << member.process().output();
}

TEST_F(LostDirectoryTest, TheRescueWorksWithPasswordsAndAutomaticTls) {
  const std::string secure = "https://127.0.0.1:" + std::to_string(FreePort());
  const int port = FreePort();
  const std::string listen =
      "--listen-client-urls=http://127.0.0.1:" + std::to_string(port) + "," + secure;
  Member member(
      {.data_dir = Path("data"), .extra_args = {"--auto-tls", listen}, .client_port = port});
  PutKeys(member.endpoint());
  ASSERT_EQ(member.Etcdctl({"user", "add", "root:secret"}).exit_code, 0);
  ASSERT_EQ(member.Etcdctl({"auth", "enable"}).exit_code, 0);
  DeleteUnderMember(Path("data"));
  ASSERT_TRUE(member.process().WaitForOutput(kFenced)) << member.process().output();
  EXPECT_THAT(member.Etcdctl({"--user=root:wrong", "get", "key0"}).err,
              HasSubstr("authentication failed"));
  EXPECT_EQ(CountRescuedKeys({"--endpoints=" + secure, "--insecure-transport=false",
                              "--insecure-skip-tls-verify", "--user=root:secret"}),
            kKeys);
}

TEST_F(LostDirectoryTest, TheLeaderHandsOverAndExitsWhileTheOthersServe) {
  const auto wal_dir = [this](size_t i) { return Path("wal" + std::to_string(i)); };
  Cluster cluster({.dir = dir_.path(), .member_args = [&](size_t i) {
                     return std::vector<std::string>{"--wal-dir=" + wal_dir(i)};
                   }});
  cluster.Start();
  const size_t leader = cluster.WaitForLeader();
  DeleteUnderMember(wal_dir(leader));
  ASSERT_TRUE(cluster.member(leader).WaitForOutput(kFenced)) << cluster.member(leader).output();
  PutKeys(cluster.endpoint(cluster.WaitForLeader(/*but=*/leader)), 3);
  ASSERT_TRUE(cluster.member(leader).WaitForOutput(kOthersServe, kWaitTimeout));
  EXPECT_EQ(cluster.member(leader).Wait(), 1);
}

TEST_F(LostDirectoryTest, NoMemberExitsWhenAllLoseTheirData) {
  Cluster cluster({.dir = dir_.path()});
  cluster.Start();
  PutKeys(cluster.endpoint(0));
  // The others still serve when the first member notices its loss.
  for (size_t i = 0; i < cluster.size(); ++i) {
    DeleteUnderMember(cluster.data_dir(i));
    ASSERT_TRUE(cluster.member(i).WaitForOutput(kFenced)) << cluster.member(i).output();
  }
  EXPECT_FALSE(cluster.member(2).WaitForOutput(kOthersServe, kStaysUp));
  for (size_t i = 0; i < cluster.size(); ++i) {
    EXPECT_EQ(CountRescuedKeys({"--endpoints=" + cluster.endpoint(i)}), kKeys);
  }
}

TEST_F(LostDirectoryTest, AllMembersResumeWhenTheirDirectoriesAreLinkedBack) {
  Cluster cluster({.dir = dir_.path()});
  cluster.Start();
  PutKeys(cluster.endpoint(0), 3);
  const auto moved = [&](size_t i) { return cluster.data_dir(i) + ".moved"; };
  for (size_t i = 0; i < cluster.size(); ++i) fs::rename(cluster.data_dir(i), moved(i));
  for (size_t i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(cluster.member(i).WaitForOutput(kFenced)) << cluster.member(i).output();
  }
  for (size_t i = 0; i < cluster.size(); ++i) fs::create_symlink(moved(i), cluster.data_dir(i));
  for (size_t i = 0; i < cluster.size(); ++i) PutKeys(cluster.endpoint(i), 5);
  cluster.Stop();
  cluster.Start();
  EXPECT_EQ(CountKeys(cluster.endpoint(0)), 5);
}

TEST_F(LostDirectoryTest, AnEmptyClusterWithTheSameIdsIsNoReasonToExit) {
  Cluster cluster({.dir = dir_.path()});
  cluster.Start();
  PutKeys(cluster.endpoint(0));
  for (size_t i = 0; i < cluster.size(); ++i) DeleteUnderMember(cluster.data_dir(i));
  ASSERT_TRUE(cluster.member(0).WaitForOutput(kFenced)) << cluster.member(0).output();
  // A member refuses to bootstrap while a peer knows it, so the survivor must not respond.
  cluster.member(0).Signal(SIGSTOP);
  for (const size_t i : {1, 2}) Terminate(cluster.member(i));
  for (const size_t i : {1, 2}) cluster.StartMember(i, "new");
  for (const size_t i : {1, 2}) {
    ASSERT_TRUE(cluster.member(i).WaitForOutput("ready to serve client requests", kWaitTimeout));
  }
  // A restart raises the term, so that the survivor follows the new leader.
  Terminate(cluster.member(1));
  Terminate(cluster.member(2));
  for (const size_t i : {1, 2}) cluster.StartMember(i, "new");
  ASSERT_TRUE(cluster.member(1).WaitForOutput("ready to serve client requests", kWaitTimeout));
  cluster.member(0).Signal(SIGCONT);
  EXPECT_FALSE(cluster.member(0).WaitForOutput(kOthersServe, kStaysUp));
  EXPECT_EQ(CountRescuedKeys({"--endpoints=" + cluster.endpoint(0)}), kKeys);
}

TEST_F(LostDirectoryTest, AMemberThatIsNotReadyServesASnapshotUntilTheOthersReturn) {
  Cluster cluster({.dir = dir_.path()});
  cluster.Start();
  PutKeys(cluster.endpoint(0));
  cluster.Stop();
  cluster.StartMember(0, "new");
  ASSERT_TRUE(cluster.member(0).WaitForOutput("starting a new election", kWaitTimeout));
  DeleteUnderMember(cluster.data_dir(0));
  ASSERT_TRUE(cluster.member(0).WaitForOutput(kFenced)) << cluster.member(0).output();
  EXPECT_EQ(CountRescuedKeys({"--endpoints=" + cluster.endpoint(0)}), kKeys);
  for (const size_t i : {1, 2}) cluster.StartMember(i, "new");
  EXPECT_TRUE(cluster.member(0).WaitForOutput(kOthersServe, kWaitTimeout));
}

TEST_F(LostDirectoryTest, AMemberThatWaitsForItsClusterExits) {
  Cluster cluster({.dir = dir_.path(), .extra_args = {"--auto-join"}});
  MakeRealData(Path("real"));
  cluster.StartMember(0, "new");
  ASSERT_TRUE(Comes([&] { return fs::exists(cluster.data_dir(0) + "/member/LOCK"); }));
  fs::rename(cluster.data_dir(0), Path("empty"));
  fs::rename(Path("real"), cluster.data_dir(0));
  const auto before = TreeState(cluster.data_dir(0));
  ASSERT_TRUE(cluster.member(0).WaitForOutput("was lost during startup"));
  EXPECT_EQ(cluster.member(0).Wait(), 1);
  EXPECT_EQ(TreeState(cluster.data_dir(0)), before);
}

TEST_F(LostDirectoryTest, KvorumutlStaysInTheDirectoryThatItWaitedFor) {
  MakeRealData(Path("data"));
  MakeRealData(Path("other"));
  const std::string lock_file = Path("data/member/store-0/LOCK");
  const std::unique_ptr<File> lock = *PosixEnv().Open(lock_file, OpenMode::kReadWrite);
  ASSERT_TRUE(lock->TryLock().ok());
  Process defrag({KVORUMUTL, "defrag", "--timeout=0", "--data-dir", Path("data")}, {});
  ASSERT_TRUE(Comes([&] {
    const std::string descriptors = "/proc/" + std::to_string(defrag.pid()) + "/fd";
    return RunCommand({"ls", "-l", descriptors}).out.find(lock_file) != std::string::npos;
  }));
  fs::rename(Path("data"), Path("moved"));
  fs::rename(Path("other"), Path("data"));
  const auto before = TreeState(Path("data"));
  ASSERT_TRUE(lock->Unlock().ok());
  EXPECT_TRUE(defrag.WaitForOutput("was replaced", kWaitTimeout)) << defrag.output();
  EXPECT_EQ(defrag.Wait(), 1);
  EXPECT_EQ(TreeState(Path("data")), before);
}

}  // namespace
}  // namespace kvorum::e2e::lost_directory
