// Timers must keep their pace when the wall clock is stepped. stepped_clock.cc simulates the steps.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

#include "tests/e2e/cluster.h"
#include "tests/e2e/process.h"

namespace kvorum::e2e::clock_step {
namespace {

using ::testing::HasSubstr;

class ClockStepTest : public ::testing::Test {
 protected:
  ClockStepTest() {
    std::ofstream{offset_file_}.close();
    StepClock(0);
  }

  void StepClock(int hours) {
    offset_seconds_ += hours * 3600;
    std::fstream(offset_file_, std::ios::in | std::ios::out | std::ios::binary)
        .write(reinterpret_cast<const char*>(&offset_seconds_), sizeof(offset_seconds_));
  }

  // Puts `key` with a new lease.
  static void PutWithLease(const Member& member, const std::string& key, int ttl_seconds) {
    const CommandResult grant = member.Etcdctl({"lease", "grant", std::to_string(ttl_seconds)});
    ASSERT_THAT(grant.out, HasSubstr("granted")) << grant.err;
    const std::string id = grant.out.substr(std::string("lease ").size(), 16);
    ASSERT_EQ(member.Etcdctl({"put", key, "value", "--lease=" + id}).exit_code, 0);
  }

  const ScratchDir dir_;
  const std::string offset_file_ = dir_.path() + "/offset";
  const std::vector<std::string> env_ = {std::string("LD_PRELOAD=") + STEPPED_CLOCK_LIBRARY,
                                         "STEPPED_CLOCK_FILE=" + offset_file_};
  int64_t offset_seconds_ = 0;
};

TEST_F(ClockStepTest, LeasesExpireNeitherLateNorEarly) {
  const Member member({.data_dir = dir_.path() + "/data", .extra_args = {}, .env = env_});
  PutWithLease(member, "long", 1800);
  StepClock(+2);
  PutWithLease(member, "short", 4);
  StepClock(-1);
  Process watch({"etcdctl", "--endpoints=" + member.endpoint(), "watch", "--rev=1", "short"},
                {"ETCDCTL_API=3"});
  EXPECT_TRUE(watch.WaitForOutput("DELETE")) << watch.output();
  EXPECT_EQ(member.Etcdctl({"get", "long", "--print-value-only"}).out, "value\n");
}

TEST_F(ClockStepTest, ADeadLeaderIsReplaced) {
  Cluster cluster({.dir = dir_.path(), .env = [this](size_t) { return env_; }});
  cluster.Start();
  const size_t leader = cluster.WaitForLeader();
  const size_t other = (leader + 1) % cluster.size();
  StepClock(+2);
  ASSERT_EQ(cluster.Etcdctl(other, {"put", "a", "1"}).exit_code, 0);
  StepClock(-1);
  cluster.member(leader).Signal(SIGKILL);
  bool written = false;
  for (int attempt = 0; attempt < 30 && !written; ++attempt) {
    written = cluster.Etcdctl(other, {"--command-timeout=2s", "put", "a", "2"}).exit_code == 0;
  }
  EXPECT_TRUE(written) << cluster.member(other).output();
}

// Discovery uses gRPC's client, which has timers of its own.
TEST_F(ClockStepTest, RequestsToAFrozenDiscoveryServiceTimeOut) {
  Member service({.data_dir = dir_.path() + "/service", .extra_args = {}});
  service.process().Signal(SIGSTOP);
  StepClock(+1);
  const std::string client_url = "http://127.0.0.1:" + std::to_string(FreePort());
  const std::string peer_url = "http://127.0.0.1:" + std::to_string(FreePort());
  Process member({ServerBinary(), "--data-dir=" + dir_.path() + "/data",
                  "--listen-client-urls=" + client_url, "--advertise-client-urls=" + client_url,
                  "--listen-peer-urls=" + peer_url, "--initial-advertise-peer-urls=" + peer_url,
                  "--discovery-token=token", "--discovery-endpoints=http://" + service.endpoint(),
                  "--discovery-dial-timeout=100ms", "--discovery-request-timeout=100ms"},
                 env_);
  EXPECT_TRUE(member.WaitForOutput("retry connecting to discovery service")) << member.output();
}

}  // namespace
}  // namespace kvorum::e2e::clock_step
