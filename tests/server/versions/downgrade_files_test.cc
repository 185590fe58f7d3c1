#include "server/versions/downgrade_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "mvcc/boltfile/import.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/stale_copy.h"
#include "tests/server/member_harness.h"
#include "wal/segment.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

constexpr char kDatabaseForEtcd[] = "/data/member/snap/db";
constexpr char kLogForEtcd[] = "/data/member/wal";

// Each reading takes `tick`, so that an export appears to be slow.
class TickingClock final : public Clock {
 public:
  TimePoint Now() const override { return now += tick; }
  WallTime WallNow() const override { return {}; }

  Duration tick{0};
  mutable TimePoint now;
};

class DowngradeFilesTest : public ::testing::Test {
 protected:
  DowngradeFilesTest() { member_.config.snapshot_count = 5; }

  // Enables a downgrade to `version`, or cancels it if `version` is empty.
  void Announce(const std::string& version) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_downgrade_info_set()->set_enabled(!version.empty());
    request.mutable_downgrade_info_set()->set_ver(version);
    EXPECT_EQ(member_.Do(std::move(request))->error, Error::kOk);
  }
  std::string StorageVersion() { return member_.server->status().storage_version; }
  bool Becomes(const std::string& storage_version) {
    return member_.StepUntil([&] { return StorageVersion() == storage_version; });
  }
  void BeginDowngrade() {
    member_.OpenAndWaitReady();
    ASSERT_TRUE(Becomes("3.7.0"));
    Announce("3.6.0");
    ASSERT_TRUE(Becomes("3.6.0"));
  }
  StatusOr<raftpb::Snapshot> NewestSnapshot() {
    ASSIGN_OR_RETURN(const auto records, wal::ValidSnapshotEntries(member_.env, kLogForEtcd));
    if (records.empty()) return absl::NotFoundError("the WAL has no snapshot record");
    const std::string name = wal::snap::SnapName(records.back().term, records.back().index);
    return wal::snap::ReadSnapFile(member_.env, JoinPath("/data/member/snap", name));
  }

  // etcd 3.6 needs a bbolt file of its own version that covers the last snapshot, and no later
  // entry that sets a newer version.
  void ExpectEtcdCanStart() {
    ASSERT_OK_AND_ASSIGN(const raftpb::Snapshot snapshot, NewestSnapshot());
    const raftpb::SnapshotMetadata& at = snapshot.metadata();
    ASSERT_OK_AND_ASSIGN(const auto head,
                         mvcc::boltfile::ReadDatabaseSummary(member_.env, kDatabaseForEtcd));
    EXPECT_GE(head.position.index.value(), at.index());
    EXPECT_EQ(head.cluster_version, "3.6.0");
    EXPECT_EQ(head.storage_version, "3.6.0");
    EXPECT_OK(mvcc::boltfile::CheckDatabase(member_.env, kDatabaseForEtcd).status());
    ASSERT_OK_AND_ASSIGN(const wal::Replay log,
                         wal::ReadLog(member_.env, kLogForEtcd,
                                      {.index = Index(at.index()), .term = Term(at.term())}));
    for (const LogEntry& entry : log.entries) {
      etcdserverpb::InternalRaftRequest request;
      ASSERT_TRUE(request.ParseFromString(std::string(entry.data.view())));
      if (request.has_cluster_version_set()) {
        EXPECT_EQ(request.cluster_version_set().ver(), "3.6.0");
      }
    }
  }

  std::optional<mvcc::boltfile::DatabaseSummary> OwnFile() {
    return ReadOwnEtcdDatabase(member_.env, DataPaths::Of(member_.config)).value();
  }
  Index Applied() { return member_.server->status().raft_applied_index; }
  bool IsCurrent() { return OwnFile() && OwnFile()->position.index == Applied(); }
  // Returns a text that differs after each rewrite of the file.
  std::string Marker() { return member_.env.ReadFile("/data/member/SNAP-DB").value_or(""); }
  bool IsReported() { return member_.server->host().conditions.HasAny(kStale); }
  void Pass(Duration time) {
    const TimePoint end = member_.clock.Now() + time;
    while (member_.clock.Now() < end) {
      member_.StepUntilIdle();
      member_.clock.Advance(std::chrono::milliseconds(50));
    }
  }
  void OpenKeeping() {
    member_.config.keep_snap_db = true;
    member_.OpenAndWaitReady();
    ASSERT_TRUE(Becomes("3.7.0"));
    ASSERT_TRUE(member_.StepUntil([&] { return IsCurrent(); }));
  }
  void MakeLarge(int mebibytes = 17) {
    for (int i = 0; i < mebibytes; ++i) {
      ASSERT_EQ(member_.Put(std::to_string(i), std::string(1 << 20, 'v')), Error::kOk);
    }
    ASSERT_TRUE(member_.StepUntil([&] { return IsCurrent(); }));
  }
  void ExpectRefreshes() {
    for (int round = 0; round < 3; ++round) {
      ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
      Pass(std::chrono::minutes(1));
      ASSERT_TRUE(IsCurrent());
    }
    const std::string before = Marker();
    Pass(std::chrono::minutes(3));
    member_.Stop();
    EXPECT_EQ(Marker(), before) << "an unchanged file was rewritten";

    member_.OpenAndWaitReady();
    ASSERT_EQ(member_.Put("k", "last"), Error::kOk);
    const Index last = Applied();
    member_.Stop();
    EXPECT_GE(OwnFile().value().position.index, last);
  }

  static constexpr ConditionType kStale = ConditionType::kSnapDbStale;
  MemberHarness member_;
};

TEST_F(DowngradeFilesTest, LowersTheStorageVersionOnceThePreviousReleaseCanStart) {
  member_.OpenAndWaitReady();
  ASSERT_EQ(member_.Put("a", "1"), Error::kOk);
  ASSERT_TRUE(Becomes("3.7.0"));
  EXPECT_FALSE(member_.env.Exists(kDatabaseForEtcd));
  Announce("3.6.0");
  ASSERT_TRUE(member_.StepUntil([&] {
    const bool done = StorageVersion() == "3.6.0";
    EXPECT_TRUE(!done || member_.env.Exists(kDatabaseForEtcd));
    return done;
  }));
  EXPECT_EQ(member_.server->cluster_version(), "3.6.0");
  member_.Crash();
  ExpectEtcdCanStart();
}

// Snapshots and the bbolt file keep advancing, and each round cuts the power at a different step.
TEST_F(DowngradeFilesTest, PreviousReleaseCanStartAfterACrashAtAnyStep) {
  BeginDowngrade();
  for (int round = 0; round < 40; ++round) {
    const auto put = member_.Start(MemberHarness::PutRequest("k", std::string(round * 50, 'v')));
    for (int i = 0; i < round; ++i) {
      member_.server->StepStage(static_cast<size_t>(round + i) % EtcdServer::kStages);
    }
    if (!put->done()) (void)member_.server->Abandon(put.get());
    if (round % 3 != 0) {
      member_.StepUntilIdle();
      continue;
    }
    member_.Crash({.seed = static_cast<uint64_t>(round)});
    ExpectEtcdCanStart();
    member_.OpenAndWaitReady();
  }
  ASSERT_OK_AND_ASSIGN(const raftpb::Snapshot last, NewestSnapshot());
  EXPECT_GT(last.metadata().index(), 30u) << "no snapshot followed the first";
}

TEST_F(DowngradeFilesTest, PreviousReleaseCanStartAfterAPurgeForLackOfSpace) {
  member_.config.snapshot_count = 10'000;
  member_.config.log_bounds.segment_bytes = 50'000;
  BeginDowngrade();
  member_.env.SetFreeBytes(WalPurger::kFreeForMaxWals - 1'000'000);
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(member_.Put("k", std::string(20'000, 'v')), Error::kOk);
    ASSERT_TRUE(member_.StepUntil(
        [&] { return wal::ListSegments(member_.env, kLogForEtcd).value().size() <= 2; }));
    ExpectEtcdCanStart();
  }
}

TEST_F(DowngradeFilesTest, DeletesTheDatabaseWhenTheVersionRises) {
  BeginDowngrade();
  Announce("");
  ASSERT_TRUE(Becomes("3.7.0"));
  EXPECT_TRUE(member_.StepUntil([&] { return !member_.env.Exists(kDatabaseForEtcd); }));
  // Snapshots no longer wait for a bbolt file.
  ASSERT_OK_AND_ASSIGN(const raftpb::Snapshot before, NewestSnapshot());
  for (int i = 0; i < 10; ++i) ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  EXPECT_TRUE(member_.StepUntil([&] {
    const auto now = NewestSnapshot();
    return now.ok() && now->metadata().index() > before.metadata().index() + 5;
  }));
  EXPECT_FALSE(member_.env.Exists(kDatabaseForEtcd));
}

TEST_F(DowngradeFilesTest, MemberWithoutSpaceContinuesAndRetries) {
  member_.OpenAndWaitReady();
  ASSERT_TRUE(Becomes("3.7.0"));
  member_.env.SetFreeBytes(member_.config.log_bounds.segment_bytes);
  Announce("3.6.0");
  ASSERT_TRUE(member_.StepUntil([&] { return member_.server->cluster_version() == "3.6.0"; }));
  for (int i = 0; i < 10; ++i) ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  EXPECT_TRUE(member_.StepUntil([&] { return NewestSnapshot().ok(); })) << "the log grows";
  EXPECT_EQ(StorageVersion(), "3.7.0");
  EXPECT_FALSE(member_.env.Exists(kDatabaseForEtcd));
  EXPECT_TRUE(IsReported());
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  EXPECT_TRUE(Becomes("3.6.0"));
  EXPECT_FALSE(IsReported());
  member_.Crash();
  ExpectEtcdCanStart();
}

TEST_F(DowngradeFilesTest, RefreshesAChangedFileAtTheFormerVersion) {
  member_.config.snapshot_count = 10'000;
  BeginDowngrade();
  ExpectRefreshes();
  ExpectEtcdCanStart();
}

TEST_F(DowngradeFilesTest, RefreshesAChangedFileWithTheFlag) {
  OpenKeeping();
  ExpectRefreshes();
}

TEST_F(DowngradeFilesTest, RestartsDoNotPostponeTheRefresh) {
  OpenKeeping();
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  const Index written = Applied();
  for (int round = 0; round < 3; ++round) {
    member_.Crash();
    member_.OpenAndWaitReady();
    Pass(std::chrono::seconds(19));
  }
  EXPECT_GE(OwnFile().value().position.index, written);
}

TEST_F(DowngradeFilesTest, TheIntervalGrowsWithTheFile) {
  OpenKeeping();
  MakeLarge(/*mebibytes=*/33);
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  Pass(DowngradeFiles::kRefreshInterval * 3 / 2);
  EXPECT_FALSE(IsCurrent());
  Pass(DowngradeFiles::kRefreshInterval);
  EXPECT_TRUE(IsCurrent());
}

TEST_F(DowngradeFilesTest, StorageVersionRisesWhileTheFileIsDeleted) {
  BeginDowngrade();
  ASSERT_OK(member_.env.RemoveFile(kDatabaseForEtcd));
  EXPECT_TRUE(Becomes("3.7.0"));
  EXPECT_TRUE(Becomes("3.6.0"));
  ExpectEtcdCanStart();
}

TEST_F(DowngradeFilesTest, KeptFileDelaysNoSnapshotAndSurvivesEveryCrash) {
  OpenKeeping();
  const Index first = Applied();
  for (int i = 0; i < 20; ++i) ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  ASSERT_TRUE(member_.StepUntil([&] {
    const auto snapshot = NewestSnapshot();
    return snapshot.ok() && snapshot->metadata().index() > first.value();
  }));
  EXPECT_EQ(OwnFile().value().position.index, first);

  for (int round = 0; round < 30; ++round) {
    ASSERT_EQ(member_.Put(std::to_string(round), "v"), Error::kOk);
    Pass(DowngradeFiles::kCheckInterval);
    member_.clock.Advance(DowngradeFiles::kRefreshInterval);
    member_.env.Inject({.nth = round + 1, .power_off = true});
    while (member_.server->StepStage(EtcdServer::kMaintenanceStage)) {
    }
    member_.Crash({.seed = static_cast<uint64_t>(round)});
    ASSERT_TRUE(OwnFile());
    ASSERT_OK(mvcc::boltfile::CheckDatabase(member_.env, kDatabaseForEtcd).status());
    member_.OpenAndWaitReady();
    ASSERT_TRUE(OwnFile());
  }
  EXPECT_GT(OwnFile().value().position.index, first + 20) << "no round completed a refresh";
}

TEST_F(DowngradeFilesTest, KeptFileIsNotReadyForADowngradeAndStaysAfterIt) {
  OpenKeeping();
  Announce("3.6.0");
  ASSERT_TRUE(member_.StepUntil([&] {
    EXPECT_TRUE(StorageVersion() != "3.6.0" || OwnFile().value().cluster_version == "3.6.0");
    return StorageVersion() == "3.6.0";
  }));
  ExpectEtcdCanStart();
  Announce("");
  ASSERT_TRUE(Becomes("3.7.0"));
  Pass(2 * DowngradeFiles::kCheckInterval);
  EXPECT_EQ(OwnFile().value().cluster_version, "3.7.0");
}

TEST_F(DowngradeFilesTest, KeptFileReturnsAfterItsDeletion) {
  OpenKeeping();
  ASSERT_OK(member_.env.RemoveFile(kDatabaseForEtcd));
  Pass(2 * DowngradeFiles::kCheckInterval);
  EXPECT_TRUE(IsCurrent());
}

TEST_F(DowngradeFilesTest, AReplacedFileOfAnotherProgramNeverCountsAsOwn) {
  OpenKeeping();
  const std::string foreign = member_.env.ReadFile(kDatabaseForEtcd).value();
  const std::string before = Marker();
  ASSERT_OK(DisownEtcdDatabase(member_.env, DataPaths::Of(member_.config)));
  ASSERT_TRUE(member_.StepUntil([&] { return IsCurrent() && Marker() != before; }));
  ASSERT_OK(member_.env.WriteFile(kDatabaseForEtcd, foreign));
  EXPECT_FALSE(OwnFile());
}

TEST_F(DowngradeFilesTest, RefreshWithoutSpaceKeepsTheOldFileAndIsReported) {
  OpenKeeping();
  for (const uint64_t free : {EtcdDatabaseWriter::kLeftBytes, DowngradeFiles::kMinFreeBytes - 1}) {
    const std::string before = Marker();
    member_.env.SetFreeBytes(free);
    ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
    Pass(std::chrono::minutes(1));
    EXPECT_TRUE(OwnFile());
    EXPECT_EQ(Marker(), before);
    EXPECT_TRUE(IsReported());
    member_.env.SetFreeBytes(uint64_t{1} << 40);
    Pass(std::chrono::minutes(1));
    EXPECT_TRUE(IsCurrent());
    EXPECT_FALSE(IsReported());
  }
}

TEST_F(DowngradeFilesTest, LargeKeptFileYieldsItsSpace) {
  OpenKeeping();
  MakeLarge();
  member_.env.SetFreeBytes(DowngradeFiles::kMinFreeBytes / 2);
  Pass(2 * DowngradeFiles::kCheckInterval);
  EXPECT_FALSE(member_.env.Exists(kDatabaseForEtcd));
  EXPECT_TRUE(IsReported());
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  EXPECT_TRUE(member_.StepUntil([&] { return IsCurrent() && !IsReported(); }));
}

TEST_F(DowngradeFilesTest, SlowExportsArePacedAndDoNotDelayAStop) {
  member_.OpenAndWaitReady();
  ASSERT_TRUE(Becomes("3.7.0"));
  for (int i = 0; i < 17; ++i) {
    ASSERT_EQ(member_.Put(std::to_string(i), std::string(1 << 20, 'v')), Error::kOk);
  }
  TickingClock clock;
  ReplicatedState& state = member_.server->host().state;
  LocalSnapshots snapshots({}, state.store(), state.membership(), {});
  Conditions conditions;
  DowngradeFiles files({.env = &member_.env,
                        .clock = &clock,
                        .paths = DataPaths::Of(member_.config),
                        .keep = true,
                        .membership = &state.membership(),
                        .store = &state.store(),
                        .wal = &state.wal_progress(),
                        .snapshots = &snapshots,
                        .conditions = &conditions,
                        .applied = [&] { return raft::EntryId{Term(2), Applied()}; }});
  clock.tick = std::chrono::seconds(1);
  int steps = 0;
  bool reported = false;
  for (; !IsCurrent(); ++steps) {
    reported |= conditions.HasAny(kStale);
    clock.now = files.Step(clock.now);
  }
  EXPECT_TRUE(reported) << "the file was missing for long";
  EXPECT_FALSE(conditions.HasAny(kStale));

  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  const Duration worked = steps * clock.tick;
  ASSERT_GT(worked, DowngradeFiles::kStopTimeout);
  const TimePoint stop = clock.now;
  files.WriteAtStop();
  EXPECT_LT(clock.now - stop, DowngradeFiles::kStopTimeout);
  while (!IsCurrent()) clock.now = files.Step(clock.now);
  EXPECT_GT(clock.now, TimePoint() + 100 * worked);
  EXPECT_LT(clock.now, TimePoint() + 110 * worked);
}

TEST_F(DowngradeFilesTest, OutdatedFileDoesNotHideALostBackend) {
  OpenKeeping();
  const Index first = Applied();
  for (int i = 0; i < 20; ++i) ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  ASSERT_TRUE(member_.StepUntil([&] {
    const auto snapshot = NewestSnapshot();
    return snapshot.ok() && snapshot->metadata().index() > first.value();
  }));
  member_.Crash();
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  EXPECT_THAT(member_.Open().ToString(), ::testing::HasSubstr("If only STORE is lost"));
}

// kubeadm's rollback must not start etcd on an older copy just because this file exists.
TEST_F(DowngradeFilesTest, OnlyAFileForEtcdLiftsTheGuardOfAnUpgrade) {
  member_.config.snap_db_on_stop = true;
  OpenKeeping();
  ASSERT_OK(member_.env.CreateDir("/data/member/etcd-original"));
  ASSERT_OK(RecordMemberStart(member_.env, DataPaths::Of(member_.config),
                              {.member = MemberId(1), .build = "b", .expect_rollback = true})
                .status());
  EXPECT_TRUE(member_.env.Exists("/data/proxy"));
  Announce("3.6.0");
  ASSERT_TRUE(Becomes("3.6.0"));
  EXPECT_FALSE(member_.env.Exists("/data/proxy"));
  Announce("");
  EXPECT_TRUE(member_.StepUntil([&] { return member_.env.Exists("/data/proxy"); }));
  member_.Stop();
  EXPECT_FALSE(member_.env.Exists("/data/proxy"));
}

}  // namespace
}  // namespace kvorum::server
