// Tests the Raft log in memory and in the WAL, as lagging followers and restarts use it.

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

constexpr size_t kValueBytes = 40'000;

size_t CountFiles(Env& env, const std::string& dir, std::string_view suffix) {
  const std::vector<std::string> names = env.List(dir).value();
  return static_cast<size_t>(std::count_if(
      names.begin(), names.end(), [&](const std::string& n) { return n.ends_with(suffix); }));
}

// Follower `late_` misses `count` large writes, of which few stay in the leader's memory.
class LogCatchUpTest : public ::testing::Test {
 protected:
  void Start(uint64_t catchup_entries) {
    cluster_.Configure([&](Config* config) {
      config->snapshot_count = 50;
      config->snapshot_catchup_entries = catchup_entries;
      config->log_bounds.memory_bytes = 1 << 20;
      config->log_bounds.segment_bytes = 256 << 10;
    });
    cluster_.OpenAndWaitReady();
    late_ = (cluster_.leader() + 1) % 3;
    Put(0);
    ASSERT_TRUE(cluster_.StepUntil([&] { return CaughtUp(); }));
    store_ = cluster_.at(late_).state().store().Get();
  }
  // Waits until released WAL segments are purged.
  void WaitForPurge() { cluster_.StepFor(std::chrono::seconds(70)); }
  void Miss(int count) {
    cluster_.network.Cut(cluster_.IdOf(late_));
    for (int i = 1; i <= count; ++i) Put(i);
  }
  void Put(int i) {
    const std::string value = std::to_string(i) + std::string(kValueBytes, 'x');
    ASSERT_EQ(cluster_.Put(cluster_.leader(), "k" + std::to_string(i % 10), value), Error::kOk);
  }
  bool CaughtUp() {
    const size_t leader = cluster_.leader();
    return leader != kNobody && cluster_.at(late_).status().raft_applied_index ==
                                    cluster_.at(leader).status().raft_applied_index;
  }
  void HealAndCatchUp() {
    cluster_.network.Heal(cluster_.IdOf(late_));
    ASSERT_TRUE(cluster_.StepUntil([&] { return CaughtUp(); }));
    EXPECT_EQ(cluster_.HashKv(late_), cluster_.HashKv(cluster_.leader()));
  }
  bool GotTheDatabase() { return cluster_.at(late_).state().store().Get() != store_; }
  FaultEnv& EnvOf(size_t i) { return cluster_.nodes[i]->env; }

  ClusterHarness cluster_{3};
  size_t late_ = 0;
  std::shared_ptr<mvcc::Store> store_;
};

TEST_F(LogCatchUpTest, EvictedEntriesAreReadFromTheWal) {
  Start(/*catchup_entries=*/1000);
  Miss(200);
  WaitForPurge();
  HealAndCatchUp();
  EXPECT_FALSE(GotTheDatabase());
  Put(201);
  ASSERT_TRUE(cluster_.StepUntil([&] { return CaughtUp(); }));
}

TEST_F(LogCatchUpTest, FollowerBehindTheLogReceivesASnapshot) {
  Start(/*catchup_entries=*/80);
  Miss(400);
  WaitForPurge();
  EXPECT_LT(CountFiles(EnvOf(cluster_.leader()), "/data/member/wal", ".wal"), 45u) << "of 60";
  HealAndCatchUp();
  EXPECT_TRUE(GotTheDatabase());
}

TEST_F(LogCatchUpTest, WithFrequentSnapshotsTheLogIsShort) {
  cluster_.Configure([](Config* config) {
    config->snapshot_count = 10;
    config->snapshot_catchup_entries = 10;
  });
  cluster_.OpenAndWaitReady();
  late_ = (cluster_.leader() + 1) % 3;
  Put(0);
  ASSERT_TRUE(cluster_.StepUntil([&] { return CaughtUp(); }));
  store_ = cluster_.at(late_).state().store().Get();
  Miss(30);
  HealAndCatchUp();
  EXPECT_TRUE(GotTheDatabase());
}

// This also shows that the entries were not in memory.
TEST_F(LogCatchUpTest, SendsASnapshotIfTheWalIsUnreadable) {
  Start(/*catchup_entries=*/1000);
  Miss(200);
  EnvOf(cluster_.leader())
      .Inject({.op = FaultEnv::Op::kRead, .and_all_after = true, .path_part = ".wal"});
  HealAndCatchUp();
  EXPECT_TRUE(GotTheDatabase());
}

TEST_F(LogCatchUpTest, AfterARestartTheLogIsOnDiskAsBefore) {
  cluster_.Configure([](Config* config) { config->log_bounds.memory_bytes = 1 << 20; });
  cluster_.OpenAndWaitReady();
  late_ = (cluster_.leader() + 1) % 3;
  Put(0);
  ASSERT_TRUE(cluster_.StepUntil([&] { return CaughtUp(); }));
  store_ = cluster_.at(late_).state().store().Get();
  Miss(100);
  for (size_t i = 0; i < 3; ++i) {
    if (i == late_) continue;
    cluster_.Stop(i);
    ASSERT_OK(cluster_.Open(i));
  }
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
  HealAndCatchUp();
  EXPECT_FALSE(GotTheDatabase());
}

TEST_F(LogCatchUpTest, RestartedLeaderSendsASnapshotIfTheWalIsUnreadable) {
  cluster_.Configure([](Config* config) { config->log_bounds.memory_bytes = 1 << 20; });
  cluster_.OpenAndWaitReady();
  late_ = (cluster_.leader() + 1) % 3;
  store_ = cluster_.at(late_).state().store().Get();
  Miss(100);
  for (size_t i = 0; i < 3; ++i) {
    if (i == late_) continue;
    cluster_.Stop(i);
    ASSERT_OK(cluster_.Open(i));
    EnvOf(i).Inject({.op = FaultEnv::Op::kRead, .and_all_after = true, .path_part = ".wal"});
  }
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
  HealAndCatchUp();
  EXPECT_TRUE(GotTheDatabase());
}

// The leader is killed while it catches up a lagging follower, and the next leader continues.
TEST_F(LogCatchUpTest, NextLeaderAlsoCatchesUpTheFollower) {
  Start(/*catchup_entries=*/1000);
  Miss(200);
  cluster_.network.Heal(cluster_.IdOf(late_));
  const auto applied = [&] { return cluster_.at(late_).status().raft_applied_index; };
  const Index before = applied();
  while (applied() < before + 40) {
    if (!cluster_.Step()) cluster_.clock.Advance(std::chrono::milliseconds(10));
  }
  const size_t old = cluster_.leader();
  ASSERT_NE(old, kNobody);
  ASSERT_FALSE(CaughtUp());
  cluster_.Crash(old);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody && CaughtUp(); }));
  EXPECT_FALSE(GotTheDatabase());
}

TEST_F(LogCatchUpTest, ProposalsOverTheUncommittedLimitWait) {
  cluster_.Configure([](Config* config) { config->log_bounds.uncommitted_bytes = 100'000; });
  cluster_.OpenAndWaitReady();
  const size_t leader = cluster_.leader();
  std::vector<std::unique_ptr<TestCall>> calls;
  for (int i = 0; i < 20; ++i) {
    calls.push_back(std::make_unique<TestCall>());
    cluster_.at(leader).Propose(
        std::make_unique<etcdserverpb::InternalRaftRequest>(
            MemberHarness::PutRequest("k" + std::to_string(i), std::string(kValueBytes, 'x'))),
        TimePoint::max(), calls.back().get());
    cluster_.at(leader).Step();
  }
  for (const auto& call : calls) {
    ASSERT_TRUE(cluster_.StepUntil([&] { return call->done(); }));
    EXPECT_EQ(call->error, Error::kOk);
  }
}

TEST(LogOfOneTest, RetainsNothingOnDiskWithoutFollowers) {
  MemberHarness member;
  member.config.snapshot_count = 50;
  member.config.log_bounds.memory_bytes = 1 << 20;
  member.config.log_bounds.segment_bytes = 256 << 10;
  member.OpenAndWaitReady();
  for (int i = 0; i < 400; ++i) {
    ASSERT_EQ(member.Put("k", std::string(kValueBytes, 'x')), Error::kOk);
  }
  EXPECT_TRUE(member.StepUntil([&] {
    return CountFiles(member.env, "/data/member/wal", ".wal") < 45;
  })) << "of 60";
  member.Crash();
  member.OpenAndWaitReady();
  EXPECT_EQ(member.Value("k"), std::string(kValueBytes, 'x'));
}

class SnapshotByBytesTest : public ::testing::Test {
 protected:
  SnapshotByBytesTest() { member_.config.log_bounds.snapshot_bytes = 400'000; }
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(member_.Put("k", std::string(kValueBytes, 'x')), Error::kOk);
    }
  }
  size_t Snapshots() { return CountFiles(member_.env, "/data/member/snap", ".snap"); }

  MemberHarness member_;
};

TEST_F(SnapshotByBytesTest, TriggersRegardlessOfTheEntryCount) {
  member_.OpenAndWaitReady();
  Put(8);
  EXPECT_EQ(Snapshots(), 0u);
  Put(4);
  EXPECT_TRUE(member_.StepUntil([&] { return Snapshots() == 1; }));
  Put(6);
  EXPECT_EQ(Snapshots(), 1u);
  Put(4);
  EXPECT_TRUE(member_.StepUntil([&] { return Snapshots() == 2; }));
}

TEST_F(SnapshotByBytesTest, CountsBytesAppliedBeforeARestart) {
  member_.OpenAndWaitReady();
  Put(6);
  EXPECT_EQ(Snapshots(), 0u);
  member_.Stop();
  member_.OpenAndWaitReady();
  Put(6);
  EXPECT_TRUE(member_.StepUntil([&] { return Snapshots() == 1; }));
}

}  // namespace
}  // namespace kvorum::server
