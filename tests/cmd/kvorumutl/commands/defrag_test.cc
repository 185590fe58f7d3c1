#include "cmd/kvorumutl/commands/defrag.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/log/log.h"
#include "cmd/kvorumutl/database/file_lock.h"
#include "cmd/kvorumutl/database/store_defrag.h"
#include "mvcc/boltfile/meta.h"
#include "mvcc/store/store.h"
#include "server/bootstrap/bootstrap.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"
#include "tests/testing/tree_state.h"

namespace kvorum::utl {
namespace {

using ::testing::HasSubstr;

class DefragTest : public ToolTest {
 protected:
  DefragTest() {
    CHECK_OK(log::Configure({.level = log::Level::kError}));
    CHECK_OK(PosixEnv().WriteFile(dir_ / "saved", WithSum(*WriteImage(SmallDatabase()))));
    CHECK(Run("snapshot restore " + (dir_ / "saved") + " --data-dir " + data_) == 0);
  }
  Env& disk() override { return PosixEnv(); }
  int Defrag(const std::string& flags = "") {
    return Run("defrag --data-dir " + data_ + " " + flags);
  }
  // Expects that root's `command` leaves only files of the user who owns the data directory.
  void ExpectKeepsOwner(const std::string& command) {
    if (geteuid() != 0) GTEST_SKIP() << "requires root";
    constexpr uid_t kUser = 12345;
    constexpr gid_t kGroup = 23456;
    const auto before = TreeState(dir_.path());
    for (const auto& [path, state] : before) ASSERT_EQ(chown(path.c_str(), kUser, kGroup), 0);
    ASSERT_EQ(Run(command + " --data-dir " + data_), 0) << err();
    EXPECT_EQ(geteuid(), 0u);
    for (const auto& [path, state] : TreeState(data_)) {
      struct stat info = {};
      ASSERT_EQ(stat(path.c_str(), &info), 0);
      EXPECT_EQ(std::pair(info.st_uid, info.st_gid), std::pair(kUser, kGroup)) << path;
    }
  }
  std::string Database() { return data_ + "/member/snap/db"; }

  const TempDir dir_;
  const std::string data_ = dir_ / "data";
};

TEST_F(DefragTest, ADamagedValueDoesNotGetAValidChecksum) {
  std::string damaged = *PosixEnv().ReadFile(Database());
  damaged[damaged.rfind("3.7.0") + 4] ^= 1;
  ASSERT_OK(PosixEnv().WriteFile(Database(), damaged));
  EXPECT_NE(Defrag(), 0);
  EXPECT_THAT(err(), HasSubstr("checksum mismatch"));
  EXPECT_TRUE(*PosixEnv().ReadFile(Database()) == damaged);
}

TEST_F(DefragTest, RewritesABboltFileWithoutFreePages) {
  const std::string tidy = *PosixEnv().ReadFile(Database());
  // Adds unused space, as etcd does when it grows the file.
  ASSERT_OK(PosixEnv().WriteFile(Database(), tidy + std::string(1 << 20, '\0')));
  EXPECT_EQ(Defrag(), 0) << err();
  EXPECT_EQ(*PosixEnv().ReadFile(Database()), tidy);
  EXPECT_THAT(err(), HasSubstr("\tfinished defragmenting directory\t{\"path\": \"" + Database() +
                               "\", \"current-db-size-bytes-diff\": -1048576, "));
  ASSERT_OK_AND_ASSIGN(const auto names, PosixEnv().List(data_ + "/member/snap"));
  EXPECT_EQ(names.size(), 2u);
}

// etcd opens its file first and then waits for the lock.
TEST_F(DefragTest, OpenHandleToTheOldFileBecomesUnusable) {
  ASSERT_OK_AND_ASSIGN(const auto waiting, PosixEnv().Open(Database(), OpenMode::kRead));
  ASSERT_EQ(Defrag(), 0) << err();
  const auto meta = mvcc::boltfile::ReadMeta(*waiting);
  EXPECT_CODE(kDataLoss, meta);
  EXPECT_EQ(meta.status().message(), "invalid database");
  EXPECT_GT(*waiting->Size(), 0u) << "bbolt begins a new database in an empty file";
}

TEST_F(DefragTest, ALinkToTheOldFileStaysACopyOfIt) {
  const std::string before = *PosixEnv().ReadFile(Database());
  ASSERT_OK(PosixEnv().Link(Database(), dir_ / "copy"));
  ASSERT_EQ(Defrag(), 0) << err();
  EXPECT_EQ(*PosixEnv().ReadFile(dir_ / "copy"), before);
}

TEST_F(DefragTest, AFileInUseOrDamagedIsLeftAlone) {
  {
    ASSERT_OK_AND_ASSIGN(const auto lock,
                         FileLock::Take(Database(), FileLock::Kind::kExclusive, Duration(0)));
    EXPECT_EQ(Defrag("--timeout 1ns"), 2);
    EXPECT_THAT(err(), ::testing::EndsWith("Error: Failed to defragment etcd data[" + data_ +
                                           "] (failed to open database: timeout)\n"));
  }
  const std::string damaged = PosixEnv().ReadFile(Database())->substr(0, 8192);
  ASSERT_OK(PosixEnv().WriteFile(Database(), damaged));
  EXPECT_EQ(Defrag(), 2);
  EXPECT_EQ(*PosixEnv().ReadFile(Database()), damaged);
}

TEST_F(DefragTest, ReportsADirectoryWithoutADatabase) {
  EXPECT_EQ(Run("defrag --data-dir /nosuch"), 1);
  EXPECT_EQ(err(),
            "Error: Failed to defragment etcd data[/nosuch] (stat /nosuch/member/snap/db: no such "
            "file or directory)\n");
}

TEST_F(DefragTest, RootKeepsTheOwnerOfTheBoltFile) {
  ExpectKeepsOwner("defrag");
  ExpectKeepsOwner("migrate --target-version 3.6");
}

// A RocksDB backend with a pending compaction.
class OurDefragTest : public DefragTest {
 protected:
  OurDefragTest() {
    server::Config config;
    config.data_dir = data_;
    auto booted = server::Bootstrap(config, PosixEnv(), clock_);
    CHECK_OK(booted.status());
    auto store = *mvcc::Store::Open(std::move(booted->backend), {});
    for (int i = 0; i < 500; ++i) {
      mvcc::WriteTxn txn = store->Begin();
      txn.Put("k", std::string(1000, 'v'), LeaseId(0));
      txn.End();
    }
    CHECK(store->Compact(store->current_revision()) == mvcc::Error::kNone);
    CHECK_OK(store->Commit({.index = Index(2), .term = Term(1)}));
    CHECK_OK(store->backend().Flush());
  }
  StatusOr<std::unique_ptr<mvcc::Store>> Open() {
    ASSIGN_OR_RETURN(const std::string path, mvcc::CurrentStoreDir(PosixEnv(), data_ + "/member"));
    return OpenOfflineStore(path, Duration(1), context());
  }
};

TEST_F(OurDefragTest, FullyCompactsAKvorumStore) {
  ASSERT_EQ(Defrag(), 0) << err();
  ASSERT_OK_AND_ASSIGN(const auto store, Open());
  EXPECT_LT(store->size_bytes(), 50'000);
  EXPECT_EQ(store->size_bytes(), store->size_in_use_bytes());
  EXPECT_EQ(store->opened_at().index, Index(2));
  EXPECT_EQ(store->key_count(), 2);  // "a" of the snapshot, and "k"
  EXPECT_TRUE(store->backend().Get(mvcc::Bucket::kMeta, mvcc::kFinishedCompactKey)->has_value());
}

TEST_F(OurDefragTest, KeepsTheSstFileOfADamagedManifestRecord) {
  ASSERT_OK_AND_ASSIGN(const auto dir, mvcc::CurrentStoreDir(PosixEnv(), data_ + "/member"));
  ASSERT_OK_AND_ASSIGN(auto store, Open());
  const std::string current = *PosixEnv().ReadFile(dir + "/CURRENT");
  const std::string path = JoinPath(dir, current.substr(0, current.size() - 1));
  const size_t intact_bytes = PosixEnv().ReadFile(path)->size();
  ASSERT_OK(store->Commit({.index = Index(3), .term = Term(1)}));
  ASSERT_OK(store->backend().Flush());
  store.reset();
  std::string manifest = *PosixEnv().ReadFile(path);
  const size_t lost_bytes = manifest.size() - intact_bytes;
  manifest.replace(intact_bytes, lost_bytes, lost_bytes, '\0');
  ASSERT_OK(PosixEnv().WriteFile(path, manifest));

  const auto before = TreeState(data_);
  EXPECT_EQ(Defrag(), 1);
  EXPECT_THAT(err(), HasSubstr(path + " ends with a torn or damaged record"));
  EXPECT_EQ(TreeState(data_), before);
}

TEST_F(OurDefragTest, ABackendThatEndsBeforeTheWalIsLeftAlone) {
  ASSERT_OK_AND_ASSIGN(const auto dir, mvcc::CurrentStoreDir(PosixEnv(), data_ + "/member"));
  ASSERT_OK_AND_ASSIGN(auto backend, mvcc::OpenBackend({.env = &PosixEnv(), .directory = dir}));
  backend->batch().Put(mvcc::Bucket::kMeta, mvcc::kConsistentIndexKey, BigEndian64(0));
  ASSERT_OK(backend->Commit({}, {}));
  ASSERT_OK(backend->Flush());
  backend.reset();

  const auto before = TreeState(data_);
  EXPECT_EQ(Defrag(), 1);
  EXPECT_THAT(err(), HasSubstr("has applied entry 0, but the WAL begins only after entry 1"));
  EXPECT_EQ(TreeState(data_), before);
}

TEST_F(OurDefragTest, RootKeepsTheOwnerOfTheBackend) { ExpectKeepsOwner("defrag"); }

TEST_F(OurDefragTest, AStoreInUseIsLeftAlone) {
  ASSERT_OK_AND_ASSIGN(const auto store, Open());
  EXPECT_EQ(Defrag("--timeout 1ns"), 2);
  EXPECT_THAT(err(), HasSubstr("(failed to open database: timeout)\n"));
}

}  // namespace
}  // namespace kvorum::utl
