// A member whose data volume is an older copy than its WAL volume.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "server/damage.h"
#include "server/fatal.h"
#include "tests/server/cluster_harness.h"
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
  struct Exit {};
  Start(3);
  cluster_->Stop(self_);
  Write(40);
  ASSERT_OK(cluster_->Open(self_));
  files().Inject({.op = FaultEnv::Op::kCreateDir, .path_part = "/member/store-"});
  SetFatalHandlerForTest([](std::string_view) { throw Exit(); });
  EXPECT_THROW(cluster_->StepUntil([&] { return cluster_->AllReady(); }), Exit);
  SetFatalHandlerForTest({});
  cluster_->Crash(self_);
  Copy("/data", "/copy");
  Restart();
  WritePastASnapshot();
  RevertDataVolume();
  ASSERT_NO_FATAL_FAILURE(Restart());
  ExpectAllKeys();
}

}  // namespace
}  // namespace kvorum::server
