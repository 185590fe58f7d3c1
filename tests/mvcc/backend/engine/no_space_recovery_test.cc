// Tests what the store rejects on a full disk, what keeps working, and how it recovers.
#include "mvcc/backend/engine/no_space_recovery.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>

#include "base/random.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

class NoSpaceRecoveryTest : public StoreTest {
 protected:
  void FailTables(bool and_all_after) {
    env_.Inject({.op = FaultEnv::Op::kWrite,
                 .and_all_after = and_all_after,
                 .path_part = ".sst",
                 .status = absl::ResourceExhaustedError("no space left on device")});
  }
  std::string Noise(size_t bytes) {
    std::string noise(bytes, '\0');
    for (char& c : noise) c = static_cast<char>(random_->Uniform(256));
    return noise;
  }
  // Writes one key that survives and `dead_megabytes` of overwrites of another, flushes them and
  // applies a compaction. The SST files are not rewritten yet.
  void WriteMostlyDead(int dead_megabytes) {
    Put("stays", Noise(1000));
    for (int i = 0; i < dead_megabytes * 16; ++i) Put("hot", Noise(64 << 10));
    Commit();
    ASSERT_OK(store_->backend().Flush());
    ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  }
  // Steps the compactor until the purge is next.
  void StepUntilDurable() {
    for (;;) {
      const auto progress = compactor_->Step();
      ASSERT_OK(progress);
      if (*progress == Compactor::Progress::kWaitCommit) Commit();
      if (*progress == Compactor::Progress::kWaitDurable) break;
    }
    ASSERT_OK(store_->backend().Flush());
  }
  // Runs the compactor until it is idle or fails.
  Status Compact() {
    for (;;) {
      const auto progress = compactor_->Step();
      RETURN_IF_ERROR(progress.status());
      if (*progress == Compactor::Progress::kIdle) return absl::OkStatus();
      if (*progress == Compactor::Progress::kWaitCommit) Commit();
      if (*progress == Compactor::Progress::kWaitDurable) {
        RETURN_IF_ERROR(store_->backend().Flush());
      }
    }
  }
  uint64_t UsedBytes() {
    env_.SyncEverything();  // Deleted files use space until the deletion is synced.
    return env_.AllocatedBytes();
  }
  Status TryCommit() { return store_->Commit({.index = ++index_, .term = Term(1)}); }

  // Retries until the commit succeeds. RocksDB retries a failed job after a second.
  Status CommitOnceSpaceIsFree() {
    for (;;) {
      Status status = TryCommit();
      if (!absl::IsResourceExhausted(status)) return status;
      std::this_thread::yield();
    }
  }

  const std::unique_ptr<Random> random_ = NewSeededRandom(7);
  std::unique_ptr<Compactor> compactor_ = std::make_unique<Compactor>(*store_, SystemClock());
};

TEST_F(NoSpaceRecoveryTest, RejectsWritesUntilTheMemtablesFitOnDisk) {
  Put("before", "1");
  Commit();
  FailTables(/*and_all_after=*/true);
  EXPECT_CODE(kResourceExhausted, store_->backend().Flush());
  Put("a", "1");
  EXPECT_CODE(kResourceExhausted, TryCommit());
  EXPECT_EQ(List("before"), "before=1");
  env_.SetFreeBytes(0);
  env_.ClearFaults();
  EXPECT_CODE(kResourceExhausted, TryCommit()) << "it cannot fit";

  env_.SetFreeBytes(4 * kMegabyte);  // RocksDB's own recovery would require 64 MiB.
  ASSERT_OK(CommitOnceSpaceIsFree());
  const StatusOr<int64_t> left = store_->backend().BytesLeft();
  ASSERT_OK(left);
  EXPECT_GT(*left, 3 * kMegabyte) << "the tries that failed take room";
  Put("b", "1");
  Commit();
  ASSERT_OK(store_->backend().Flush());
  EXPECT_EQ(*store_->backend().FlushedIndex(), index_);
  Reopen();
  EXPECT_EQ(ListAll(), "a=1 b=1 before=1");
}

// After such a failure, RocksDB returns CompactionTooLarge unless more than twice the input is
// free.
TEST_F(NoSpaceRecoveryTest, RewriteThatRanOutOfSpaceIsRetriedWithLittleSpace) {
  WriteMostlyDead(4);
  StepUntilDurable();
  FailTables(/*and_all_after=*/false);
  EXPECT_CODE(kResourceExhausted, Compact());
  env_.SetFreeBytes(8 * kMegabyte);
  ASSERT_OK(Compact());
  EXPECT_TRUE(compactor_->Done(store_->current_revision()));
  int64_t rows = 0;
  for (auto it = store_->backend().NewIterator(Bucket::kKey); it->Valid(); it->Next()) ++rows;
  EXPECT_EQ(rows, 2);
}

TEST_F(NoSpaceRecoveryTest, CompactionNeedsSpaceOnlyForSurvivingRecords) {
  WriteMostlyDead(10);
  env_.SetFreeBytes(2 * kMegabyte);
  ASSERT_OK(Compact());
  EXPECT_LT(UsedBytes(), 3 * kMegabyte);
}

TEST_F(NoSpaceRecoveryTest, DeletesFullyDeadFilesWithoutAnyFreeSpace) {
  // The surviving rows are rewritten into three files. The second holds only rows of bucket `key`.
  WriteMostlyDead(25);
  for (int i = 0; i < 42 * 16; ++i) Put("hot" + std::to_string(i), Noise(64 << 10));
  Commit();
  ASSERT_OK(store_->backend().Flush());
  ASSERT_OK(Compact());
  ASSERT_GT(UsedBytes(), 42 * kMegabyte);

  Delete("hot", "hou");
  Put("stays", "1");
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  env_.SetFreeBytes(0);
  EXPECT_CODE(kResourceExhausted, Compact()) << "for files that have other rows, too";
  EXPECT_LT(UsedBytes(), 30 * kMegabyte);
  env_.SetFreeBytes(kMegabyte);
  EXPECT_OK(Compact());
  EXPECT_LT(UsedBytes(), 2 * kMegabyte);
}

// If RocksDB's compactions have no space, flushes continue until there are too many level-0 files.
// Writes must then fail instead of stalling forever.
TEST_F(NoSpaceRecoveryTest, WritesFailWithoutSpaceForRocksDbCompactions) {
  env_.SetFreeBytes(8 * kMegabyte);
  Status refused;
  int flushes = 0;
  for (; flushes < 200 && refused.ok(); ++flushes) {
    Put("k" + std::to_string(flushes), "1");
    refused = TryCommit();
    if (refused.ok()) refused = store_->backend().Flush();
  }
  EXPECT_CODE(kResourceExhausted, refused);
  EXPECT_GT(flushes, 40);

  env_.SetFreeBytes(uint64_t{1} << 40);
  ASSERT_OK(CommitOnceSpaceIsFree());
  CommitAndReopen();
  EXPECT_EQ(store_->key_count(), flushes);
}

// A RocksDB database whose flush has failed although the file system reports free space, as with
// an exhausted disk quota. The tests use it directly to control what is queued at a resume.
class StoppedRocksDbTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK(log::Configure({.level = log::Level::kError}));
    rocksdb_env_->EndSleeps();  // RocksDB sleeps for a second after a failed flush.
    rocksdb::Options options = MakeRocksDbOptions({.create = true}, rocksdb_env_.get());
    options.listeners = {recovery_};
    ASSERT_TRUE(OpenDb(options, "/db", DbAccess::kReadWrite, &db_).ok());
    rocksdb::WriteOptions without_wal;
    without_wal.disableWAL = true;
    ASSERT_TRUE(db_->Put(without_wal, "key", "value").ok());
    files_.Inject({.op = FaultEnv::Op::kWrite,
                   .and_all_after = true,
                   .path_part = ".sst",
                   .status = absl::ResourceExhaustedError("no space left on device")});
    ASSERT_TRUE(db_->Flush({}).IsNoSpace());
    ASSERT_TRUE(recovery_->stopped());
    WaitUntilNoFlushRuns();
  }

  uint64_t Property(const std::string& name) {
    uint64_t value = 0;
    EXPECT_TRUE(db_->GetIntProperty(name, &value)) << name;
    return value;
  }
  void WaitUntilNoFlushRuns() {
    while (Property(rocksdb::DB::Properties::kNumRunningFlushes) > 0) std::this_thread::yield();
  }
  // Has the same effect as a flush request or a full memtable just before the failure.
  void QueueFlush() {
    rocksdb::FlushOptions options;
    options.wait = false;
    options.allow_write_stall = true;
    ASSERT_TRUE(db_->Flush(options).ok());
  }
  void ExpectRecoveryOnceSpaceIsFree() {
    files_.ClearFaults();
    Status resumed = recovery_->Resume(*db_);
    for (; absl::IsResourceExhausted(resumed); resumed = recovery_->Resume(*db_)) {
      std::this_thread::yield();
    }
    ASSERT_OK(resumed);
    EXPECT_FALSE(recovery_->stopped());
    rocksdb::ReadOptions from_disk;
    from_disk.read_tier = rocksdb::kPersistedTier;
    std::string value;
    EXPECT_TRUE(db_->Get(from_disk, "key", &value).ok());
    EXPECT_EQ(value, "value");
  }

  FaultEnv files_;
  const std::unique_ptr<ClosableEnv> rocksdb_env_ = ClosableEnv::New(files_);
  const std::shared_ptr<NoSpaceRecovery> recovery_ =
      std::make_shared<NoSpaceRecovery>(files_, "/db");
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(StoppedRocksDbTest, ResumesWithAQueuedFlush) {
  QueueFlush();
  ExpectRecoveryOnceSpaceIsFree();
}

TEST_F(StoppedRocksDbTest, ResumeWithAQueuedFlushFailsUntilThereIsSpace) {
  QueueFlush();
  EXPECT_CODE(kResourceExhausted, recovery_->Resume(*db_));
  ExpectRecoveryOnceSpaceIsFree();
}

TEST_F(StoppedRocksDbTest, RetriesDoNotAddAMemtableEach) {
  constexpr uint64_t kRetries = 1000;
  for (uint64_t i = 0; i < kRetries; ++i) {
    WaitUntilNoFlushRuns();
    ASSERT_TRUE(absl::IsResourceExhausted(recovery_->Resume(*db_)));
  }
  EXPECT_LT(Property(rocksdb::DB::Properties::kNumImmutableMemTable), kRetries / 2);
  ExpectRecoveryOnceSpaceIsFree();
}

}  // namespace
}  // namespace kvorum::mvcc
