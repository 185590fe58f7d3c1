// Tests the backend that `backup restore` leaves for the first start.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/files/copy_file.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "features/backup/open_store.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/backend/directory/store_version.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/boltfile/meta.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/directory_facts.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/features/backup/restore/recorded_member.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

class PrebuiltBackendTest : public ToolTest {
 protected:
  static constexpr char kFile[] = "/r/member/snap/db";
  static constexpr char kBackend[] = "/r/member/store-1";

  // The replay compacts revisions of the base snapshot.
  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(store_, backup::OpenObjectStore(url_));
    member_ = std::make_unique<backup::RecordedMember>(*store_, keys_);
    member_->Apply("put { key: 'a' value: 'old' }");
    member_->Apply("put { key: 'a' value: 'new' }");
    member_->PutUntil(8);
    member_->UploadBase();
    member_->PutUntil(10);
    member_->Apply("lease_grant { ID: 7 TTL: 60 }");
    member_->Apply("compaction { revision: 5 }");
    member_->Apply("alarm { action: ACTIVATE memberID: 1 alarm: NOSPACE }");
    member_->UploadSegment(1, 13);
  }

  int RestoreBackup(std::vector<std::string> flags = {}) {
    EXPECT_OK(env_.RemoveAll("/r"));
    env_.SyncEverything();
    flags.insert(flags.begin(), {"backup", "restore", url_, "--data-dir=/r"});
    return RunOurs(flags);
  }
  bool UsesPrebuilt() {
    return server::InspectDirectory(env_, MemberPaths("/r")).database->prebuilt;
  }
  // Starts a member, and returns its rows and its counters.
  StatusOr<Buckets> Started() {
    server::Config config;
    config.data_dir = "/r";
    config.log_bounds.segment_bytes = 64 << 10;
    ASSIGN_OR_RETURN(server::Recovered member, server::Bootstrap(config, env_, clock_));
    ASSIGN_OR_RETURN(const auto store, mvcc::Store::Open(std::move(member.backend), {}));
    mvcc::boltfile::DatabaseExport database(store->NewTwoPassIterator());
    RETURN_IF_ERROR(database.PlanAll());
    ASSIGN_OR_RETURN(const std::string image, database.Read(database.bytes()));
    ASSIGN_OR_RETURN(Buckets state, ReadImage(image));
    state["counters"] = {{"revision", StrCat(store->current_revision().value())},
                         {"size", StrCat(store->size_in_use_bytes())}};
    return state;
  }
  Buckets Imported(const std::vector<std::string>& flags = {}) {
    EXPECT_EQ(RestoreBackup(flags), 0) << err();
    EXPECT_OK(env_.RemoveAll(kBackend));
    return Started().value();
  }
  void AppendEntryOfLeader() {
    ASSERT_OK_AND_ASSIGN(const auto log, wal::Wal::Open(env_, "/r/member/wal", {}));
    const std::vector<LogEntry> entries = {{.term = Term(2), .index = Index(2)}};
    ASSERT_OK(log.wal->Save({.term = Term(2), .commit = Index(2)}, entries));
    ASSERT_OK(log.wal->Close());
  }
  void FlipBit(const std::string& path, size_t offset) {
    std::string bytes = env_.ReadFile(path).value();
    bytes.at(offset) ^= 1;
    ASSERT_OK(env_.WriteFile(path, bytes));
  }

  const TempDir target_;
  const std::string url_ = "file://" + target_.path();
  backup::KeyRing keys_;
  std::unique_ptr<backup::ObjectStore> store_;
  std::unique_ptr<backup::RecordedMember> member_;
};

TEST_F(PrebuiltBackendTest, EqualsAnImportAndHasNoIndexOfTheFormerCluster) {
  using Flags = std::vector<std::string>;
  for (const Flags& flags : {Flags(), Flags{"--bump-revision=9", "--mark-compacted"}}) {
    const Buckets expected = Imported(flags);
    ASSERT_EQ(RestoreBackup(flags), 0) << err();
    env_.Crash();
    EXPECT_TRUE(UsesPrebuilt());
    EXPECT_EQ(Started().value(), expected);
    EXPECT_FALSE(env_.Exists(kFile));
    EXPECT_EQ(mvcc::HighestIndexInSstFiles(env_, kBackend).value(), Index(1));
  }
}

TEST_F(PrebuiltBackendTest, NeitherTheRestoreNorTheStartReadsAnUncompressedCopy) {
  constexpr int64_t kValueBytes = 8 << 20;
  const auto bytes_read = [this] {
    const int64_t before = env_.bytes_read();
    EXPECT_EQ(RestoreBackup(), 0) << err();
    EXPECT_OK(Started());
    return env_.bytes_read() - before;
  };
  const int64_t overhead = bytes_read();
  member_->Apply("alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }");
  member_->Apply(StrCat("put { key: 'large' value: '", std::string(kValueBytes, 'v'), "' }"));
  ASSERT_GT(std::ssize(member_->Export()), kValueBytes);
  member_->UploadBase();
  EXPECT_LT(bytes_read() - overhead, kValueBytes / 2);
}

TEST_F(PrebuiltBackendTest, TheFileOfAnotherRestoreReplacesIt) {
  const Buckets expected = Imported({"--to-revision=9"});
  ASSERT_EQ(RestoreBackup({"--to-revision=9"}), 0) << err();
  ASSERT_OK(CopyWholeFile(env_, kFile, "/other"));
  ASSERT_EQ(RestoreBackup(), 0) << err();
  ASSERT_OK(env_.Rename("/other", kFile));
  EXPECT_EQ(Started().value(), expected);
  EXPECT_FALSE(env_.Exists(StrCat(kBackend, ".orphaned")));
}

TEST_F(PrebuiltBackendTest, ACommitToTheFileInvalidatesIt) {
  namespace bolt = mvcc::boltfile;
  ASSERT_EQ(RestoreBackup(), 0) << err();
  ASSERT_OK_AND_ASSIGN(const auto file, env_.Open(kFile, OpenMode::kReadWrite));
  ASSERT_OK_AND_ASSIGN(bolt::Meta meta, bolt::ReadMeta(*file));
  ++meta.txid;
  ASSERT_OK(file->WriteAt(bolt::kPageBytes + bolt::kPageHeaderBytes, bolt::EncodeMeta(meta)));
  EXPECT_FALSE(UsesPrebuilt());
}

TEST_F(PrebuiltBackendTest, AnEntryInTheWalInvalidatesIt) {
  ASSERT_EQ(RestoreBackup(), 0) << err();
  AppendEntryOfLeader();
  EXPECT_FALSE(UsesPrebuilt());
}

// A copy of the directory can mix files from before and after the first start.
TEST_F(PrebuiltBackendTest, ARollbackNeverReturnsToIt) {
  ASSERT_EQ(RestoreBackup(), 0) << err();
  ASSERT_OK(mvcc::CloneCheckpoint(env_, kBackend, "/prebuilt"));
  ASSERT_OK(Started());
  AppendEntryOfLeader();
  ASSERT_OK(env_.Rename(JoinPath(kBackend, "CURRENT"), "/prebuilt/CURRENT"));
  ASSERT_OK(env_.RemoveAll(kBackend));
  ASSERT_OK(mvcc::CloneCheckpoint(env_, "/prebuilt", kBackend));
  EXPECT_THAT(Started().status().ToString(), ::testing::HasSubstr("has no complete version"));
}

TEST_F(PrebuiltBackendTest, DamageIsNeverServed) {
  const Buckets expected = Imported();
  ASSERT_EQ(RestoreBackup(), 0) << err();
  const std::vector<std::string> names = env_.List(kBackend).value();
  std::string table;
  for (const std::string& name : names) {
    if (!name.ends_with(".sst")) continue;
    table = JoinPath(kBackend, name);
    FlipBit(table, 10);
    EXPECT_FALSE(UsesPrebuilt()) << name;
    FlipBit(table, 10);
  }
  const size_t value = env_.ReadFile(kFile)->find("new");
  FlipBit(kFile, value);
  EXPECT_TRUE(UsesPrebuilt());
  EXPECT_NE(RunOurs({"check", "/r"}), 0);
  FlipBit(table, 10);
  EXPECT_CODE(kDataLoss, Started());
  FlipBit(kFile, value);
  EXPECT_EQ(Started().value(), expected);
}

TEST_F(PrebuiltBackendTest, TheRestoreSucceedsWithoutSpaceForIt) {
  const Buckets expected = Imported();
  env_.Inject({.op = FaultEnv::Op::kWrite,
               .path_part = kBackend,
               .status = absl::ResourceExhaustedError("full")});
  ASSERT_EQ(RestoreBackup(), 0) << err();
  EXPECT_FALSE(env_.Exists(kBackend));
  EXPECT_EQ(Started().value(), expected);
}

// The restore leaves a directory that is refused or complete, and the start a complete one.
TEST_F(PrebuiltBackendTest, SurvivesAPowerLossAtEachSync) {
  const Buckets expected = Imported();
  for (const FaultEnv::Op op : {FaultEnv::Op::kSync, FaultEnv::Op::kSyncDir}) {
    bool started = false;
    for (int64_t nth = 1; !started; ++nth) {
      ASSERT_LT(nth, 200);
      env_.Inject({.op = op, .nth = nth, .path_part = "/r/member", .power_off = true});
      const bool restored = RestoreBackup() == 0;
      started = restored && Started().ok();
      env_.Crash({.names = nth % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                  .seed = static_cast<uint64_t>(nth)});
      if (!restored && !env_.Exists(kFile)) continue;
      const StatusOr<Buckets> state = Started();
      if (!restored && !state.ok()) continue;
      ASSERT_OK(state) << nth;
      EXPECT_EQ(*state, expected) << nth;
    }
  }
}

}  // namespace
}  // namespace kvorum::utl
