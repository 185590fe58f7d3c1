// Tests how much each operation reads from disk when values are large.
#include <gtest/gtest.h>

#include "base/random.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/expect_two_passes.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

constexpr size_t kValueBytes = 4096;

class LargeValuesTest : public StoreTest {
 protected:
  LargeValuesTest() {
    options_.value_cache_bytes = 0;  // Every read goes to the backend.
    CHECK_OK(Open());
  }

  static std::string Key(int64_t i) {
    std::string digits = std::to_string(i);
    return "key/" + std::string(6 - digits.size(), '0') + digits;
  }
  // Returns an incompressible value.
  std::string Value(size_t bytes = kValueBytes) {
    std::string value(bytes, '\0');
    for (char& c : value) c = static_cast<char>(random_->Uniform(256));
    return value;
  }
  // Reopens with a memtable large enough for one SST file, so that no background compaction adds
  // reads.
  void OpenForOneFile() {
    store_.reset();
    StoreDirOptions directory = DirOptions();
    directory.backend.memtable_bytes = 64 << 20;
    auto backend = OpenStoreDir(directory);
    CHECK_OK(backend.status());
    OpenWith(*std::move(backend));
  }
  // Writes `keys` keys in transactions of 100, like a bulk load.
  void Fill(int64_t keys) {
    for (int64_t first = 0; first < keys; first += 100) {
      WriteTxn txn = store_->Begin();
      for (int64_t i = first; i < first + 100; ++i) txn.Put(Key(i), Value(), LeaseId(0));
      txn.End();
      Commit();
    }
  }
  int64_t BytesReadBy(const std::function<void()>& work) {
    const int64_t before = env_.bytes_read();
    work();
    return env_.bytes_read() - before;
  }
  uint32_t Hash() {
    const auto result = store_->HashKv(Revision(0));
    CHECK_OK(result.status());
    return result->hash;
  }
  void CompactAll(Compactor& compactor) {
    for (int i = 0; i < 100000; ++i) {
      const auto progress = compactor.Step();
      ASSERT_OK(progress);
      if (*progress == Compactor::Progress::kIdle) return;
      if (*progress == Compactor::Progress::kWaitCommit) Commit();
      if (*progress == Compactor::Progress::kWaitDurable) CHECK_OK(store_->backend().Flush());
    }
    FAIL() << "compaction does not end";
  }

  std::unique_ptr<Random> random_ = NewSeededRandom(1);
};

TEST_F(LargeValuesTest, StartupDoesNotReadValues) {
  constexpr int64_t kKeys = 2000;
  OpenForOneFile();
  Fill(kKeys);
  Put(Key(7), Value(), LeaseId(0));
  Delete(Key(8));
  Commit();
  ASSERT_OK(store_->backend().Flush());
  const std::string before = ListAll();
  const uint32_t hash = Hash();
  const int64_t size = store_->size_in_use_bytes();
  EXPECT_LT(BytesReadBy([this] { Reopen(); }), kKeys * static_cast<int64_t>(kValueBytes) / 8);
  EXPECT_EQ(ListAll(), before);
  EXPECT_EQ(Hash(), hash);
  EXPECT_EQ(store_->size_in_use_bytes(), size);
  EXPECT_EQ(Range(Key(8)).count, 0);
}

TEST_F(LargeValuesTest, ReportsLeasedKeysWithoutReadingValues) {
  struct Attached : LeaseAttacher {
    void Attach(LeaseId lease, std::string_view key) override { keys[std::string(key)] = lease; }
    void Detach(LeaseId, std::string_view) override {}
    std::map<std::string, LeaseId> keys;
  } attached;
  Put("a", Value(), LeaseId(77));
  Put("b", Value(), LeaseId(78));
  Put("b", Value(), LeaseId(0));
  Put("c", Value(), LeaseId(79));
  Delete("c");
  options_.leases = &attached;
  CommitAndReopen();
  EXPECT_EQ(attached.keys, (std::map<std::string, LeaseId>{{"a", LeaseId(77)}}));
}

// The page's rows lie in a few runs, and the gaps between them must not be read.
TEST_F(LargeValuesTest, PageOfScatteredRecordsHasLowReadAmplification) {
  constexpr int64_t kKeys = 8000;
  constexpr int64_t kPageRows = 200;
  OpenForOneFile();
  Fill(kKeys);
  for (int64_t i = 0; i < kKeys; i += 10) {
    const int64_t scattered = i * 1003 % kKeys;
    Put(Key(scattered), Value());
    if (i % 1000 == 0) Commit();
  }
  CommitAndReopen();
  const int64_t read = BytesReadBy([&] {
    EXPECT_EQ(std::ssize(Range(Key(1000), kToTheEnd, {.limit = kPageRows}).rows), kPageRows);
  });
  EXPECT_LT(read, 3 * kPageRows * static_cast<int64_t>(kValueBytes));
}

// Every tenth row is in the range, so no two of them share a block.
TEST_F(LargeValuesTest, ScatteredRecordCostsOneSmallBlockWhichIsNotCached) {
  constexpr int64_t kRows = 100;
  for (const size_t bytes : {size_t{500}, size_t{12'000}}) {
    OpenForOneFile();
    const std::string prefix = std::to_string(bytes);
    for (int64_t i = 0; i < 10 * kRows; ++i)
      Put(prefix + Key(i % 10 * kRows + i / 10), Value(bytes));
    CommitAndReopen();
    const auto page = [&] {
      EXPECT_EQ(std::ssize(Range(prefix + Key(kRows), prefix + Key(2 * kRows)).rows), kRows);
    };
    const int64_t read = BytesReadBy(page);
    const auto block_bytes = static_cast<int64_t>(std::max(2 * bytes, kBlockBytes));
    EXPECT_LT(read, kRows * block_bytes * 9 / 8) << bytes;
    EXPECT_EQ(BytesReadBy(page), read) << bytes;
  }
}

TEST_F(LargeValuesTest, SmallRecordSharesNoBlockWithALargeOne) {
  constexpr int64_t kRows = 20;
  OpenForOneFile();
  for (int64_t i = 0; i < kRows; ++i) {
    Put(Key(i), Value(5000));
    Put("large", Value(200'000));
  }
  CommitAndReopen();
  EXPECT_LT(BytesReadBy([&] { EXPECT_EQ(Range(Key(0), Key(kRows)).count, kRows); }), kRows * 6000);
}

TEST_F(LargeValuesTest, PrefetchesAllIsolatedRecordsBeforeWaiting) {
  constexpr int64_t kRows = 40;
  OpenForOneFile();
  for (int64_t i = 0; i < kRows; ++i) {
    WriteTxn txn = store_->Begin();
    // Surround the row with others, because startup reads and caches the file's first and last
    // blocks.
    for (int other = 0; other < 100; ++other) {
      if (other == 50) txn.Put(Key(i), Value(), LeaseId(0));
      txn.Put("other" + Key(other), Value(400), LeaseId(0));
    }
    txn.End();
  }
  CommitAndReopen();
  env_.TakeReadsAhead();
  const int64_t before = env_.bytes_read();
  const RangeResult page = Range(Key(0), Key(kRows));
  ASSERT_EQ(std::ssize(page.rows), kRows);
  for (const Row& row : page.rows) EXPECT_GT(row.bytes.size(), kValueBytes);
  EXPECT_EQ(env_.TakeReadsAhead(), std::vector<int64_t>(kRows, before));
}

// A seek also positions the iterator in every newer file, which cannot contain these rows.
TEST_F(LargeValuesTest, PageOfOldRecordsDoesNotReadNewerFiles) {
  constexpr int64_t kPageRows = 40;
  OpenForOneFile();
  Fill(100);
  ASSERT_OK(store_->backend().Flush());
  const auto page = [&] {
    EXPECT_EQ(std::ssize(Range(Key(0), kToTheEnd, {.limit = kPageRows}).rows), kPageRows);
  };
  const int64_t alone = BytesReadBy(page);
  for (int file = 0; file < 5; ++file) {
    Put("younger", Value(1 << 20));
    Commit();
    ASSERT_OK(store_->backend().Flush());
  }
  EXPECT_EQ(BytesReadBy(page), alone);
}

// The first pass needs only the lengths of the values.
TEST_F(LargeValuesTest, ExportReadsValuesOnce) {
  constexpr int64_t kKeys = 4000;
  OpenForOneFile();
  Fill(kKeys);
  CommitAndReopen();
  boltfile::DatabaseExport database(store_->NewTwoPassIterator());
  EXPECT_LT(BytesReadBy([&] { ASSERT_OK(database.PlanAll()); }),
            kKeys * static_cast<int64_t>(kValueBytes) / 8);
  EXPECT_LT(BytesReadBy([&] {
              while (!database.Read(1 << 20)->empty()) {
              }
            }),
            kKeys * static_cast<int64_t>(kValueBytes) * 5 / 4);
}

class MixedValuesTest : public LargeValuesTest, public ::testing::WithParamInterface<int> {};

// Covers files with and without row summaries, including deleted and compacted rows.
TEST_P(MixedValuesTest, RestartRecoversAllData) {
  random_ = NewSeededRandom(GetParam());
  auto compactor = std::make_unique<Compactor>(*store_, SystemClock());
  const auto pick = [this](int64_t n) { return static_cast<int64_t>(random_->Uniform(n)); };
  for (int round = 0; round < 6; ++round) {
    const size_t bytes = pick(2) == 0 ? 20 : kValueBytes;
    for (int64_t n = 100 + pick(bytes == 20 ? 20000 : 400); n > 0; --n) {
      const std::string key = Key(pick(5000));
      if (pick(4) == 0) {
        Delete(key);
      } else {
        Put(key, Value(bytes));
      }
      if (pick(100) == 0) Commit();
    }
    Commit();
    if (pick(2) == 0) {
      ASSERT_EQ(store_->Compact(store_->current_revision() - pick(100)), Error::kNone);
      Commit();
      CompactAll(*compactor);
    }
    ASSERT_OK(store_->backend().Flush());
    ExpectTwoPassesAlike(*store_->NewTwoPassIterator());
    const std::string before = ListAll();
    const uint32_t hash = Hash();
    const int64_t size = store_->size_in_use_bytes();
    compactor.reset();
    Reopen();
    ASSERT_EQ(ListAll(), before);
    ASSERT_EQ(Hash(), hash);
    ASSERT_EQ(store_->size_in_use_bytes(), size);
    compactor = std::make_unique<Compactor>(*store_, SystemClock());
  }
}
INSTANTIATE_TEST_SUITE_P(Seeds, MixedValuesTest, ::testing::Range(1, 9));

}  // namespace
}  // namespace kvorum::mvcc
