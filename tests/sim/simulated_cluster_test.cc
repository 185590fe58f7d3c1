#include "tests/sim/simulated_cluster.h"

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "proto/rpc.pb.h"
#include "tests/sim/check/checkers.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/scheduler/trace.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

// Three founders and a spare, without faults.
struct QuietWorld {
  static Settings QuietSettings() {
    Settings settings{.founders = 3, .spares = 1, .network_latency = 1ms};
    settings.priorities.resize(4);
    settings.disk = {.sync_time = 1ms, .flush_time = 1ms, .memtable_bytes = 1 << 20};
    settings.config.data_dir = "/data";
    settings.config.strict_reconfig_check = false;
    settings.config.log_bounds.segment_bytes = 128 << 10;
    return settings;
  }

  Trace trace;
  SeededScheduler scheduler{1, &trace};
  const Settings settings = QuietSettings();
  History history{scheduler.world().clock()};
  Checkers checkers{&history, {}};
  SimulatedCluster cluster{&scheduler, &settings, &checkers};
  Workload workload{&cluster, &history};
};

// Returns once the leader has exited, and before the others know that its removal is committed. The
// leader proposes it after one second, when its transfer has failed.
void RemoveLeaderUnnoticed(QuietWorld& world, Node& leader) {
  for (Node* const node : world.cluster.ActiveNodes()) {
    if (node == &leader) continue;
    world.scheduler.world().After(600ms, "pause", [node] { node->PauseThread("wal", 800ms); });
    world.scheduler.world().After(1300ms, "cut", [&world, &leader, node] {
      world.cluster.network().Cut(leader.number(), node->number(), 1h);
    });
  }
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(leader.member_id().value());
  etcdserverpb::MemberRemoveResponse response;
  world.workload.CallAsRoot(leader.number(), request, &response).IgnoreError();
  world.scheduler.Sleep(20s);
}

// Random faults reach this case in about one of several thousand seeds.
TEST(SimulatedClusterTest, AJoinerHelpsToElectTheSuccessorOfARemovedLeader) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // It cannot follow fibers.
  static QuietWorld& world = *new QuietWorld;  // The members are leaked, and refer to it.
  const Status result = world.scheduler.Run([] {
    SimulatedCluster& cluster = world.cluster;
    Node& joiner = cluster.node(3);
    joiner.Hold();
    cluster.Start();
    world.scheduler.Sleep(10s);
    const std::vector<Node*> founders = cluster.ActiveNodes();
    const auto leader = std::ranges::find_if(founders, &Node::leads);
    ASSERT_NE(leader, founders.end());
    // A voter declines the leadership until it has applied the addition.
    for (Node* const node : founders) {
      if (node != *leader) node->PauseThread("apply", 1500ms);
    }
    etcdserverpb::MemberAddRequest request;
    request.add_peerurls(Network::PeerUrl(joiner.number()));
    etcdserverpb::MemberAddResponse response;
    ASSERT_EQ(world.workload.CallAsRoot((*leader)->number(), request, &response), absl::OkStatus());
    world.scheduler.Sleep(1s);

    RemoveLeaderUnnoticed(world, **leader);
    ASSERT_TRUE((*leader)->retired()) << cluster.Describe();
    ASSERT_EQ(cluster.ActiveNodes().front()->Members().size(), 4u);
    joiner.Release();
    world.scheduler.Sleep(60s);
    EXPECT_TRUE(joiner.serving()) << cluster.Describe();
    EXPECT_EQ(joiner.Members().size(), 3u);
  });
  EXPECT_EQ(result, absl::OkStatus());
}

}  // namespace
}  // namespace kvorum::sim
