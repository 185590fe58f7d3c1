// The contract of mvcc::Backend, tested on RocksDB and on the simulator's memory backend.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "mvcc/backend/backend_factory.h"
#include "mvcc/key_value_view.h"
#include "mvcc/revision_set.h"
#include "tests/sim/backend/memory_backend.h"
#include "tests/testing/damage_file.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::sim {
namespace {

using mvcc::Bucket;
using testing::ElementsAre;

class MemoryBackendDisk : public FaultEnv, public mvcc::BackendFactory {
 public:
  StatusOr<std::unique_ptr<mvcc::Backend>> NewBackend(
      const mvcc::BackendOptions& options) override {
    return OpenMemoryBackend(options);
  }
};

class BackendContract : public testing::TestWithParam<std::string> {
 protected:
  static constexpr char kDirectory[] = "/store";

  void SetUp() override {
    ASSERT_OK(env_->CreateDir(kDirectory));
    ASSERT_OK(env_->SyncDir("/"));
    ASSERT_OK_AND_ASSIGN(backend_, Open({.create = true}));
  }
  StatusOr<std::unique_ptr<mvcc::Backend>> Open(mvcc::BackendOptions options = {}) {
    options.env = env_.get();
    if (options.directory.empty()) options.directory = kDirectory;
    return mvcc::OpenBackend(options);
  }
  void CrashAndReopen() {
    env_->PowerOff();
    backend_.reset();
    env_->PowerOn();
    backend_ = Open().value();
  }

  Status TryCommit() {
    return backend_->Commit({.index = ++index_, .term = Term(1)},
                            {.current_revision = Revision(7)});
  }
  void Commit() { ASSERT_OK(TryCommit()); }
  void Put(const std::string& key, const std::string& value, Bucket bucket = Bucket::kLease) {
    backend_->batch().Put(bucket, key, value);
  }
  void PutRevision(int64_t main, const std::string& value = "value") {
    const mvcc::KeyValueView kv{.key = "key",
                                .create_revision = Revision(2),
                                .mod_revision = Revision(main),
                                .version = main - 1,
                                .value = value};
    Put(mvcc::EncodeRowKey({Revision(main)}), kv.Encode(), Bucket::kKey);
  }
  std::optional<std::string> Get(std::string_view key, Bucket bucket = Bucket::kLease) {
    return backend_->Get(bucket, key).value();
  }
  // Returns the remaining rows as "bucket/key".
  static std::vector<std::string> Rest(mvcc::Iterator& row) {
    std::vector<std::string> keys;
    for (; row.Valid(); row.Next()) {
      keys.push_back(StrCat(mvcc::BucketName(row.bucket()), "/", row.key()));
    }
    EXPECT_OK(row.status());
    return keys;
  }
  // REQUIRES: all commits are flushed.
  std::vector<int64_t> Revisions() {
    std::vector<int64_t> revisions;
    EXPECT_OK(backend_->VisitHistory([&](const mvcc::RowSummary& summary, std::string_view) {
      EXPECT_EQ(summary.key, "key");
      revisions.push_back(summary.row.revision.main.value());
      return absl::OkStatus();
    }));
    return revisions;
  }
  // Purges until nothing is left to do, and returns true if any file was rewritten.
  bool Purge(double dead_share) {
    for (bool rewrote = false;; std::this_thread::yield()) {
      const mvcc::PurgeResult result = backend_->PurgeOneFile(dead_share).value();
      if (result == mvcc::PurgeResult::kNothing) return rewrote;
      rewrote |= result == mvcc::PurgeResult::kRewrote;
    }
  }

  const std::unique_ptr<FaultEnv> env_ = GetParam() == "RocksDb"
                                             ? std::make_unique<FaultEnv>()
                                             : std::make_unique<MemoryBackendDisk>();
  Notification flushed_;
  std::unique_ptr<mvcc::Backend> backend_;
  Index index_;
};

TEST_P(BackendContract, OnlyTheBatchSeesItsChangesBeforeTheCommit) {
  Put("kept", "1");
  Put("deleted", "2");
  Commit();
  EXPECT_TRUE(backend_->batch().empty());
  Put("new", "3");
  Put("new", "4");
  backend_->batch().Delete(Bucket::kLease, "deleted");
  EXPECT_FALSE(backend_->batch().empty());
  EXPECT_EQ(backend_->batch().Get(Bucket::kLease, "kept").value(), "1");
  EXPECT_EQ(backend_->batch().Get(Bucket::kLease, "new").value(), "4");
  EXPECT_EQ(backend_->batch().Get(Bucket::kLease, "deleted").value(), std::nullopt);
  EXPECT_EQ(Get("new"), std::nullopt);
  EXPECT_EQ(Get("deleted"), "2");
  Commit();
  EXPECT_EQ(Get("new"), "4");
  EXPECT_EQ(Get("deleted"), std::nullopt);
}

TEST_P(BackendContract, ACommitRecordsItsPositionAndCounters) {
  ASSERT_OK(backend_->Commit({.index = Index(5), .term = Term(2), .conf_state = "{}"}, {}));
  const mvcc::Counters counters{.current_revision = Revision(9), .key_rows = 3};
  ASSERT_OK(backend_->Commit({}, counters));
  EXPECT_EQ(Get(mvcc::kConsistentIndexKey, Bucket::kMeta), BigEndian64(5));
  EXPECT_EQ(Get(mvcc::kTermKey, Bucket::kMeta), BigEndian64(2));
  EXPECT_EQ(Get(mvcc::kConfStateKey, Bucket::kMeta), "{}");
  EXPECT_EQ(Get(mvcc::kCountersKey, Bucket::kLocal), counters.Encode());
}

TEST_P(BackendContract, TheSizeDeltaExcludesKeysAndBookkeeping) {
  Put("a", "12345");
  Put("a", "123");
  PutRevision(2);
  Put("m", "1", Bucket::kMeta);
  Put("l", "1", Bucket::kLocal);
  EXPECT_EQ(backend_->TakeSizeDelta(), mvcc::LogicalRowBytes(1, 3));
  Commit();
  backend_->batch().Delete(Bucket::kLease, "a");
  backend_->batch().Delete(Bucket::kLease, "absent");
  EXPECT_EQ(backend_->TakeSizeDelta(), -mvcc::LogicalRowBytes(1, 3));
  EXPECT_EQ(backend_->TakeSizeDelta(), 0);
}

TEST_P(BackendContract, AnIteratorIsBoundedAndUnaffectedByLaterCommits) {
  for (const char* key : {"a", "b", "c", "\xff"}) Put(key, "1");
  Put("b", "1", Bucket::kMembers);
  Commit();
  const auto row = backend_->NewIterator(Bucket::kLease, "b", "d");
  Put("bb", "2");
  backend_->batch().Delete(Bucket::kLease, "c");
  Commit();
  EXPECT_THAT(Rest(*row), ElementsAre("lease/b", "lease/c"));
  row->Seek("ba");
  EXPECT_THAT(Rest(*row), ElementsAre("lease/c"));
  row->Seek("");
  EXPECT_THAT(Rest(*row), ElementsAre("lease/b", "lease/c"));
  EXPECT_THAT(Rest(*backend_->NewIterator(Bucket::kLease, "bb")),
              ElementsAre("lease/bb", "lease/\xff"));
}

TEST_P(BackendContract, FullIteratorsReturnTheBucketsInOrder) {
  Put("l", "1");
  Put("a", "1", Bucket::kAlarm);
  PutRevision(2);
  Commit();
  ASSERT_OK(backend_->Flush());
  const auto all = ElementsAre("alarm/a", "key/" + mvcc::EncodeRowKey({Revision(2)}), "lease/l",
                               "meta/consistent_index", "meta/term", "/counters");
  EXPECT_THAT(Rest(*backend_->NewFullIterator()), all);
  const auto two_passes = backend_->NewTwoPassIterator();
  EXPECT_THAT(Rest(*two_passes), all);
  two_passes->Seek("");
  EXPECT_THAT(Rest(*two_passes), all);
}

TEST_P(BackendContract, ACrashKeepsExactlyTheFlushedCommits) {
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(0));
  Put("a", "flushed");
  Commit();
  ASSERT_OK(backend_->Flush());
  Put("a", "lost");
  Commit();
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(1));
  EXPECT_EQ(backend_->GetFlushed(Bucket::kLease, "a").value(), "flushed");
  CrashAndReopen();
  EXPECT_EQ(Get("a"), "flushed");
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(1));
}

TEST_P(BackendContract, AFlushWritesNothingUntilItHasPassedTheBarrier) {
  const auto synced = std::make_shared<std::atomic<Index>>(Index(1));
  backend_->SetFlushBarrier([synced](Index applied) { return applied <= synced->load(); });
  Commit();
  ASSERT_OK(backend_->Flush());
  Commit();
  EXPECT_TRUE(absl::IsResourceExhausted(backend_->Flush()));
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(1));
  synced->store(Index(2));
  // RocksDB resumes only after the failed job has slept for a second.
  while (mvcc::MayRepeat(backend_->Flush())) std::this_thread::yield();
  Commit();
  EXPECT_FALSE(backend_->Flush().ok());
  CrashAndReopen();
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(2));
}

TEST_P(BackendContract, AnAutomaticFlushPassesTheBarrierToo) {
  backend_.reset();
  ASSERT_OK_AND_ASSIGN(backend_, Open({.memtable_bytes = 64 << 10}));
  backend_->SetFlushBarrier([this](Index) {
    flushed_.Notify();
    return false;
  });
  for (int i = 0; i < 3; ++i) {
    Put("a", std::string(128 << 10, 'x'));
    TryCommit().IgnoreError();  // It fails once the flush has failed.
  }
  EXPECT_TRUE(flushed_.WaitFor(std::chrono::minutes(1)));
  CrashAndReopen();
  EXPECT_EQ(Get("a"), std::nullopt);
}

TEST_P(BackendContract, ARequestedFlushNotifiesTheListener) {
  backend_->SetFlushListener([this] { flushed_.Notify(); });
  Put("a", "1");
  Commit();
  ASSERT_OK(backend_->RequestFlush());
  flushed_.Wait();
  EXPECT_EQ(backend_->FlushedIndex().value(), Index(1));
  CrashAndReopen();
  EXPECT_EQ(Get("a"), "1");
}

TEST_P(BackendContract, APurgeDurablyRemovesOnlyPurgeableRows) {
  for (int64_t main = 2; main <= 5; ++main) PutRevision(main);
  Commit();
  ASSERT_OK(backend_->Flush());
  EXPECT_FALSE(Purge(0));
  auto dead = std::make_shared<mvcc::RevisionSet>();
  dead->Insert({Revision(2)});
  dead->Insert({Revision(4)});
  backend_->SetPurgeable(dead);
  PutRevision(6);
  Commit();
  EXPECT_FALSE(Purge(0.9));
  EXPECT_TRUE(Purge(0));
  EXPECT_EQ(Rest(*backend_->NewIterator(Bucket::kKey)).size(), 3u);
  CrashAndReopen();
  EXPECT_THAT(Revisions(), ElementsAre(3, 5));
}

TEST_P(BackendContract, AFullDiskKeepsTheBatchAndTheReads) {
  Put("a", "1");
  Commit();
  env_->Inject({.op = FaultEnv::Op::kWrite,
                .and_all_after = true,
                .path_part = ".sst",
                .status = absl::ResourceExhaustedError("no space left on device")});
  EXPECT_CODE(kResourceExhausted, backend_->Flush());
  Put("b", "2");
  EXPECT_CODE(kResourceExhausted, TryCommit());
  EXPECT_EQ(Get("a"), "1");
  EXPECT_EQ(Get("b"), std::nullopt);
  env_->ClearFaults();
  Status status = TryCommit();
  for (; mvcc::MayRepeat(status); status = TryCommit()) std::this_thread::yield();
  ASSERT_OK(status);
  ASSERT_OK(backend_->Flush());
  CrashAndReopen();
  EXPECT_EQ(Get("a"), "1");
  EXPECT_EQ(Get("b"), "2");
}

TEST_P(BackendContract, CorruptionIsDataLoss) {
  std::string noise;
  for (uint64_t i = 1; i <= 4000; ++i) AppendBigEndian64(&noise, i * i * 0x9e3779b97f4a7c15);
  Put("a", noise);
  Commit();
  ASSERT_OK(backend_->Flush());
  backend_.reset();
  DamageLargestSstFile(*env_, kDirectory);
  const auto reopened = Open();
  EXPECT_CODE(kDataLoss,
              reopened.ok() ? (*reopened)->Get(Bucket::kLease, "a").status() : reopened.status());
}

TEST_P(BackendContract, OpeningNeedsADatabaseAndItsLock) {
  ASSERT_OK(env_->CreateDir("/empty"));
  EXPECT_FALSE(Open({.directory = "/empty"}).ok());
  EXPECT_FALSE(Open().ok());
  backend_.reset();
  EXPECT_OK(Open());
}

TEST_P(BackendContract, AReadOnlyBackendNeedsNoLockAndWritesNothing) {
  Put("a", "1");
  Commit();
  ASSERT_OK(backend_->Flush());
  ASSERT_OK_AND_ASSIGN(const auto reader, Open({.read_only = true}));
  EXPECT_EQ(reader->Get(Bucket::kLease, "a").value(), "1");
  EXPECT_FALSE(reader->Commit({}, {}).ok());
  EXPECT_FALSE(reader->Flush().ok());
}

INSTANTIATE_TEST_SUITE_P(Backends, BackendContract, testing::Values("RocksDb", "Memory"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace kvorum::sim
