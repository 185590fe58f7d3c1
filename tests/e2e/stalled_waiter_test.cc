// A member that cannot apply entries blocks no lock, and takes none away from its holder.

#include <fcntl.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <fstream>
#include <future>
#include <string>

#include "proto/lock.grpc.pb.h"
#include "tests/e2e/cluster.h"

namespace kvorum::e2e {
namespace {

class StalledWaiterTest : public testing::Test {
 protected:
  StalledWaiterTest() {
    for (size_t i = 0; i < cluster_.size(); ++i) std::ofstream(DiskFile(i)) << "";
    cluster_.Start();
  }

  std::string DiskFile(size_t i) const { return dir_.path() + "/disk" + std::to_string(i); }
  // Returns the owner's key, or the error text. The server's lease outlasts the deadline.
  std::string Lock(size_t i, const std::string& name) const {
    const auto stub = v3lockpb::Lock::NewStub(
        grpc::CreateChannel(cluster_.endpoint(i), grpc::InsecureChannelCredentials()));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(50));
    v3lockpb::LockRequest request;
    request.set_name(name);
    v3lockpb::LockResponse response;
    const grpc::Status status = stub->Lock(&context, request, &response);
    return status.ok() ? response.key() : status.error_message();
  }
  std::string Keys(size_t i, const std::string& prefix) const {
    return cluster_.Etcdctl(i, {"get", prefix, "--prefix", "--keys-only"}).out;
  }

  const ScratchDir dir_;
  Cluster cluster_{
      {.dir = dir_.path(), .extra_args = {"--apply-after-local-sync"}, .env = [this](size_t i) {
         return std::vector<std::string>{std::string("LD_PRELOAD=") + STALLED_DISK_LIBRARY,
                                         "STALLED_DISK_FILE=" + DiskFile(i)};
       }}};
};

TEST_F(StalledWaiterTest, AWaiterLeavesTheQueueAndAHolderKeepsItsLock) {
  const size_t leader = cluster_.WaitForLeader();
  const size_t stalled = (leader + 1) % cluster_.size();
  const std::string held = Lock(stalled, "held");
  const std::string first = Lock(leader, "contended");
  auto waiter = std::async(std::launch::async, [&] { return Lock(stalled, "contended"); });
  while (Keys(stalled, "contended/") == first + "\n\n") {
  }

  const int disk = open(DiskFile(stalled).c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(flock(disk, LOCK_EX), 0);
  EXPECT_EQ(cluster_.Etcdctl(leader, {"del", first}).out, "1\n");
  const std::string next = Lock(leader, "contended");
  EXPECT_TRUE(next.starts_with("contended/")) << next;
  EXPECT_TRUE(waiter.get().starts_with("etcdserver: "));
  EXPECT_EQ(Keys(leader, "held/"), held + "\n\n");

  close(disk);
  EXPECT_TRUE(cluster_.member(stalled).WaitForOutput("WAL writes have resumed", kWaitTimeout));
  EXPECT_EQ(Keys(leader, "contended/"), next + "\n\n");
}

}  // namespace
}  // namespace kvorum::e2e
