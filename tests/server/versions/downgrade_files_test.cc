#include "server/versions/downgrade_files.h"

#include <gtest/gtest.h>

#include <string>

#include "mvcc/boltfile/import.h"
#include "tests/server/member_harness.h"
#include "wal/segment.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

constexpr char kDatabaseForEtcd[] = "/data/member/snap/db";
constexpr char kLogForEtcd[] = "/data/member/wal";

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
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  EXPECT_TRUE(Becomes("3.6.0"));
  member_.Crash();
  ExpectEtcdCanStart();
}

}  // namespace
}  // namespace kvorum::server
