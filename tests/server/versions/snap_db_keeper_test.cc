#include "server/versions/snap_db_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

#include "mvcc/boltfile/checker.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/key_value_view.h"
#include "server/takeover/etcd_files.h"
#include "server/takeover/stale_copy.h"
#include "tests/mvcc/boltfile/bolt_image.h"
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

class SnapDbKeeperTest : public ::testing::Test {
 protected:
  SnapDbKeeperTest() { member_.config.snapshot_count = 5; }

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
  // Returns a text that differs after each refresh of the file.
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
  void AwaitCurrent() {
    ASSERT_TRUE(member_.StepUntil([&] { return IsCurrent(); }));
  }
  mvcc::boltfile::Meta FileMeta() {
    return *mvcc::boltfile::ReadMeta(**member_.env.Open(kDatabaseForEtcd, OpenMode::kRead));
  }
  bool WasAppended() { return FileMeta().freelist == mvcc::boltfile::kNoFreelist; }
  mvcc::Store& Store() { return *member_.server->state().store().Get(); }
  Error Delete(const std::string& key) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_delete_range()->set_key(key);
    return member_.Do(std::move(request))->error;
  }
  // Compacts to the current revision, and waits until the rows are purged.
  void CompactPhysically() {
    (void)member_.Compact(Store().current_revision().value());
    TestWait wait;
    member_.server->WaitCompacted(&wait);
    ASSERT_TRUE(member_.StepUntil([&] { return wait.done(); }));
  }

  // Returns the rows that a program sees once it has finished the scheduled compaction.
  static mvcc::boltfile::Buckets Compacted(mvcc::boltfile::Buckets buckets) {
    buckets["meta"].erase("finishedCompactRev");
    const auto scheduled = mvcc::ParseRowKey(buckets["meta"]["scheduledCompactRev"]);
    if (!scheduled) return buckets;
    std::map<std::string, std::string> latest;  // The last row key of each key.
    mvcc::boltfile::Rows kept = buckets["key"];
    for (const auto& [row_key, value] : buckets["key"]) {
      const mvcc::RowKey row = *mvcc::ParseRowKey(row_key);
      if (row.revision.main > scheduled->revision.main) break;
      kept.erase(
          std::exchange(latest[std::string(mvcc::KeyValueView::Parse(value)->key)], row_key));
      if (row.tombstone) kept.erase(row_key);
    }
    buckets["key"] = std::move(kept);
    return buckets;
  }
  mvcc::boltfile::Buckets FileRows() {
    const auto file = member_.env.Open(kDatabaseForEtcd, OpenMode::kRead).value();
    EXPECT_OK(mvcc::boltfile::Check(*file));
    return Compacted(mvcc::boltfile::ReadImage(*file).value());
  }
  mvcc::boltfile::Buckets StoreRows() {
    mvcc::boltfile::DatabaseExport database(Store().NewTwoPassIterator());
    EXPECT_OK(database.PlanAll());
    const std::string image = database.Read(database.bytes()).value();
    mvcc::boltfile::StringFile file(image);
    return Compacted(mvcc::boltfile::ReadImage(file).value());
  }
  void ChangeRandomly(std::mt19937_64& random) {
    const std::string name = std::to_string(random() % 20);
    const auto lease = static_cast<int64_t>(1 + random() % 200);
    etcdserverpb::InternalRaftRequest request;
    switch (random() % 12) {
      case 0:
        return CompactPhysically();
      case 1:
      case 2:
        request.mutable_delete_range()->set_key(name);
        break;
      case 3:
      case 4:
        request.mutable_lease_grant()->set_id(lease);
        request.mutable_lease_grant()->set_ttl(1'000'000);
        break;
      case 5:
        request.mutable_lease_revoke()->set_id(lease);
        break;
      case 6:
        request.mutable_auth_role_add()->set_name(name + std::string(500, 'r'));
        break;
      case 7:
        request.mutable_auth_role_delete()->set_role(name + std::string(500, 'r'));
        break;
      default:
        request = MemberHarness::PutRequest(name, std::string(random() % 30'000, 'v'),
                                            random() % 4 == 0 ? lease : 0);
    }
    member_.Do(std::move(request));
  }
  void ExpectRefreshes() {
    for (int round = 0; round < 3; ++round) {
      ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
      Pass(SnapDbKeeper::kRefreshInterval + 2 * SnapDbKeeper::kCheckInterval);
      ASSERT_TRUE(IsCurrent());
      EXPECT_TRUE(WasAppended());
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

TEST_F(SnapDbKeeperTest, LowersTheStorageVersionOnceThePreviousReleaseCanStart) {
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
TEST_F(SnapDbKeeperTest, PreviousReleaseCanStartAfterACrashAtAnyStep) {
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

TEST_F(SnapDbKeeperTest, PreviousReleaseCanStartAfterAPurgeForLackOfSpace) {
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

TEST_F(SnapDbKeeperTest, DeletesTheDatabaseWhenTheVersionRises) {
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

TEST_F(SnapDbKeeperTest, MemberWithoutSpaceContinuesAndRetries) {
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

TEST_F(SnapDbKeeperTest, RefreshesAChangedFileAtTheFormerVersion) {
  member_.config.snapshot_count = 10'000;
  BeginDowngrade();
  ExpectRefreshes();
  ExpectEtcdCanStart();
}

TEST_F(SnapDbKeeperTest, RefreshesAChangedFileWithTheFlag) {
  OpenKeeping();
  ExpectRefreshes();
}

TEST_F(SnapDbKeeperTest, FileEqualsTheStoreAfterRandomChangesAndPowerCuts) {
  member_.config.snapshot_count = 10'000;
  OpenKeeping();
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): a failure must repeat.
  int appended = 0;
  int interrupted = 0;
  for (int round = 0; round < 150; ++round) {
    SCOPED_TRACE(round);
    for (uint64_t n = random() % 12; n > 0; --n) ChangeRandomly(random);
    ASSERT_EQ(member_.Put("round", std::to_string(round)), Error::kOk);
    const auto before = FileRows();
    const auto after = StoreRows();
    member_.clock.Advance(SnapDbKeeper::kRefreshInterval);
    if (round % 4 == 3) {
      // A refresh has about ten operations. Every other cut interrupts a rewrite.
      if (round % 8 == 7) {
        const auto file = member_.env.Open(kDatabaseForEtcd, OpenMode::kReadWrite).value();
        ASSERT_OK(file->Truncate(FileMeta().pages * 4096));
      }
      member_.env.SyncEverything();
      member_.env.Inject({.nth = 1 + round / 8 % 14, .power_off = true});
      while (member_.server->StepStage(EtcdServer::kMaintenanceStage)) {
      }
      member_.Crash({.files = random() % 2 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                     .names = random() % 2 == 0 ? Unsynced::kPrefixKept : Unsynced::kLost,
                     .seed = random()});
      ASSERT_TRUE(OwnFile());
      ASSERT_TRUE(FileRows() == before || FileRows() == after);
      interrupted += FileRows() != after;
      member_.OpenAndWaitReady();
      member_.clock.Advance(SnapDbKeeper::kRefreshInterval);
    }
    ASSERT_NO_FATAL_FAILURE(AwaitCurrent());
    ASSERT_TRUE(FileRows() == StoreRows());
    appended += WasAppended();
  }
  EXPECT_GT(appended, 90);
  EXPECT_GT(interrupted, 10);
}

// tar reads the size, and then the bytes in order.
TEST_F(SnapDbKeeperTest, ASlowCopyIsWhole) {
  OpenKeeping();
  const auto file = member_.env.Open(kDatabaseForEtcd, OpenMode::kRead).value();
  std::string copy(file->Size().value(), '\0');
  mvcc::boltfile::Buckets at_first_read;
  constexpr size_t kChunk = 64 << 10;
  for (size_t offset = 0; offset < copy.size(); offset += kChunk) {
    ASSERT_EQ(member_.Put("k", std::string(200'000, 'v')), Error::kOk);
    CompactPhysically();
    if (offset == 0) at_first_read = FileRows();
    const size_t size = std::min(kChunk, copy.size() - offset);
    ASSERT_OK(file->ReadAt(offset, std::span(copy).subspan(offset, size)));
  }
  mvcc::boltfile::StringFile copied(copy);
  ASSERT_OK(mvcc::boltfile::Check(copied));
  EXPECT_TRUE(Compacted(*mvcc::boltfile::ReadImage(copied)) == at_first_read);
}

TEST_F(SnapDbKeeperTest, WritesAtMostThreeTimesTheChangedBytes) {
  member_.config.snapshot_count = 10'000;
  OpenKeeping();
  constexpr uint64_t kValueBytes = 100'000;
  // The database first grows, and then keeps its size.
  for (const bool grows : {true, false}) {
    uint64_t changed = 0;
    uint64_t pages = 0;
    int rewrites = 0;
    for (int i = 0; i < (grows ? 60 : 150); ++i) {
      const uint64_t before = FileMeta().pages;
      ASSERT_EQ(member_.Put(std::to_string(i % 60), std::string(kValueBytes, 'v')), Error::kOk);
      changed += kValueBytes;
      if (!grows && i % 10 == 0) {
        CompactPhysically();
      } else {
        member_.clock.Advance(SnapDbKeeper::kRefreshInterval);
      }
      AwaitCurrent();
      pages += FileMeta().pages - (WasAppended() ? before : 0);
      rewrites += !WasAppended();
    }
    EXPECT_GE(rewrites, 1);
    EXPECT_LE(pages * 4096, 3 * changed);
    EXPECT_LE(FileMeta().pages * 4096, 3 * 60 * kValueBytes);
  }
}

TEST_F(SnapDbKeeperTest, ACompactionWaitsOnlyForAnAppendOfItsTombstones) {
  OpenKeeping();
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  AwaitCurrent();
  const TimePoint began = member_.clock.Now();
  ASSERT_EQ(Delete("k"), Error::kOk);
  ASSERT_EQ(member_.Put("other", "v"), Error::kOk);
  CompactPhysically();
  EXPECT_LT(member_.clock.Now() - began, SnapDbKeeper::kRefreshInterval);
  EXPECT_TRUE(WasAppended());
  EXPECT_TRUE(FileRows() == StoreRows());
}

TEST_F(SnapDbKeeperTest, AFailedRefreshDelaysNoCompactionAndRevivesNoKey) {
  OpenKeeping();
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  AwaitCurrent();
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes - 1);
  ASSERT_EQ(Delete("k"), Error::kOk);
  ASSERT_EQ(member_.Put("other", "v"), Error::kOk);
  ASSERT_NO_FATAL_FAILURE(CompactPhysically());
  EXPECT_FALSE(IsCurrent());
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  AwaitCurrent();
  EXPECT_FALSE(WasAppended());
  EXPECT_TRUE(FileRows() == StoreRows());
}

TEST_F(SnapDbKeeperTest, ADefragmentationRemovesCompactedValuesFromTheFileOnce) {
  OpenKeeping();
  const auto has_secret = [&] {
    return member_.env.ReadFile(kDatabaseForEtcd)->contains("s3cret");
  };
  ASSERT_EQ(member_.Put("k", "s3cret"), Error::kOk);
  ASSERT_EQ(member_.Put("k", "public"), Error::kOk);
  CompactPhysically();
  Pass(2 * SnapDbKeeper::kRefreshInterval);
  ASSERT_TRUE(has_secret());
  TestWait wait;
  member_.server->Defragment(&wait);
  ASSERT_TRUE(member_.StepUntil([&] { return wait.done(); }));
  Pass(2 * SnapDbKeeper::kRefreshInterval);
  EXPECT_FALSE(has_secret());
  const std::string marker = Marker();
  Pass(2 * SnapDbKeeper::kRefreshInterval);
  EXPECT_EQ(Marker(), marker);
}

TEST_F(SnapDbKeeperTest, AFileThatWasCopiedBeforeItsMarkerCountsAsOwn) {
  OpenKeeping();
  const std::string copied = member_.env.ReadFile(kDatabaseForEtcd).value();
  for (int i = 0; i < 5; ++i) {
    ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
    AwaitCurrent();
  }
  const std::string later = member_.env.ReadFile(kDatabaseForEtcd).value();
  ASSERT_OK(member_.env.WriteFile(kDatabaseForEtcd, copied));
  EXPECT_TRUE(OwnFile());

  // Once the copy has continued, the original's later file is of another history.
  AwaitCurrent();
  ASSERT_OK(member_.env.WriteFile(kDatabaseForEtcd, later));
  EXPECT_FALSE(OwnFile());
}

TEST_F(SnapDbKeeperTest, AStopUsesTheSpaceThatWasKeptForARewrite) {
  OpenKeeping();
  for (int i = 0; i < 4; ++i) ASSERT_EQ(member_.Put("k", std::string(1'000'000, 'v')), Error::kOk);
  AwaitCurrent();
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes + 1'500'000);
  ASSERT_EQ(member_.Put("k", std::string(1'000'000, 'v')), Error::kOk);
  Pass(3 * SnapDbKeeper::kRefreshInterval);
  ASSERT_TRUE(IsReported());
  ASSERT_FALSE(IsCurrent());
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes + 1'500'000);
  const Index applied = Applied();
  member_.Stop();
  EXPECT_GE(OwnFile()->position.index, applied);
}

TEST_F(SnapDbKeeperTest, ADamagedFileIsRewritten) {
  OpenKeeping();
  ASSERT_EQ(member_.Put("k", std::string(3000, 'v')), Error::kOk);
  AwaitCurrent();
  const auto file = member_.env.Open(kDatabaseForEtcd, OpenMode::kReadWrite).value();
  const uint64_t root = mvcc::boltfile::Reader::Open(*file)->FindBucket("key")->root.page;
  ASSERT_OK(file->WriteAt(root * 4096, "damage"));
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  AwaitCurrent();
  EXPECT_TRUE(FileRows() == StoreRows());
}

TEST_F(SnapDbKeeperTest, GarbageStaysUnderTheQuotaOfARollback) {
  member_.config.quota_backend_bytes = 3 << 20;
  BeginDowngrade();
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(member_.Put(std::to_string(i % 20), std::string(100'000, 'v')), Error::kOk);
    CompactPhysically();
    ASSERT_LT(FileMeta().pages * 4096, 3u << 20);
  }
}

TEST_F(SnapDbKeeperTest, StorageVersionRisesWhileTheFileIsDeleted) {
  BeginDowngrade();
  ASSERT_OK(member_.env.RemoveFile(kDatabaseForEtcd));
  EXPECT_TRUE(Becomes("3.7.0"));
  EXPECT_TRUE(Becomes("3.6.0"));
  ExpectEtcdCanStart();
}

TEST_F(SnapDbKeeperTest, KeptFileDelaysNoSnapshotAndSurvivesEveryCrash) {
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
    Pass(SnapDbKeeper::kCheckInterval);
    member_.clock.Advance(SnapDbKeeper::kRefreshInterval);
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

TEST_F(SnapDbKeeperTest, KeptFileIsNotReadyForADowngradeAndStaysAfterIt) {
  OpenKeeping();
  Announce("3.6.0");
  ASSERT_TRUE(member_.StepUntil([&] {
    EXPECT_TRUE(StorageVersion() != "3.6.0" || OwnFile().value().cluster_version == "3.6.0");
    return StorageVersion() == "3.6.0";
  }));
  ExpectEtcdCanStart();
  Announce("");
  ASSERT_TRUE(Becomes("3.7.0"));
  AwaitCurrent();
  EXPECT_EQ(OwnFile().value().cluster_version, "3.7.0");
}

TEST_F(SnapDbKeeperTest, KeptFileReturnsAfterItsDeletion) {
  OpenKeeping();
  ASSERT_OK(member_.env.RemoveFile(kDatabaseForEtcd));
  Pass(2 * SnapDbKeeper::kCheckInterval);
  EXPECT_TRUE(IsCurrent());
}

TEST_F(SnapDbKeeperTest, AReplacedFileOfAnotherProgramNeverCountsAsOwn) {
  OpenKeeping();
  const std::string foreign = member_.env.ReadFile(kDatabaseForEtcd).value();
  const std::string before = Marker();
  ASSERT_OK(DisownEtcdDatabase(member_.env, DataPaths::Of(member_.config)));
  ASSERT_TRUE(member_.StepUntil([&] { return IsCurrent() && Marker() != before; }));
  ASSERT_OK(member_.env.WriteFile(kDatabaseForEtcd, foreign));
  EXPECT_FALSE(OwnFile());
}

TEST_F(SnapDbKeeperTest, RefreshWithoutSpaceKeepsTheOldFileAndIsReported) {
  OpenKeeping();
  const std::string before = Marker();
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes - 1);
  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  Pass(std::chrono::minutes(1));
  EXPECT_TRUE(OwnFile());
  EXPECT_EQ(Marker(), before);
  EXPECT_TRUE(IsReported());
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes);
  Pass(2 * SnapDbKeeper::kRefreshInterval);
  EXPECT_TRUE(IsCurrent());
  EXPECT_TRUE(WasAppended());
  EXPECT_FALSE(IsReported());
}

TEST_F(SnapDbKeeperTest, KeptFileOutlastsAFullDiskAndDelaysNoSnapshotThen) {
  OpenKeeping();
  Announce("3.6.0");
  ASSERT_TRUE(Becomes("3.6.0"));
  member_.env.SetFreeBytes(EtcdDatabaseWriter::kLeftBytes - 1);
  for (int i = 0; i < 20; ++i) ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  ASSERT_TRUE(Becomes("3.7.0"));
  ASSERT_TRUE(OwnFile());
  EXPECT_TRUE(member_.StepUntil(
      [&] { return NewestSnapshot()->metadata().index() > OwnFile()->position.index.value(); }));
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  ASSERT_TRUE(Becomes("3.6.0"));
  ExpectEtcdCanStart();
}

TEST_F(SnapDbKeeperTest, ASlowExportIsReportedAndHardlyDelaysAStop) {
  member_.OpenAndWaitReady();
  ASSERT_TRUE(Becomes("3.7.0"));
  for (int i = 0; i < 17; ++i) {
    ASSERT_EQ(member_.Put(std::to_string(i), std::string(1 << 20, 'v')), Error::kOk);
  }
  TickingClock clock;
  ReplicatedState& state = member_.server->host().state;
  LocalSnapshots snapshots({}, state.store(), state.membership(), {});
  Conditions conditions;
  SnapDbKeeper files({.env = &member_.env,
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
  const TimePoint stop = clock.now;
  files.WriteAtStop();
  EXPECT_LT(clock.now - stop, 2 * SnapDbKeeper::kStopTimeout);
  EXPECT_FALSE(OwnFile());

  bool reported = false;
  while (!IsCurrent()) {
    reported |= conditions.HasAny(kStale);
    clock.now = files.Step(clock.now);
  }
  EXPECT_TRUE(reported) << "the file was missing for long";
  EXPECT_FALSE(conditions.HasAny(kStale));

  ASSERT_EQ(member_.Put("k", "v"), Error::kOk);
  files.OnDefragmented();
  clock.now += std::chrono::hours(1);
  files.Step(clock.now);  // This begins a rewrite, which the stop replaces with an append.
  clock.tick = std::chrono::milliseconds(100);
  files.WriteAtStop();
  EXPECT_TRUE(IsCurrent());
  EXPECT_TRUE(WasAppended());
}

TEST_F(SnapDbKeeperTest, OutdatedFileDoesNotHideALostBackend) {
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
TEST_F(SnapDbKeeperTest, OnlyAFileForEtcdLiftsTheGuardOfAnUpgrade) {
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
