#include "mvcc/backend/files/manifest_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "mvcc/backend/files/env_file_system.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

class ManifestGuardTest : public ::testing::Test {
 protected:
  ManifestGuardTest() {
    CHECK_OK(files_.CreateDir("/db"));
    CHECK(guard_.NewDirectory("/db", {}, &directory_, nullptr).ok());
    manifest_ = Create("MANIFEST-1");
    CHECK(Switch());
    Create("2.sst");
  }

  std::unique_ptr<rocksdb::FSWritableFile> Create(const std::string& name) {
    std::unique_ptr<rocksdb::FSWritableFile> file;
    CHECK(guard_.NewWritableFile("/db/" + name, {}, &file, nullptr).ok());
    return file;
  }
  // Replaces CURRENT as RocksDB does. Returns true if that succeeds.
  bool Switch() {
    Create("tmp");
    return guard_.RenameFile("/db/tmp", "/db/CURRENT", {}, nullptr).ok() &&
           directory_->Fsync({}, nullptr).ok();
  }
  void FailNext(FaultEnv::Op op) { files_.Inject({.op = op}); }
  void FailEdit() {
    FailNext(FaultEnv::Op::kSync);
    ASSERT_FALSE(manifest_->Sync({}, nullptr).ok());
  }
  // Returns true if the file is gone after a request to delete it.
  bool Deletes(const std::string& name) {
    EXPECT_TRUE(guard_.DeleteFile("/db/" + name, {}, nullptr).ok());
    return !files_.Exists("/db/" + name);
  }

  FaultEnv files_;
  ManifestGuard guard_{NewEnvFileSystem(files_)};
  std::unique_ptr<rocksdb::FSDirectory> directory_;
  std::unique_ptr<rocksdb::FSWritableFile> manifest_;
};

TEST_F(ManifestGuardTest, DeletesAtOnceWithoutAFailure) { EXPECT_TRUE(Deletes("2.sst")); }

TEST_F(ManifestGuardTest, DefersDeletionsUntilTheNextManifestIsCurrent) {
  FailEdit();
  EXPECT_FALSE(Deletes("2.sst"));
  Create("MANIFEST-3");
  EXPECT_FALSE(Deletes("MANIFEST-1"));
  ASSERT_TRUE(Switch());
  EXPECT_THAT(*files_.List("/db"), ::testing::ElementsAre("CURRENT", "MANIFEST-3"));
}

TEST_F(ManifestGuardTest, AFailedWriteMayAlsoHaveReachedTheDisk) {
  FailNext(FaultEnv::Op::kWrite);
  ASSERT_FALSE(manifest_->Append("edit", {}, nullptr).ok());
  EXPECT_FALSE(Deletes("2.sst"));
}

TEST_F(ManifestGuardTest, FailedAttemptsDoNotAccumulate) {
  FailEdit();
  Create("3.sst");
  manifest_ = Create("MANIFEST-4");
  FailEdit();
  EXPECT_TRUE(Deletes("3.sst"));
  EXPECT_TRUE(Deletes("MANIFEST-4"));
  EXPECT_FALSE(Deletes("2.sst"));
}

TEST_F(ManifestGuardTest, KeepsTheFilesOfBothManifestsIfCurrentIsNotSynced) {
  FailEdit();
  Create("3.sst");
  Create("MANIFEST-4");
  FailNext(FaultEnv::Op::kSyncDir);
  ASSERT_FALSE(Switch());
  ASSERT_TRUE(directory_->Fsync({}, nullptr).ok());
  for (const char* name : {"MANIFEST-1", "2.sst", "3.sst", "MANIFEST-4"}) {
    EXPECT_FALSE(Deletes(name)) << name;
  }
}

using ManifestSizeTest = StoreTest;

// An edit contains the first key of its file, so long keys fill the MANIFEST quickly.
TEST_F(ManifestSizeTest, ALargeManifestIsReplaced) {
  const std::string key(64 << 10, 'k');
  for (int i = 0; i < 60; ++i) {
    store_->backend().batch().Put(Bucket::kAlarm, key, std::to_string(i));
    Commit();
    ASSERT_OK(store_->backend().Flush());
  }
  store_.reset();
  const std::string dir = StoreDirPath(kMemberDir, 0);
  const std::vector<std::string> names = *env_.List(dir);
  uint64_t manifest_bytes = 0;
  for (const std::string& name : names) {
    if (name.starts_with("MANIFEST-")) manifest_bytes += env_.Stat(JoinPath(dir, name))->size;
  }
  EXPECT_LT(manifest_bytes, 3u << 20);
  env_.Crash();
  ASSERT_OK(Open());
  EXPECT_EQ(store_->backend().Get(Bucket::kAlarm, key).value(), "59");
}

// The sync of the MANIFEST fails at the end of a rewrite.
class FailedRewriteTest : public StoreTest {
 protected:
  Status FailRewrite(const Status& error) {
    Put("k", "old");
    Put("k", "new");
    Commit();
    CHECK(store_->Compact(store_->current_revision()) == Error::kNone);
    Compactor compactor(*store_, SystemClock());
    for (bool armed = false;;) {
      ASSIGN_OR_RETURN(const Compactor::Progress progress, compactor.Step());
      if (progress == Compactor::Progress::kIdle) return absl::OkStatus();
      if (progress == Compactor::Progress::kWaitCommit) Commit();
      if (progress != Compactor::Progress::kWaitDurable || armed) continue;
      CHECK_OK(store_->backend().Flush());
      env_.Inject({.op = FaultEnv::Op::kSync, .path_part = "MANIFEST", .status = error});
      armed = true;
    }
  }
};

TEST_F(FailedRewriteTest, StoreOpensAfterAnIoError) {
  EXPECT_CODE(kInternal, FailRewrite(absl::InternalError("Input/output error")));
  ASSERT_OK(Open());
  EXPECT_EQ(ListAll(), "k=new");
}

TEST_F(FailedRewriteTest, NextOpenDeletesTheObsoleteFiles) {
  EXPECT_CODE(kInternal, FailRewrite(absl::InternalError("Input/output error")));
  ASSERT_OK(Open());
  const std::vector<std::string> names = *env_.List(StoreDirPath(kMemberDir, 0));
  EXPECT_THAT(names, ::testing::Contains(::testing::EndsWith(".sst")).Times(1));
  EXPECT_THAT(names, ::testing::Contains(::testing::StartsWith("MANIFEST")).Times(1));
}

TEST_F(FailedRewriteTest, AnIdleStoreSwitchesToANewManifestAfterAFullDisk) {
  const std::string current = JoinPath(StoreDirPath(kMemberDir, 0), "CURRENT");
  const std::string before = *env_.ReadFile(current);
  EXPECT_CODE(kResourceExhausted, FailRewrite(absl::ResourceExhaustedError("disk full")));
  const TimePoint deadline = SystemClock().Now() + std::chrono::minutes(1);
  while (*env_.ReadFile(current) == before) {
    ASSERT_LT(SystemClock().Now(), deadline);
    std::this_thread::yield();
  }
  ASSERT_OK(store_->backend().Flush());
  ASSERT_OK(Open());
  EXPECT_EQ(ListAll(), "k=new");
}

}  // namespace
}  // namespace kvorum::mvcc
