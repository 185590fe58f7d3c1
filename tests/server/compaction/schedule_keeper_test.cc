// Tests that the schedule of periodic compaction outlives a process, and never runs early.

#include "server/compaction/schedule_keeper.h"

#include <gtest/gtest.h>

#include "server/compaction/auto_compactor.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server::schedule_test {
namespace {

using namespace std::chrono_literals;

constexpr char kFile[] = "/data/member/COMPACTION";
// A member with the default flags has put a=1 at revision 2, 90 seconds before it wrote this.
constexpr char kFormat1[] =
    "kvorum compaction schedule 1\n2 1175754091\n1 95000\n2 90000\n1503558800\n";

int64_t Compacted(EtcdServer& server) {
  return server.state().store()->compacted_revision().value();
}

TEST(CompactionScheduleTest, RejectsDamageAndImpossibleValues) {
  const std::string text = kFormat1;
  EXPECT_EQ(EncodeCompactionSchedule(ParseCompactionSchedule(text).value()), text);
  for (size_t i = 0; i < text.size(); ++i) {
    std::string damaged = text;
    damaged[i] ^= 1;
    EXPECT_FALSE(ParseCompactionSchedule(damaged)) << i;
    EXPECT_FALSE(ParseCompactionSchedule(text.substr(0, i))) << i;
  }
  for (const RevisionAge& bad : std::vector<RevisionAge>{{Revision(3), 1s},
                                                         {Revision(0), 1s},
                                                         {Revision(2), -1s},
                                                         {Revision(2), Duration::max()}}) {
    EXPECT_FALSE(
        ParseCompactionSchedule(EncodeCompactionSchedule({.anchor = Revision(2), .ages = {bad}})));
  }
}

TEST(CompactionScheduleTest, StaysSmallAndPreciseOverManyRestarts) {
  constexpr int64_t kMinutes = 10'000;
  ManualClock clock;
  std::vector<RevisionAge> ages;
  for (int64_t revision = 0; revision < 3 * kMinutes;) {
    RevisionTimes times(clock, kMinutes * 1min);
    times.Merge(ages, clock.Now());
    for (int i = 0; i < 37; ++i) {
      clock.Advance(1min);
      times.Record(Revision(++revision));
    }
    ages = times.Export(Revision(revision));
    ASSERT_LE(ages.size(), 505u);
    if (revision <= kMinutes) continue;
    const int64_t kept = revision - times.LatestExpired(clock.Now()).value().value();
    ASSERT_GE(kept, kMinutes);
    ASSERT_LE(kept, kMinutes + kMinutes / 250);
  }
}

class ScheduleKeeperTest : public ::testing::Test {
 protected:
  void SetUp() override {
    member_.config.auto_compaction_retention = "100s";
    member_.OpenAndWaitReady();
  }
  void Pass(Duration time) {
    for (; time > 0s; time -= 1s) {
      member_.clock.Advance(1s);
      member_.StepUntilIdle();
    }
  }
  void Put(const char* value = "1") { ASSERT_EQ(member_.Put("a", value), Error::kOk); }
  // Returns true if a compaction could remove the revisions before the first put.
  bool Expired() {
    return member_.server->host().compactor->RetentionBoundary(member_.clock.Now()) >= Revision(2);
  }
  void ExpectExpiryBetween(Duration earliest, Duration latest) {
    Pass(earliest);
    EXPECT_FALSE(Expired());
    Pass(latest - earliest);
    EXPECT_TRUE(Expired());
  }
  void RestartWithFile(const std::string& text) {
    member_.Stop();
    ASSERT_OK(member_.env.WriteFile(kFile, text));
    member_.OpenAndWaitReady();
  }

  MemberHarness member_;
};

TEST_F(ScheduleKeeperTest, CompactsDespiteFrequentPowerLosses) {
  for (int run = 0; run < 12; ++run) {
    for (int second = 0; second < 20; ++second) {
      Put();
      Pass(1s);
      ASSERT_LE(Compacted(*member_.server),
                std::max<int64_t>(1, member_.server->revision().value() - 99));
    }
    member_.Crash();
    member_.OpenAndWaitReady();
  }
  EXPECT_GT(Compacted(*member_.server), 40);
}

TEST_F(ScheduleKeeperTest, CountsNeitherDowntimeNorTheWallClock) {
  Put();
  Pass(60s);
  member_.Stop();
  member_.clock.Advance(24h);
  member_.OpenAndWaitReady();
  member_.clock.JumpWall(24h);
  ExpectExpiryBetween(39s, 42s);
}

TEST_F(ScheduleKeeperTest, ReadsFormat1AlsoWithForceNewCluster) {
  Put();
  member_.config.force_new_cluster = true;
  RestartWithFile(kFormat1);
  ExpectExpiryBetween(9s, 10s);
}

TEST_F(ScheduleKeeperTest, ALongerRetentionAppliesToSavedAges) {
  Put();
  member_.config.auto_compaction_retention = "150s";
  RestartWithFile(kFormat1);
  ExpectExpiryBetween(59s, 60s);
}

TEST_F(ScheduleKeeperTest, IgnoresTheFileOfAnotherHistory) {
  Put("2");
  RestartWithFile(kFormat1);
  ExpectExpiryBetween(99s, 100s);
}

TEST_F(ScheduleKeeperTest, IgnoresAFileThatIsAheadOfTheBackend) {
  RestartWithFile(kFormat1);
  Pass(2s);
  Put();
  ExpectExpiryBetween(99s, 110s);
}

TEST_F(ScheduleKeeperTest, AnIdleMemberWritesOnlyDuringAnAlarm) {
  Put();
  RestartWithFile(kFormat1);
  Pass(60s);
  EXPECT_EQ(member_.env.ReadFile(kFile).value(), kFormat1);
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  ASSERT_EQ(member_.Do(request)->error, Error::kOk);
  Pass(10s);
  EXPECT_NE(member_.env.ReadFile(kFile).value(), kFormat1);
}

TEST_F(ScheduleKeeperTest, RetriesAFailedWrite) {
  member_.env.Inject({.op = FaultEnv::Op::kRename, .path_part = "COMPACTION"});
  Put();
  Pass(1s);
  EXPECT_FALSE(member_.env.Exists(kFile));
  Pass(10s);
  EXPECT_TRUE(member_.env.Exists(kFile));
}

class ClusterScheduleTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.Configure([](Config* config) { config->auto_compaction_retention = "30s"; });
    cluster_.OpenAndWaitReady();
    leader_ = cluster_.leader();
    other_ = (leader_ + 1) % 3;
  }

  ClusterHarness cluster_{3};
  size_t leader_ = 0;
  size_t other_ = 0;
};

TEST_F(ClusterScheduleTest, ALeaderWithoutAFileContinuesTheScheduleOfItsPeers) {
  cluster_.Crash(other_);
  ASSERT_EQ(cluster_.Put(leader_, "a", "1"), Error::kOk);
  cluster_.StepFor(35s);
  ASSERT_LT(Compacted(cluster_.at(leader_)), 2);
  ASSERT_EQ(cluster_.Put(leader_, "a", "2"), Error::kOk);
  ASSERT_FALSE(cluster_.nodes[other_]->env.Exists(kFile));
  ASSERT_OK(cluster_.Open(other_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  TestWait moved;
  cluster_.at(leader_).MoveLeader(cluster_.IdOf(other_), TimePoint::max(), &moved);
  ASSERT_TRUE(cluster_.StepUntil([&] { return moved.done(); }));
  cluster_.StepFor(5s);
  EXPECT_EQ(Compacted(cluster_.at(other_)), 2);
}

TEST_F(ClusterScheduleTest, TheFileAwaitsTheWal) {
  cluster_.StallDisk(other_);
  ASSERT_EQ(cluster_.Put(leader_, "a", "1"), Error::kOk);
  cluster_.StepFor(5s);
  ASSERT_EQ(cluster_.at(other_).revision(), Revision(2));
  EXPECT_FALSE(cluster_.nodes[other_]->env.Exists(kFile));
  cluster_.RepairDisk(other_);
  cluster_.StepFor(5s);
  EXPECT_TRUE(cluster_.nodes[other_]->env.Exists(kFile));
}

}  // namespace
}  // namespace kvorum::server::schedule_test
