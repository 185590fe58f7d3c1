#include "mvcc/store/compaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/testing/forwarding_backend.h"

namespace kvorum::mvcc {
namespace {

class CompactionTest : public StoreTest {
 protected:
  void NewCompactor() { compactor_ = std::make_unique<Compactor>(*store_, SystemClock()); }
  // Steps until the compactor returns `wanted`, and commits and flushes when it waits for that.
  void StepUntil(Compactor::Progress wanted) {
    for (;;) {
      const auto progress = compactor_->Step();
      ASSERT_OK(progress);
      if (*progress == wanted) return;
      ASSERT_NE(*progress, Compactor::Progress::kIdle);
      if (*progress == Compactor::Progress::kWaitCommit) Commit();
      if (*progress == Compactor::Progress::kWaitDurable) {
        ASSERT_OK(store_->backend().Flush());
      }
    }
  }
  // Commits the scheduled compaction, and steps until only its completion is left to commit.
  void FinishIndex() {
    Commit();
    StepUntil(Compactor::Progress::kWaitCommit);
  }
  void Finish() { StepUntil(Compactor::Progress::kIdle); }
  void CompactAt(Revision revision) {
    ASSERT_EQ(store_->Compact(revision), Error::kNone);
    Finish();
  }
  // Returns the number of rows physically present in bucket `key`.
  int64_t RowsInBackend() {
    int64_t n = 0;
    for (auto it = store_->backend().NewIterator(Bucket::kKey); it->Valid(); it->Next()) ++n;
    return n;
  }
  // Rewrites every SST file that has a purgeable row.
  void PurgeAll() {
    for (;;) {
      const auto result = store_->backend().PurgeOneFile(0);
      ASSERT_OK(result);
      if (*result == PurgeResult::kNothing) return;
    }
  }
  void Defragment() {
    for (;;) {
      const auto progress = compactor_->DefragmentStep();
      ASSERT_OK(progress);
      if (*progress == Compactor::Progress::kIdle) return;
    }
  }
  void SetUp() override { NewCompactor(); }

  std::unique_ptr<Compactor> compactor_;
};

TEST_F(CompactionTest, RejectsReadsBelowTheRevisionImmediatelyAndServesReadsAtIt) {
  Put("a", "1");
  Put("a", "2");
  Put("a", "3");
  ASSERT_EQ(store_->Compact(Revision(3)), Error::kNone);
  EXPECT_EQ(ListAll(2), "compacted");
  EXPECT_EQ(ListAll(3), "a=2");
  Finish();
  EXPECT_EQ(ListAll(2), "compacted");
  EXPECT_EQ(ListAll(3), "a=2");
  EXPECT_EQ(ListAll(4), "a=3");
}

TEST_F(CompactionTest, RevisionZeroIsAcceptedOnce) {
  EXPECT_EQ(store_->Compact(Revision(0)), Error::kNone);
  EXPECT_EQ(store_->Compact(Revision(0)), Error::kCompacted);
  EXPECT_EQ(store_->compacted_revision(), Revision(0));
}

TEST_F(CompactionTest, FutureRevisionIsRefused) {
  Put("a", "1");
  EXPECT_EQ(store_->Compact(Revision(3)), Error::kFutureRevision);
}

TEST_F(CompactionTest, DeadRecordsAreRemovedFromDisk) {
  for (int i = 0; i < 200; ++i) Put("a", std::to_string(i));
  Put("b", "1");
  Delete("b");
  Commit();
  ASSERT_OK(store_->backend().Flush());
  EXPECT_EQ(RowsInBackend(), 202);
  CompactAt(store_->current_revision());
  // The newest row of a remains, and the tombstone of b, which is exactly at the compacted
  // revision.
  EXPECT_EQ(RowsInBackend(), 2);
  EXPECT_TRUE(compactor_->Done(store_->current_revision()));
  EXPECT_EQ(ListAll(), "a=199");
}

TEST_F(CompactionTest, NothingIsPurgedBeforeTheCompactionIsDurable) {
  for (int i = 0; i < 200; ++i) Put("a", std::to_string(i));
  Commit();
  ASSERT_OK(store_->backend().Flush());
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  FinishIndex();
  PurgeAll();
  EXPECT_EQ(RowsInBackend(), 200);
}

TEST_F(CompactionTest, ExportKeepsARevisionWhoseSuccessorIsNotCommitted) {
  Put("a", "1");
  Commit();
  ASSERT_EQ(store_->Compact(Put("a", "2")), Error::kNone);
  StepUntil(Compactor::Progress::kWaitCommit);
  int64_t exported = 0;
  const auto rows = store_->NewTwoPassIterator();
  for (; rows->Valid(); rows->Next()) exported += rows->bucket() == Bucket::kKey ? 1 : 0;
  EXPECT_OK(rows->status());
  EXPECT_EQ(exported, 1);
  Finish();
  EXPECT_EQ(ListAll(), "a=2");
}

// Calls `before` just before each commit is written.
class WatchedBackend : public ForwardingBackend {
 public:
  WatchedBackend(std::unique_ptr<Backend> target, const std::function<void()>& before)
      : ForwardingBackend(std::move(target)), before_(before) {}
  Status Commit(const CommitPosition& position, const Counters& counters) override {
    if (before_) before_();
    return ForwardingBackend::Commit(position, counters);
  }

 private:
  const std::function<void()>& before_;
};

// The flush that the compactor waits for must include the commit of `finishedCompactRev`.
TEST_F(CompactionTest, RequestsNoFlushBeforeCompletionIsWritten) {
  std::function<void()> before_commit;
  store_.reset();
  auto backend = OpenStoreDir(DirOptions());
  ASSERT_OK(backend);
  OpenWith(std::make_unique<WatchedBackend>(*std::move(backend), before_commit));
  NewCompactor();
  Put("a", "1");
  Put("a", "2");
  ASSERT_EQ(store_->Compact(Revision(3)), Error::kNone);
  FinishIndex();
  std::optional<Compactor::Progress> meanwhile;
  before_commit = [&] {
    do {
      const auto progress = compactor_->Step();
      ASSERT_OK(progress);
      meanwhile = *progress;
    } while (meanwhile == Compactor::Progress::kMore);
  };
  Commit();
  EXPECT_EQ(meanwhile, Compactor::Progress::kWaitCommit);
  before_commit = nullptr;
  Finish();
  EXPECT_TRUE(compactor_->Done(Revision(3)));
}

TEST_F(CompactionTest, RemovalWaitsForReadsBegunBeforeButNotForLaterOnes) {
  Put("a", "1");
  Put("a", "2");
  ReadEpochs::Guard before = store_->HoldRemovals();
  ASSERT_EQ(store_->Compact(Revision(3)), Error::kNone);
  const ReadEpochs::Guard after = store_->HoldRemovals();
  StepUntil(Compactor::Progress::kWaitReaders);
  before.Release();
  Finish();
}

TEST_F(CompactionTest, RestartsAfterACrashBeforeCompletion) {
  for (int i = 0; i < 10; ++i) Put("a", std::to_string(i));
  ASSERT_EQ(store_->Compact(Revision(8)), Error::kNone);
  compactor_.reset();
  CommitAndReopen();
  NewCompactor();
  EXPECT_EQ(store_->compacted_revision(), Revision(8));
  EXPECT_EQ(ListAll(7), "compacted");
  EXPECT_EQ(ListAll(8), "a=6");
  Finish();
  EXPECT_TRUE(compactor_->Done(Revision(8)));
  EXPECT_EQ(RowsInBackend(), 4);
}

TEST_F(CompactionTest, PurgeResumesAfterARestart) {
  for (int i = 0; i < 100; ++i) Put("a", std::to_string(i));
  Commit();
  ASSERT_OK(store_->backend().Flush());
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  FinishIndex();
  compactor_.reset();
  CommitAndReopen();
  EXPECT_EQ(RowsInBackend(), 100);
  NewCompactor();
  Finish();
  EXPECT_EQ(RowsInBackend(), 1);
}

TEST_F(CompactionTest, AFewLargeDeadValuesArePurged) {
  for (int i = 0; i < 16; ++i) {
    Put("large", std::string(50'000, 'x'));
    for (int j = 0; j < 3; ++j) Put("small" + std::to_string(3 * i + j), "1");
  }
  CompactAt(store_->current_revision());
  EXPECT_EQ(RowsInBackend(), 3 * 16 + 1);
}

// So many small rows leave the file without row summaries.
TEST_F(CompactionTest, ARestartPurgesLargeDeadValuesAmongManySmallRows) {
  for (int i = 0; i < 2000; ++i) Put("small" + std::to_string(i), "1");
  for (int i = 0; i < 4; ++i) Put("large", std::string(100'000, 'x'));
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  FinishIndex();
  compactor_.reset();
  CommitAndReopen();
  EXPECT_EQ(RowsInBackend(), 2004);
  NewCompactor();
  Finish();
  EXPECT_EQ(RowsInBackend(), 2001);
}

TEST_F(CompactionTest, LargeLiveValuesAreNotRewrittenForSmallDeadOnes) {
  Put("large", std::string(500'000, 'x'));
  for (int i = 0; i < 100; ++i) Put("small", "1");
  CompactAt(store_->current_revision());
  EXPECT_EQ(RowsInBackend(), 101);
  Defragment();
  EXPECT_EQ(RowsInBackend(), 2);
}

// This case is why the dead set is persisted.
TEST_F(CompactionTest, KeyStaysDeletedThoughItsTombstoneWasPurgedFirst) {
  Put("a", "1");
  Delete("a");
  Put("b", "1");
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  StepUntil(Compactor::Progress::kWaitDurable);
  // Simulate a purge of only the tombstone's file.
  store_->backend().batch().Delete(Bucket::kKey,
                                   EncodeRowKey({.main = Revision(3)}, /*tombstone=*/true));
  compactor_.reset();
  CommitAndReopen();
  EXPECT_EQ(ListAll(), "b=1");
  EXPECT_EQ(store_->key_count(), 1);
}

TEST_F(CompactionTest, CurrentRevisionSurvivesThePurgeOfItsRecord) {
  Put("a", "1");
  Delete("a");
  Put("a", "2");
  Delete("a");
  CompactAt(store_->current_revision());
  PurgeAll();
  CommitAndReopen();
  EXPECT_EQ(store_->current_revision(), Revision(5));
  EXPECT_EQ(Put("a", "3"), Revision(6));
}

TEST_F(CompactionTest, SizeInUseFallsButTheHighWaterMarkStays) {
  const int64_t empty = store_->size_in_use_bytes();
  for (int i = 0; i < 100; ++i) Put("a", std::string(1000, 'x'));
  Commit();
  const int64_t full = store_->size_in_use_bytes();
  EXPECT_GT(full, empty + 100'000);
  CompactAt(store_->current_revision());
  Commit();
  EXPECT_LT(store_->size_in_use_bytes(), empty + 2000);
  EXPECT_EQ(store_->size_bytes(), full);
  CommitAndReopen();
  EXPECT_LT(store_->size_in_use_bytes(), empty + 2000);
  EXPECT_EQ(store_->size_bytes(), full);
}

// The history is longer than one slice.
TEST_F(CompactionTest, LongHistoryOfOneKeyIsDroppedInSlices) {
  const int64_t count = 3 * static_cast<int64_t>(Compactor::kSliceRevisions) + 5;
  Put("a", "1");
  for (int64_t i = 0; i < count; ++i) Put("hot", "x");
  Put("z", "1");
  Put("z", "2");
  const int64_t full = store_->size_in_use_bytes();
  ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
  int64_t steps = 0;
  for (auto progress = compactor_->Step(); *progress != Compactor::Progress::kWaitCommit; ++steps) {
    progress = compactor_->Step();
    ASSERT_OK(progress);
    EXPECT_EQ(ListAll(), "a=1 hot=x z=2");
  }
  EXPECT_GE(steps, 4);
  Finish();
  EXPECT_EQ(RowsInBackend(), 3);
  const int64_t left = store_->size_in_use_bytes();
  EXPECT_LT(left, full - count * 30);
  CommitAndReopen();  // Recomputes the size.
  EXPECT_EQ(store_->size_in_use_bytes(), left);
  EXPECT_EQ(ListAll(), "a=1 hot=x z=2");
}

TEST_F(CompactionTest, HistoryWithTransactionsIsPurgedToo) {
  for (int i = 0; i < 100; ++i) {
    WriteTxn txn = store_->Begin();
    for (const char* key : {"a", "b", "c"}) txn.Put(key, std::to_string(i), LeaseId(0));
    txn.End();
  }
  CompactAt(store_->current_revision());
  EXPECT_EQ(RowsInBackend(), 3);
  CommitAndReopen();
  EXPECT_EQ(ListAll(), "a=99 b=99 c=99");
}

TEST_F(CompactionTest, DefragmentationReducesTheSizeAndResetsTheDeadSet) {
  const auto dead_rows = [this] {
    int64_t n = 0;
    for (auto it = store_->backend().NewIterator(Bucket::kLocal, kDeadKeyPrefix);
         it->Valid() && it->key().starts_with(kDeadKeyPrefix); it->Next()) {
      ++n;
    }
    return n;
  };
  for (int round = 1; round <= 3; ++round) {
    SCOPED_TRACE(round);
    for (int i = 0; i < 100; ++i) Put("a", std::string(1000, 'x'));
    Put("b", "1");
    Delete("b");
    const Revision last = Put("c", "1");
    CompactAt(last);
    Commit();
    EXPECT_EQ(dead_rows(), 1);
    Defragment();
    EXPECT_EQ(store_->size_bytes(), store_->size_in_use_bytes());
    Commit();
    EXPECT_EQ(store_->size_bytes(), store_->size_in_use_bytes());
    EXPECT_EQ(dead_rows(), 0);
    EXPECT_EQ(RowsInBackend(), 2);
    compactor_.reset();
    CommitAndReopen();
    NewCompactor();
    EXPECT_EQ(store_->size_bytes(), store_->size_in_use_bytes());
    EXPECT_EQ(store_->key_count(), 2);
  }
}

TEST_F(CompactionTest, DeadSetDoesNotGrowWithTheNumberOfCompactions) {
  for (int i = 0; i < 100; ++i) Put("cold" + std::to_string(i), "1");
  size_t largest = 0;
  for (int round = 0; round < 16; ++round) {
    for (int i = 0; i < 50; ++i) {
      WriteTxn txn = store_->Begin();
      for (int key = 0; key < 100; ++key) txn.Put(std::to_string(key), "1", LeaseId(0));
      txn.End();
    }
    Delete("cold" + std::to_string(round));
    CompactAt(Put("last", "1"));
    Commit();
    size_t bytes = 0;
    for (auto it = store_->backend().NewIterator(Bucket::kLocal, kDeadKeyPrefix);
         it->Valid() && it->key().starts_with(kDeadKeyPrefix); it->Next()) {
      bytes += it->value().size();
    }
    largest = std::max(largest, bytes);
  }
  EXPECT_LT(largest, 64u << 10);  // All 80,000 dead revisions would need over 200 KiB.
  compactor_.reset();
  CommitAndReopen();
  EXPECT_EQ(store_->key_count(), 84 + 100 + 1);
}

// Each round fills an SST file, of which one row survives.
TEST_F(CompactionTest, NumberOfFilesFollowsTheLiveData) {
  constexpr int kRounds = 20;
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  std::string incompressible(512 << 10, '\0');
  for (char& c : incompressible) c = static_cast<char>(random->Uniform(256));
  Revision previous = store_->current_revision();
  for (int round = 0; round < kRounds; ++round) {
    Put("cold" + std::to_string(round), "1");
    for (int i = 0; i < 34; ++i) Put("hot", incompressible);
    Commit();
    CompactAt(std::exchange(previous, store_->current_revision()));
  }
  CompactAt(previous);
  Defragment();
  compactor_.reset();
  CommitAndReopen();
  EXPECT_EQ(store_->key_count(), kRounds + 1);
  const std::vector<std::string> names = *env_.List(StoreDirPath(kMemberDir, 0));
  EXPECT_THAT(names, ::testing::Contains(::testing::EndsWith(".sst")).Times(::testing::Le(8)));
}

TEST_F(CompactionTest, DefragmentationDuringACompactionLosesNothing) {
  Put("a", "1");
  Delete("a");
  Put("b", "1");
  ASSERT_EQ(store_->Compact(Revision(4)), Error::kNone);
  FinishIndex();
  Defragment();
  EXPECT_EQ(RowsInBackend(), 3);  // The compaction is not durable yet.
  Finish();
  CommitAndReopen();
  EXPECT_EQ(ListAll(), "b=1");
}

TEST_F(CompactionTest, LogicalRowsMatchTheStateAfterThePurge) {
  for (int i = 0; i < 10; ++i) Put("a", std::to_string(i));
  Put("b", "1");
  const auto logical = [this] {
    int64_t n = 0;
    const auto rows = store_->NewTwoPassIterator();
    for (; rows->Valid(); rows->Next()) n += rows->bucket() == Bucket::kKey ? 1 : 0;
    EXPECT_OK(rows->status());
    return n;
  };
  Commit();
  EXPECT_EQ(logical(), 11);
  ASSERT_EQ(store_->Compact(Revision(12)), Error::kNone);
  FinishIndex();
  Commit();
  EXPECT_EQ(RowsInBackend(), 11);
  EXPECT_EQ(logical(), 2);
  Finish();
  EXPECT_EQ(logical(), 2);
}

TEST_F(CompactionTest, ScansDetectAMissingRecord) {
  for (int i = 0; i < 10; ++i) Put("a", std::to_string(i));
  Commit();
  store_->backend().batch().Delete(Bucket::kKey, EncodeRowKey({.main = Revision(5)}));
  Commit();
  EXPECT_CODE(kDataLoss, store_->Hash());
  EXPECT_CODE(kDataLoss, store_->HashKv(Revision(0)));
  EXPECT_CODE(kDataLoss, store_->ReadEvents(Revision(2), Revision(11), 1 << 20));
  ASSERT_OK(store_->backend().Flush());
  compactor_.reset();
  EXPECT_CODE(kDataLoss, Open());
}

}  // namespace
}  // namespace kvorum::mvcc
