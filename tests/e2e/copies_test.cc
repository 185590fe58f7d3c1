// Tests a cluster whose data directories are cloned or reverted, as with snapshots of VMs.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "tests/e2e/cluster.h"

namespace kvorum::e2e {
namespace {

class CopiesTest : public ::testing::Test {
 protected:
  static constexpr char kReady[] = "ready to serve client requests";
  static constexpr char kDuplicate[] = "two processes use one member ID";
  static constexpr char kDiverged[] = "the members' states have diverged";
  static constexpr char kQuarantined[] = "this member is quarantined";

  CopiesTest() { cluster_.Start(); }

  Process& member(size_t i) { return cluster_.member(i); }
  std::string CopyOf(size_t i) const { return cluster_.data_dir(i) + ".copy"; }
  void Copy(size_t i) {
    std::filesystem::copy(cluster_.data_dir(i), CopyOf(i),
                          std::filesystem::copy_options::recursive);
  }
  void Kill(size_t i) {
    member(i).Signal(SIGKILL);
    member(i).Wait();
  }
  void Put(size_t i, const std::string& value) {
    const CommandResult put = cluster_.Etcdctl(i, {"put", "a", value});
    ASSERT_EQ(put.exit_code, 0) << put.err;
  }
  std::string Get(size_t i) { return cluster_.Etcdctl(i, {"get", "a", "--print-value-only"}).out; }
  // Returns the ID of member i in hex.
  std::string IdOf(size_t i) {
    const std::string status = cluster_.Etcdctl(i, {"endpoint", "status"}).out;
    const size_t begin = status.find(", ") + 2;
    return status.substr(begin, status.find(',', begin) - begin);
  }
  void AwaitRecordedPeers(size_t i) {
    const auto records_peers = [&] {
      std::ifstream file(cluster_.data_dir(i) + "/member/DIRECTORY-IDS");
      // The file also has a title and a checksum.
      return std::count(std::istreambuf_iterator<char>(file), {}, '\n') == 5;
    };
    constexpr int kAttempts = 2000;
    for (int attempts = 0; !records_peers(); Get(i)) ASSERT_LT(++attempts, kAttempts);
  }
  void StartAMajorityEmptyAndThenTheThird() {
    Put(2, "real");
    ASSERT_NO_FATAL_FAILURE(AwaitRecordedPeers(2));
    cluster_.Stop();
    for (size_t i = 0; i < 2; ++i) {
      std::filesystem::rename(cluster_.data_dir(i), CopyOf(i));
      cluster_.StartMember(i, "new");
    }
    for (size_t i = 0; i < 2; ++i) ASSERT_TRUE(member(i).WaitForOutput(kReady, kWaitTimeout));
    for (int i = 0; i < 10; ++i) Put(0, "empty");

    cluster_.StartMember(2, "new");
    ASSERT_TRUE(member(2).WaitForOutput("rejecting a peer that runs on another", kWaitTimeout))
        << member(2).output();
    for (size_t i = 0; i < 2; ++i) ASSERT_TRUE(member(i).WaitForOutput(kQuarantined, kWaitTimeout));
  }
  // Runs etcdctl, whose client retries the refusal until the timeout.
  std::string ErrorOf(size_t i, std::vector<std::string> args) {
    args.emplace_back("--command-timeout=1s");
    const CommandResult result = cluster_.Etcdctl(i, args);
    EXPECT_NE(result.exit_code, 0) << result.out;
    return result.err;
  }

  ScratchDir dir_;
  Cluster cluster_{{.dir = dir_.path()}};
};

TEST_F(CopiesTest, ABootedCloneDoesNotDisplaceTheOriginal) {
  const size_t original = (cluster_.WaitForLeader() + 1) % cluster_.size();
  Kill(original);
  Copy(original);
  cluster_.StartMember(original, "existing");
  ASSERT_TRUE(member(original).WaitForOutput(kReady, kWaitTimeout));
  Put(original, "1");
  const auto free_url = [] { return "http://127.0.0.1:" + std::to_string(FreePort()); };
  const std::string client_url = free_url();
  Process clone({ServerBinary(), "--name=" + Cluster::name(original),
                 "--data-dir=" + CopyOf(original), "--listen-client-urls=" + client_url,
                 "--advertise-client-urls=" + client_url, "--listen-peer-urls=" + free_url(),
                 "--initial-advertise-peer-urls=" + cluster_.peer_url(original),
                 "--initial-cluster=" + cluster_.initial_cluster()},
                {});
  ASSERT_TRUE(clone.WaitForOutput(kDuplicate, kWaitTimeout)) << clone.output();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_TRUE(member(i).WaitForOutput(kDuplicate, kWaitTimeout));
  }
  Put(original, "2");
  EXPECT_EQ(Get(original), "2\n");

  // The clone gains nothing from a restart of the original.
  Kill(original);
  Put((original + 1) % cluster_.size(), "3");
  cluster_.StartMember(original, "existing");
  ASSERT_TRUE(member(original).WaitForOutput(kReady, kWaitTimeout));
  EXPECT_EQ(Get(original), "3\n");
  EXPECT_THAT(clone.output(), testing::Not(testing::HasSubstr(kReady)));
}

TEST_F(CopiesTest, AMajorityOnEmptyMountPointsLeavesTheThirdMembersDataAlone) {
  ASSERT_NO_FATAL_FAILURE(StartAMajorityEmptyAndThenTheThird());
  EXPECT_EQ(cluster_.Etcdctl(0, {"snapshot", "save", dir_.path() + "/empty.db"}).exit_code, 0);
  for (size_t i = 0; i < 2; ++i) {
    Kill(i);
    std::filesystem::remove_all(cluster_.data_dir(i));
    std::filesystem::rename(CopyOf(i), cluster_.data_dir(i));
  }
  for (size_t i = 0; i < 2; ++i) cluster_.StartMember(i, "new");
  for (size_t i = 0; i < cluster_.size(); ++i) {
    ASSERT_TRUE(member(i).WaitForOutput(kReady, kWaitTimeout)) << member(i).output();
    EXPECT_EQ(Get(i), "real\n");
  }
}

TEST_F(CopiesTest, AnEmptyMajorityRefusesClientsUntilTheRejectingMemberIsRemoved) {
  const std::string third = IdOf(2);
  ASSERT_NO_FATAL_FAILURE(StartAMajorityEmptyAndThenTheThird());
  Kill(2);
  const auto refusal = testing::HasSubstr("bootstrapped empty");
  EXPECT_THAT(ErrorOf(0, {"put", "a", "refused"}), refusal);
  EXPECT_THAT(ErrorOf(1, {"get", "a"}), refusal);
  EXPECT_THAT(ErrorOf(1, {"get", "a", "--consistency=s"}), refusal);
  member(0).Signal(SIGTERM);
  member(0).Wait();
  cluster_.StartMember(0, "new");
  ASSERT_TRUE(member(0).WaitForOutput(kReady, kWaitTimeout)) << member(0).output();
  EXPECT_THAT(ErrorOf(0, {"put", "a", "refused"}), refusal);

  EXPECT_THAT(cluster_.Etcdctl(0, {"member", "list"}).out, testing::HasSubstr(third));
  const CommandResult removed = cluster_.Etcdctl(0, {"member", "remove", third});
  ASSERT_EQ(removed.exit_code, 0) << removed.err;
  for (size_t i = 0; i < 2; ++i) {
    ASSERT_TRUE(member(i).WaitForOutput("no longer quarantined", kWaitTimeout));
    EXPECT_EQ(Get(i), "empty\n");
  }
  Put(0, "kept");
}

TEST_F(CopiesTest, AMemberThatMissedARestoreDoesNotUndoIt) {
  const std::string snapshot = dir_.path() + "/snapshot.db";
  const auto restore_and_start = [&](size_t i) {
    std::filesystem::remove_all(cluster_.data_dir(i));
    const CommandResult restored = cluster_.Etcdctl(
        i, {"snapshot", "restore", snapshot, "--name=" + Cluster::name(i),
            "--data-dir=" + cluster_.data_dir(i), "--initial-cluster=" + cluster_.initial_cluster(),
            "--initial-advertise-peer-urls=" + cluster_.peer_url(i)});
    EXPECT_EQ(restored.exit_code, 0) << restored.err;
    cluster_.StartMember(i, "new");
  };
  Put(2, "saved");
  ASSERT_NO_FATAL_FAILURE(AwaitRecordedPeers(2));
  ASSERT_EQ(cluster_.Etcdctl(2, {"snapshot", "save", snapshot}).exit_code, 0);
  ASSERT_EQ(cluster_.Etcdctl(2, {"del", "a"}).exit_code, 0);
  cluster_.Stop();

  // The old member and one restored member are a quorum, in which the old log would win.
  restore_and_start(0);
  cluster_.StartMember(2, "new");
  ASSERT_TRUE(member(0).WaitForOutput("no member has missed a restore", kWaitTimeout));
  restore_and_start(1);
  ASSERT_TRUE(member(0).WaitForOutput(kReady, kWaitTimeout)) << member(0).output();
  EXPECT_EQ(Get(0), "saved\n");
  Put(0, "newer");

  Kill(2);
  restore_and_start(2);
  ASSERT_TRUE(member(2).WaitForOutput(kReady, kWaitTimeout)) << member(2).output();
  EXPECT_EQ(Get(2), "newer\n");
}

TEST_F(CopiesTest, ReportsTheMemberThatWasNotRevertedWithTheMajority) {
  const std::string survivor = IdOf(2);
  cluster_.Stop();
  Copy(0);
  Copy(1);
  cluster_.Start();
  Put(2, "x");
  cluster_.Stop();
  for (size_t i = 0; i < 2; ++i) {
    EXPECT_THAT(member(i).output(), testing::Not(testing::HasSubstr(kDiverged)));
    std::filesystem::remove_all(cluster_.data_dir(i));
    std::filesystem::rename(CopyOf(i), cluster_.data_dir(i));
    cluster_.StartMember(i, "existing");
  }
  for (size_t i = 0; i < 2; ++i) ASSERT_TRUE(member(i).WaitForOutput(kReady, kWaitTimeout));
  for (int i = 0; i < 5; ++i) Put(0, "y");
  cluster_.StartMember(2, "existing");

  for (size_t i = 0; i < cluster_.size(); ++i) {
    ASSERT_TRUE(member(i).WaitForOutput("the majority disagrees with " + survivor, kWaitTimeout))
        << member(i).output();
    EXPECT_THAT(member(i).output(), testing::HasSubstr(kDiverged));
  }
  // The survivor may have won an election, and commits nothing until it resigns.
  ASSERT_TRUE(member(2).WaitForOutput(kQuarantined, kWaitTimeout));
  constexpr int kAttempts = 10;
  int attempts = 0;
  while (cluster_.Etcdctl(0, {"put", "a", "z"}).exit_code != 0) ASSERT_LT(++attempts, kAttempts);
  ASSERT_TRUE(member(2).WaitForOutput(kReady, kWaitTimeout)) << member(2).output();
  EXPECT_THAT(ErrorOf(2, {"put", "a", "refused"}), testing::HasSubstr("differs from the majority"));
  EXPECT_EQ(cluster_.Etcdctl(2, {"get", "a", "--consistency=s"}).exit_code, 0);
  EXPECT_EQ(cluster_.Etcdctl(2, {"snapshot", "save", dir_.path() + "/only.db"}).exit_code, 0);
  Kill(2);
  const CommandResult alarms = cluster_.Etcdctl(0, {"alarm", "list"});
  EXPECT_EQ(alarms.exit_code, 0) << alarms.err;
  EXPECT_EQ(alarms.out, "");
  ASSERT_EQ(cluster_.Etcdctl(0, {"member", "remove", survivor}).exit_code, 0);
  EXPECT_TRUE(member(0).WaitForOutput("the members' states no longer differ", kWaitTimeout));
}

}  // namespace
}  // namespace kvorum::e2e
