// A member whose data volume is an older copy than its WAL volume, or a live copy that lacks files.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/datadir/core_files.h"
#include "server/exit_on_corruption.h"
#include "server/fatal.h"
#include "server/jobs/set_aside.h"
#include "tests/server/cluster_harness.h"
#include "tests/wal/purge_segments.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

class OlderBackendTest : public ::testing::Test {
 protected:
  // The last member has the separate volumes, and is not the leader of several members.
  void Start(size_t members) {
    cluster_ = std::make_unique<ClusterHarness>(members);
    self_ = members - 1;
    cluster_->Configure([](Config* config) {
      config->wal_dir = "/wal";
      config->snapshot_count = 10;
      config->snapshot_catchup_entries = 5;
      config->max_wals = 0;
      config->log_bounds.segment_bytes = 16 << 10;
    });
    for (size_t i = 0; i < self_; ++i) ASSERT_OK(cluster_->Open(i));
    ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->AllReady(); }));
    Restart();
    Write(15);
  }
  void Restart() {
    ASSERT_OK(cluster_->Open(self_));
    ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->AllReady(); }));
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(cluster_->Put(cluster_->leader(), StrCat("k", keys_++), std::string(1000, 'v')),
                Error::kOk);
    }
  }
  // Writes until the WAL has a snapshot record after all earlier entries.
  void WritePastASnapshot() {
    const Index before = cluster_->at(self_).status().raft_applied_index;
    while (wal::FurthestSnapshot(*wal::ValidSnapshotEntries(files(), "/wal")).index <= before) {
      Write(5);
      WaitForRocksDbJobs();
      cluster_->StepFor(std::chrono::milliseconds(100));
    }
  }
  FaultEnv& files() { return cluster_->nodes[self_]->env; }
  void Copy(const std::string& from, const std::string& to) {
    if (!files().Stat(from)->is_directory) {
      ASSERT_OK(files().WriteFile(to, *files().ReadFile(from)));
      return;
    }
    ASSERT_OK(files().CreateDirs(to));
    const std::vector<std::string> names = *files().List(from);
    for (const std::string& name : names) Copy(JoinPath(from, name), JoinPath(to, name));
  }
  void CopyDataVolume() {
    cluster_->Stop(self_);
    Copy("/data", "/copy");
  }
  void RevertDataVolume() {
    cluster_->Stop(self_);
    ASSERT_OK(files().RemoveAll("/data"));
    Copy("/copy", "/data");
    files().SyncEverything();
  }
  // Returns the contents of the files in `dir` whose names contain `part`, by name.
  std::map<std::string, std::string> FilesIn(const std::string& dir, const std::string& part = "") {
    std::map<std::string, std::string> found;
    const std::vector<std::string> names = *files().List(dir);
    for (const std::string& name : names) {
      if (name.find(part) != std::string::npos)
        found[name] = *files().ReadFile(JoinPath(dir, name));
    }
    return found;
  }
  std::string StoreDir() { return *mvcc::CurrentStoreDir(files(), "/data/member"); }
  void RemoveStoreFiles(const std::string& part) {
    const auto found = FilesIn(StoreDir(), part);
    for (const auto& file : found) ASSERT_OK(files().RemoveFile(JoinPath(StoreDir(), file.first)));
    files().SyncEverything();
  }
  // Leaves the SST files of an early moment together with a later MANIFEST and WAL, as rsync does.
  void MakeLiveCopy() {
    CopyDataVolume();
    const auto early = FilesIn(StoreDir(), ".sst");
    Restart();
    WritePastASnapshot();
    cluster_->Stop(self_);
    RemoveStoreFiles(".sst");
    for (const auto& [name, bytes] : early) {
      ASSERT_OK(files().WriteFile(JoinPath(StoreDir(), name), bytes));
    }
    files().SyncEverything();
  }
  // Leaves a received snapshot, at which the WAL ends.
  void CrashBeforeASnapshotInstall() {
    struct Exit {};
    cluster_->Stop(self_);
    Write(40);
    ASSERT_OK(cluster_->Open(self_));
    files().Inject({.op = FaultEnv::Op::kCreateDir, .path_part = "/member/store-"});
    SetFatalHandlerForTest([](std::string_view) { throw Exit(); });
    EXPECT_THROW(cluster_->StepUntil([&] { return cluster_->AllReady(); }), Exit);
    SetFatalHandlerForTest({});
    cluster_->Crash(self_);
  }
  void ExpectRefusedUnchanged(const std::string& reason) {
    const auto before = FilesIn(StoreDir());
    const std::vector<std::string> names = *files().List("/data/member");
    const Status refusal = cluster_->Open(self_);
    EXPECT_THAT(std::string(refusal.message()),
                ::testing::ContainsRegex("cannot be rebuilt, because.*" + reason + ".*corruption"));
    EXPECT_TRUE(IsOwnDamage(refusal)) << "--auto-join would not replace the member";
    EXPECT_TRUE(FilesIn(StoreDir()) == before);
    EXPECT_EQ(*files().List("/data/member"), names);
  }
  void ExpectAllKeys() {
    for (int i = 0; i < keys_; ++i) EXPECT_TRUE(cluster_->Get(self_, StrCat("k", i))) << i;
  }
  std::string StartError() { return std::string(cluster_->Open(self_).message()); }

  std::unique_ptr<ClusterHarness> cluster_;
  size_t self_ = 0;
  int keys_ = 0;
};

TEST_F(OlderBackendTest, ReplaysWritesLeasesCompactionsAndMembershipChanges) {
  Start(1);
  CopyDataVolume();
  Restart();
  const auto propose = [&](const etcdserverpb::InternalRaftRequest& request) {
    TestCall call;
    cluster_->at(0).Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(request),
                            TimePoint::max(), &call);
    ASSERT_TRUE(cluster_->StepUntil([&] { return call.done(); }));
    ASSERT_EQ(call.error, Error::kOk);
  };
  etcdserverpb::InternalRaftRequest grant;
  grant.mutable_lease_grant()->set_id(7);
  grant.mutable_lease_grant()->set_ttl(3600);
  propose(grant);
  for (int i = 0; i < 2; ++i) {
    propose(MemberHarness::PutRequest("leased", "1", 7));
    etcdserverpb::InternalRaftRequest compaction;
    compaction.mutable_compaction()->set_revision(cluster_->at(0).revision().value());
    propose(compaction);
  }
  ASSERT_EQ(cluster_->Change(0, {.kind = MemberChange::Kind::kAddLearner,
                                 .id = MemberId(0x77),
                                 .peer_urls = {ClusterHarness::UrlOf(1)}}),
            Error::kOk);
  WritePastASnapshot();
  Write(3);
  cluster_->StepFor(std::chrono::seconds(1));
  const uint32_t hash = cluster_->HashKv(0);

  RevertDataVolume();
  ASSERT_NO_FATAL_FAILURE(Restart());
  cluster_->StepFor(std::chrono::seconds(1));
  ExpectAllKeys();
  EXPECT_EQ(cluster_->HashKv(0), hash);
  EXPECT_EQ(cluster_->at(0).Members().size(), 2u);
  EXPECT_EQ(cluster_->at(0).state().membership().conf_state().learners_size(), 1);
  etcdserverpb::InternalRaftRequest revoke;
  revoke.mutable_lease_revoke()->set_id(7);
  propose(revoke);
  EXPECT_EQ(cluster_->Get(0, "leased"), std::nullopt);
}

TEST_F(OlderBackendTest, SurvivesPowerCutsDuringTheReplay) {
  Start(1);
  CopyDataVolume();
  Restart();
  WritePastASnapshot();
  RevertDataVolume();
  for (int64_t calls = 1;; calls += 3) {
    files().Inject({.nth = calls, .power_off = true});
    const bool started = cluster_->Open(0).ok();
    cluster_->Crash(0, {.files = Unsynced::kSectorsKept,
                        .names = Unsynced::kPrefixKept,
                        .seed = static_cast<uint64_t>(calls)});
    if (started) break;
    ASSERT_LT(calls, 1000);
  }
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
}

TEST_F(OlderBackendTest, FollowerRejoinsWithTheSameState) {
  Start(3);
  CopyDataVolume();
  Restart();
  WritePastASnapshot();
  RevertDataVolume();
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
  EXPECT_EQ(cluster_->HashKv(self_), cluster_->HashKv(cluster_->leader()));
}

TEST_F(OlderBackendTest, IsRefusedIfTheSegmentsArePurged) {
  Start(1);
  CopyDataVolume();
  Restart();
  Write(50);
  WritePastASnapshot();
  RevertDataVolume();
  ASSERT_OK(wal::PurgeSegments(files(), "/wal", 2));
  EXPECT_THAT(StartError(), ::testing::ContainsRegex("older copy.*have been purged"));
}

TEST_F(OlderBackendTest, IsRefusedIfTheLeaderHasSentASnapshotSince) {
  Start(3);
  CopyDataVolume();
  Write(40);
  Restart();
  WritePastASnapshot();
  RevertDataVolume();
  EXPECT_THAT(StartError(), ::testing::ContainsRegex("older copy.*snapshot from the leader"));
  EXPECT_TRUE(IsOwnDamage(cluster_->Open(self_))) << "--auto-join would not replace the member";
}

TEST_F(OlderBackendTest, CopyFromDuringASnapshotInstallContinuesFromTheReceivedFile) {
  Start(3);
  CrashBeforeASnapshotInstall();
  Copy("/data", "/copy");
  Restart();
  WritePastASnapshot();
  RevertDataVolume();
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
}

TEST_F(OlderBackendTest, LiveCopyContinuesFromAnEarlierVersionAndIsKept) {
  Start(3);
  Write(40);
  MakeLiveCopy();
  ASSERT_OK_AND_ASSIGN(const auto purged,
                       wal::PurgeSegments(files(), "/wal", FilesIn("/wal", ".wal").size() - 1));
  ASSERT_EQ(purged.size(), 1u);
  const auto before = FilesIn(StoreDir());
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
  EXPECT_EQ(cluster_->HashKv(self_), cluster_->HashKv(cluster_->leader()));
  EXPECT_TRUE(FilesIn(StoreDir() + ".incomplete") == before);
}

TEST_F(OlderBackendTest, LiveCopyWithoutAVersionIsRebuiltFromTheFirstEntry) {
  Start(1);
  for (const char* const lost : {".sst", "MANIFEST"}) {
    WritePastASnapshot();
    const uint32_t hash = cluster_->HashKv(0);
    cluster_->Stop(0);
    RemoveStoreFiles(lost);
    ASSERT_NO_FATAL_FAILURE(Restart());
    ExpectAllKeys();
    EXPECT_EQ(cluster_->HashKv(0), hash);
  }
  EXPECT_TRUE(files().Exists(StoreDir() + ".incomplete-2"));
  const DataPaths paths = DataPaths::Of(cluster_->nodes[0]->config);
  EXPECT_EQ(SurveySetAside(files(), paths, kCoreFiles).value().size(), 2u);
  ASSERT_OK(files().RemoveAll(StoreDir() + ".incomplete"));
  EXPECT_EQ(SurveySetAside(files(), paths, kCoreFiles).value().size(), 1u);
}

TEST_F(OlderBackendTest, LiveCopyIsRefusedIfTheSegmentsArePurged) {
  Start(1);
  Write(50);
  WritePastASnapshot();
  cluster_->Stop(0);
  RemoveStoreFiles(".sst");
  ASSERT_OK(wal::PurgeSegments(files(), "/wal", 2));
  ExpectRefusedUnchanged("have been purged");
}

TEST_F(OlderBackendTest, LiveCopyIsRefusedIfItsDataCameFromTheLeaderAsASnapshot) {
  Start(3);
  cluster_->Stop(self_);
  Write(40);
  Restart();
  MakeLiveCopy();
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
  cluster_->Stop(self_);
  RemoveStoreFiles(".sst");
  ExpectRefusedUnchanged("no complete version");
}

TEST_F(OlderBackendTest, LiveCopyIsRefusedIfItsWalWasCopiedFirst) {
  Start(1);
  cluster_->Stop(0);
  Copy("/wal", "/early-wal");
  Restart();
  WritePastASnapshot();
  cluster_->Stop(0);
  ASSERT_OK(files().RemoveAll("/wal"));
  Copy("/early-wal", "/wal");
  Copy("/data", "/copy");
  // Either the snapshot files or the remaining SST files show that the WAL is older.
  RemoveStoreFiles(".sst");
  ExpectRefusedUnchanged("the member had reached entry");
  Copy("/copy", "/data");
  ASSERT_OK(files().RemoveAll("/data/member/snap"));
  RemoveStoreFiles("MANIFEST");
  EXPECT_THAT(StartError(), ::testing::HasSubstr("the member had reached entry"));
}

TEST_F(OlderBackendTest, LiveCopyIsRefusedIfItsWalLacksALaterTerm) {
  Start(1);
  cluster_->Stop(0);
  RemoveStoreFiles(".sst");
  ASSERT_OK(files().WriteFile("/data/member/snap/0000000000000009-0000000000000005.snap", ""));
  ExpectRefusedUnchanged("the member had reached term 9");
}

TEST_F(OlderBackendTest, ReceivedSnapshotDoesNotReplaceABackendThatIsNewerThanTheWal) {
  Start(3);
  CrashBeforeASnapshotInstall();
  Copy("/wal", "/early-wal");
  Copy("/data/member/snap", "/early-snap");
  Restart();
  WritePastASnapshot();
  cluster_->Stop(self_);
  ASSERT_OK(files().RemoveAll("/wal"));
  Copy("/early-wal", "/wal");
  Copy("/early-snap", "/data/member/snap");
  RemoveStoreFiles("MANIFEST");
  const std::string store = StoreDir();
  const auto before = FilesIn(store);

  EXPECT_THAT(StartError(),
              ::testing::HasSubstr("has applied: the WAL is damaged or is an older copy"));
  EXPECT_TRUE(IsOwnDamage(cluster_->Open(self_))) << "--auto-join would not replace the member";
  files().Inject({.op = FaultEnv::Op::kOpen, .and_all_after = true, .path_part = store + "/"});
  EXPECT_THAT(StartError(), ::testing::HasSubstr("injected fault"));
  files().ClearFaults();
  ASSERT_OK(files().RemoveFile("/data/member/STORE"));
  EXPECT_THAT(StartError(),
              ::testing::HasSubstr("has applied: the WAL is damaged or is an older copy"));
  EXPECT_TRUE(FilesIn(store) == before);
}

TEST_F(OlderBackendTest, ReceivedSnapshotReplacesAnUnreadableOlderBackend) {
  Start(3);
  CrashBeforeASnapshotInstall();
  RemoveStoreFiles("MANIFEST");
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
}

TEST_F(OlderBackendTest, RollbackThatFailsAtEveryStartKeepsOneCopy) {
  Start(1);
  MakeLiveCopy();
  const auto before = FilesIn(StoreDir());
  files().Inject(
      {.op = FaultEnv::Op::kWrite, .and_all_after = true, .path_part = StoreDir() + "/"});
  for (int i = 0; i < 3; ++i)
    EXPECT_THAT(StartError(), ::testing::HasSubstr("failed to roll back"));
  files().ClearFaults();
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
  EXPECT_TRUE(FilesIn(StoreDir() + ".incomplete") == before);
  EXPECT_FALSE(files().Exists(StoreDir() + ".incomplete-2"));
}

}  // namespace
}  // namespace kvorum::server
