// Tests a three-member cluster for behavior that needs real threads, disks and exit codes.

#include "tests/e2e/cluster.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>

namespace kvorum::e2e {
namespace {

class ClusterTest : public ::testing::Test {
 protected:
  ClusterTest() {
    for (size_t i = 0; i < cluster_.size(); ++i) std::ofstream(DiskFile(i)) << "";
    cluster_.Start();
  }

  std::string DiskFile(size_t i) const { return dir_.path() + "/disk" + std::to_string(i); }
  Process& member(size_t i) { return cluster_.member(i); }
  void Put(size_t i, const std::string& value) {
    const CommandResult put = cluster_.Etcdctl(i, {"put", "a", value});
    ASSERT_EQ(put.exit_code, 0) << put.err;
  }
  std::string Get(size_t i) { return cluster_.Etcdctl(i, {"get", "a", "--print-value-only"}).out; }

  ScratchDir dir_;
  Cluster cluster_{{.dir = dir_.path(), .env = [this](size_t i) {
                      return std::vector<std::string>{
                          std::string("LD_PRELOAD=") + STALLED_DISK_LIBRARY,
                          "STALLED_DISK_FILE=" + DiskFile(i)};
                    }}};
};

TEST_F(ClusterTest, LeaderWithAStalledDiskTransfersLeadership) {
  const size_t first = cluster_.WaitForLeader();
  const size_t other = (first + 1) % cluster_.size();
  Put(first, "1");
  const int disk = open(DiskFile(first).c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(flock(disk, LOCK_EX), 0);
  Put(other, "2");  // Commits while the leader's disk is stalled.
  EXPECT_TRUE(member(first).WaitForOutput("transferring leadership because WAL writes have stalled",
                                          kWaitTimeout));
  EXPECT_NE(cluster_.WaitForLeader(first), first);
  Put(other, "3");
  EXPECT_EQ(Get(other), "3\n");
  ASSERT_EQ(flock(disk, LOCK_UN), 0);
  close(disk);
  EXPECT_TRUE(member(first).WaitForOutput("WAL writes have resumed after a stall", kWaitTimeout));
  EXPECT_EQ(Get(first), "3\n") << "it has caught up";
}

TEST_F(ClusterTest, TheLastMemberStopsWithoutATransfer) {
  const size_t leader = cluster_.WaitForLeader();
  Put(leader, "1");
  for (size_t i = 1; i <= cluster_.size(); ++i) {
    Process& next = member((leader + i) % cluster_.size());
    next.Signal(SIGTERM);
    next.Wait();
  }
  EXPECT_EQ(member(leader).output().find("leadership transfer starting"), std::string::npos);
}

TEST_F(ClusterTest, AWipedMemberIsRefused) {
  const size_t wiped = (cluster_.WaitForLeader() + 1) % cluster_.size();
  Put(wiped, "1");
  member(wiped).Signal(SIGKILL);
  member(wiped).Wait();
  std::filesystem::remove_all(cluster_.data_dir(wiped));
  cluster_.StartMember(wiped, "existing");
  EXPECT_EQ(member(wiped).Wait(), 1);
  EXPECT_NE(member(wiped).output().find("has already been bootstrapped"), std::string::npos);
}

}  // namespace
}  // namespace kvorum::e2e
