#include "server/space/wal_purger.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "server/takeover/etcd_database_writer.h"
#include "tests/server/cluster_harness.h"
#include "wal/segment.h"

namespace kvorum::server {
namespace {

// Ten segments of 100 entries each. The last two are locked, and followers may need all of them.
class WalPurgerTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kFileBytes = 1000;

  WalPurgerTest() {
    config_.data_dir = "/data";
    paths_ = DataPaths::Of(config_);
    EXPECT_OK(env_.CreateDirs(paths_.wal));
    EXPECT_OK(env_.CreateDirs(paths_.snap));
    for (uint64_t seq = 0; seq < 10; ++seq) {
      const std::string path =
          JoinPath(paths_.wal, wal::SegmentName{seq, Index(100 * seq)}.ToString());
      EXPECT_OK(env_.WriteFile(path, std::string(kFileBytes, 'x')));
    }
    SetMaxWals(5);
  }
  void SetMaxWals(size_t max_wals) {
    purger_ = std::make_unique<WalPurger>(WalPurger::Deps{
        .env = &env_,
        .paths = paths_,
        .max_wals = max_wals,
        .needs = [this] { return needs_; },
        .request_snapshot = [this](Index index) { requested_.push_back(index.value()); }});
  }
  // Runs the job with this much free space, and returns the number of segments that remain.
  size_t KeptWith(uint64_t free_bytes) {
    env_.SetFreeBytes(free_bytes);
    now_ = purger_->Step(now_);
    return env_.List(paths_.wal).value().size();
  }

  FaultEnv env_;
  Config config_;
  DataPaths paths_;
  WalPurger::Needs needs_{
      .applied = Index(950), .first_locked = 8, .extensions_from = Index(UINT64_MAX)};
  std::vector<uint64_t> requested_;
  std::unique_ptr<WalPurger> purger_;
  TimePoint now_;
};

TEST_F(WalPurgerTest, WithEnoughSpaceFollowersAndMaxWalsDecide) {
  needs_.extensions_from = Index(0);
  needs_.followers_from = Index(250);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 8u);
  needs_.followers_from = Index(950);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 5u);
}

TEST_F(WalPurgerTest, GivesUpOnlyWhatIsNecessaryAndExtensionsLast) {
  needs_.extensions_from = Index(699);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers - 2 * kFileBytes), 8u);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForMaxWals), 5u);
  EXPECT_TRUE(requested_.empty());
  EXPECT_EQ(KeptWith(WalPurger::kFreeForExtensions), 4u);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForExtensions - 1), 3u);
}

TEST_F(WalPurgerTest, ALockedSegmentWaitsForASnapshot) {
  while (now_ < TimePoint() + WalPurger::kSnapshotRetry) EXPECT_EQ(KeptWith(0), 2u);
  EXPECT_EQ(requested_, std::vector<uint64_t>{901});
  EXPECT_EQ(KeptWith(0), 2u);
  EXPECT_EQ(requested_.size(), 2u);
  needs_.first_locked = 9;
  EXPECT_EQ(KeptWith(0), 1u);
}

TEST_F(WalPurgerTest, ZeroMeansUnlimited) {
  SetMaxWals(0);
  EXPECT_EQ(KeptWith(0), 10u);
}

TEST_F(WalPurgerTest, LeavesSpaceForABboltFile) {
  needs_.export_bytes = WalPurger::kFreeForFollowers;
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 5u);
  EXPECT_TRUE(requested_.empty()) << "a snapshot whose file does not fit removes the current one";
}

TEST_F(WalPurgerTest, RisksTheBboltFileOnlyWhenWritesAreAboutToFail) {
  needs_.export_bytes = 600'000'000;
  EXPECT_EQ(KeptWith(350'000'000), 2u);
  EXPECT_EQ(KeptWith(WalPurger::kFreeForExtensions), 2u);
  EXPECT_TRUE(requested_.empty());
  EXPECT_EQ(KeptWith(WalPurger::kFreeForExtensions - 1), 2u);
  EXPECT_EQ(requested_.size(), 1u);
}

TEST_F(WalPurgerTest, RequestsASnapshotExactlyIfItsBboltFileFits) {
  needs_.first_locked = 0;
  needs_.export_bytes = 1'000'000;
  KeptWith(EtcdDatabaseWriter::kLeftBytes + needs_.export_bytes - 1);
  EXPECT_TRUE(requested_.empty());
  KeptWith(EtcdDatabaseWriter::kLeftBytes + needs_.export_bytes);
  EXPECT_EQ(requested_.size(), 1u);
}

TEST_F(WalPurgerTest, AFileThatNoRollbackNeedsDelaysNoSnapshot) {
  needs_.first_locked = 0;
  needs_.export_bytes = 1'000'000;
  needs_.for_rollback = false;
  KeptWith(EtcdDatabaseWriter::kLeftBytes + needs_.export_bytes - 1);
  EXPECT_EQ(requested_.size(), 1u);
}

TEST_F(WalPurgerTest, MakesSpaceForARefusedSnapshotUntilTheMemberAdvances) {
  needs_.extensions_from = Index(650);
  purger_->OnSnapshotLacksSpace();
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 4u);
  purger_->OnSnapshotLacksSpace();
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 2u);
  ++needs_.applied;
  needs_.first_locked = 9;
  EXPECT_EQ(KeptWith(WalPurger::kFreeForFollowers), 2u);
}

class SmallVolumeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.Configure([](Config* config) {
      config->log_bounds.memory_bytes = 100'000;
      config->log_bounds.segment_bytes = 100'000;
    });
    cluster_.OpenAndWaitReady();
    for (auto& node : cluster_.nodes) node->env.SetFreeBytes(WalPurger::kFreeForExtensions);
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      value_ = StrCat(++writes_, std::string(30'000, 'x'));
      ASSERT_EQ(cluster_.Put(cluster_.leader(), "k", value_), Error::kOk);
    }
  }
  bool WalShrinks(size_t member) {
    return cluster_.StepUntil([&] {
      return wal::ListSegments(cluster_.nodes[member]->env, "/data/member/wal").value().size() <= 2;
    });
  }

  ClusterHarness cluster_{3};
  int writes_ = 0;
  std::string value_;
};

TEST_F(SmallVolumeTest, PowerLossAfterAPurgeLosesNothing) {
  for (int round = 0; round < 4; ++round) {
    Write(13);
    for (size_t i = 0; i < 3; ++i) ASSERT_TRUE(WalShrinks(i));
    Write(round);
    for (size_t i = 0; i < 3; ++i) {
      ASSERT_OK(cluster_.nodes[i]->env.SyncDir("/data/member/wal"));
      cluster_.Crash(i);
    }
    ASSERT_NO_FATAL_FAILURE(cluster_.OpenAndWaitReady());
    for (size_t i = 0; i < 3; ++i) {
      EXPECT_TRUE(cluster_.Get(i, "k") == value_);
      EXPECT_EQ(cluster_.at(i).revision(), Revision(1 + writes_));
    }
  }
}

TEST_F(SmallVolumeTest, FollowerCatchesUpWithoutThePurgedEntries) {
  const size_t late = (cluster_.leader() + 1) % 3;
  cluster_.Stop(late);
  Write(30);
  ASSERT_TRUE(WalShrinks(cluster_.leader()));
  ASSERT_OK(cluster_.Open(late));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_TRUE(cluster_.Get(late, "k") == value_);
}

TEST_F(SmallVolumeTest, WalYieldsToACheckpointOnlyIfThatCanMakeItFit) {
  constexpr uint64_t kFree = 2 * WalPurger::kFreeForFollowers;
  const size_t follower = (cluster_.leader() + 1) % 3;
  FaultEnv& env = cluster_.nodes[follower]->env;
  env.SetFreeBytes(kFree);
  Write(20);
  const auto offer = [&](uint64_t bytes) {
    auto snapshot = std::make_shared<raft::Snapshot>();
    snapshot->metadata.index = Index(1000);
    peer::CheckpointOffer checkpoint;
    checkpoint.message.term = cluster_.at(follower).term();
    checkpoint.message.snapshot = snapshot;
    checkpoint.files = {{"000009.sst", bytes}, {"MANIFEST-000005", 100}, {"CURRENT", 16}};
    return cluster_.at(follower).host().peers.BeginCheckpoint(checkpoint).status();
  };
  EXPECT_CODE(kResourceExhausted, offer(2 * kFree));
  cluster_.StepFor(std::chrono::seconds(1));
  EXPECT_EQ(cluster_.at(follower).state().store()->backend().Flush(), absl::OkStatus());
  cluster_.StepFor(std::chrono::seconds(1));
  EXPECT_EQ(wal::ListSegments(env, "/data/member/wal").value().front().seq, 0u);
  EXPECT_CODE(kResourceExhausted, offer(kFree));
  EXPECT_TRUE(WalShrinks(follower));
}

}  // namespace
}  // namespace kvorum::server
