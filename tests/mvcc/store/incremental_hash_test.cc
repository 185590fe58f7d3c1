// Checks that a compaction which reuses the CRCs of earlier ones computes the hash of a full scan,
// and that it reads only what it must.
#include "mvcc/store/incremental_hash.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

// Hashes rows from a map. Each row fills one run.
class IncrementalHashTest : public StoreTest {
 protected:
  static constexpr int64_t kRowBytes = 16 << 10;

  void AddRows(int count) {
    for (int i = 0; i < count; ++i) {
      ++revision_;
      rows_[revision_] = std::string(kRowBytes, static_cast<char>(revision_.value()));
    }
  }
  KeyHashOptions Options() const {
    KeyHashOptions options{.revision = revision_, .compacted = compacted_, .keeps_any = true};
    for (const auto& [main, value] : rows_) {
      if (main <= compacted_ && !dead_.contains(main)) options.keep.Insert({.main = main});
    }
    return options;
  }
  uint32_t HashOfAllRows() const {
    KeyHasher hasher(Options());
    for (const auto& [main, value] : rows_) {
      hasher.Add({.revision = {.main = main}}, EncodeRowKey({.main = main}), value);
    }
    return hasher.hash();
  }
  std::unique_ptr<RowReader> ReadRows(Revision first, Revision last) {
    std::vector<PendingRow> found;
    for (auto it = rows_.lower_bound(first); it != rows_.upper_bound(last); ++it) {
      read_.insert(it->first);
      found.push_back({.revision = {.main = it->first}, .bytes = SharedBytes(it->second)});
    }
    const std::string bound = EncodeRowKey({});
    return std::make_unique<RowReader>(store_->backend().NewIterator(Bucket::kKey, bound, bound),
                                       std::move(found));
  }
  // Returns true if the hash of a compaction at the current revision equals that of a full scan.
  bool Compact() {
    read_.clear();
    IncrementalHash hash(
        Options(), [this](Revision first, Revision last) { return ReadRows(first, last); },
        hashed_);
    while (!hash.Step().value()) {
    }
    const bool equal = hash.hash() == HashOfAllRows();
    compacted_ = revision_;
    return equal;
  }

  std::map<Revision, std::string> rows_;
  std::set<Revision> dead_;
  std::set<Revision> read_;  // The rows that the last compaction read.
  Revision revision_{1};
  Revision compacted_ = kNeverCompacted;
  HashedRuns hashed_;
};

TEST_F(IncrementalHashTest, ReadsOnlyNewRows) {
  AddRows(100);
  EXPECT_TRUE(Compact());
  EXPECT_EQ(read_.size(), 100u);
  dead_ = {Revision(2), Revision(50), Revision(51), Revision(101)};
  AddRows(2);
  EXPECT_TRUE(Compact());
  EXPECT_EQ(read_, (std::set{Revision(102), Revision(103)}));
  EXPECT_EQ(hashed_.runs.size(), 98u);
}

TEST_F(IncrementalHashTest, ReadsARunThatLostSomeOfItsRows) {
  AddRows(10);
  rows_[Revision(5)] = "small, so that its run includes the next row";
  EXPECT_TRUE(Compact());
  dead_ = {Revision(6)};
  AddRows(1);
  EXPECT_TRUE(Compact());
  EXPECT_EQ(read_, (std::set{Revision(5), Revision(6), Revision(12)}));
}

TEST_F(IncrementalHashTest, ReadsEverythingAgainWithinTheLimit) {
  hashed_.reread_bytes = 200 * kRowBytes;
  AddRows(100);
  for (size_t rows = 101; rows < 105; ++rows) {
    AddRows(1);
    EXPECT_TRUE(Compact());
    EXPECT_EQ(read_.size(), rows);
  }
}

// The database grows faster than it is read again, which must not keep a pass from ending.
TEST_F(IncrementalHashTest, FindsDamageInOldRowsOfAGrowingDatabase) {
  hashed_.reread_bytes = 1;
  AddRows(600);
  EXPECT_TRUE(Compact());
  AddRows(300);
  EXPECT_TRUE(Compact());
  EXPECT_TRUE(read_.contains(Revision(2)));
  EXPECT_FALSE(read_.contains(Revision(601)));
  rows_[Revision(2)][0] ^= 1;
  for (const bool includes_the_damage : {false, false, true}) {
    AddRows(300);
    EXPECT_EQ(Compact(), includes_the_damage);
    EXPECT_LE(read_.size(), 600u);
  }
}

class CompactionHashTest : public StoreTest, public ::testing::WithParamInterface<int64_t> {
 protected:
  void WriteRandomly() {
    WriteTxn txn = store_->Begin();
    for (uint32_t n = 1 + random_() % 3; n > 0; --n) {
      const std::string key = "key" + std::to_string(random_() % 2000);
      if (random_() % 5 == 0) {
        ASSERT_OK(txn.DeleteRange({key, {}}));
      } else {
        txn.Put(key, std::string(random_() % 2 == 0 ? 50 : random_() % 20'000, key.back()), {});
      }
    }
    txn.End();
    if (random_() % 20 == 0) Commit();
  }
  void Finish(Compactor& compactor) {
    using Progress = Compactor::Progress;
    for (Progress progress; (progress = compactor.Step().value()) != Progress::kIdle;) {
      if (progress == Progress::kMore) continue;
      Commit();
      ASSERT_OK(store_->backend().Flush());
    }
  }

  std::mt19937 random_{1};
};

TEST_P(CompactionHashTest, EqualsTheHashOfAFullScan) {
  Compactor compactor(*store_, SystemClock(), 0, GetParam());
  for (int round = 0; round < 30; ++round) {
    if (round == 20) {  // No run survives.
      Delete(kFirstKey, kToTheEnd);
      ASSERT_EQ(store_->Compact(store_->current_revision()), Error::kNone);
      Finish(compactor);
    }
    const Revision before = Put("last", "");
    if (round % 7 ==
        6) {  // The next compaction arrives before this one has ended, and has no hash.
      ASSERT_EQ(store_->Compact(before), Error::kNone);
      ASSERT_EQ(store_->Compact(Put("last", "")), Error::kNone);
      Finish(compactor);
      continue;
    }
    // The large rounds create more runs than one reader takes, so that a hash rereads only some.
    for (int i = round == 0 || round == 21 ? 1500 : 30; i > 0; --i) WriteRandomly();
    const Revision revision = before + random_() % (store_->current_revision() - before + 1);
    const uint32_t expected = store_->HashKv(revision).value().hash;
    ASSERT_EQ(store_->Compact(revision), Error::kNone);
    Finish(compactor);
    ASSERT_EQ(store_->compaction_hashes().back().revision, revision);
    ASSERT_EQ(store_->compaction_hashes().back().hash, expected) << "round " << round;
  }
}

INSTANTIATE_TEST_SUITE_P(RereadBytes, CompactionHashTest,
                         ::testing::Values(0, 1, Compactor::kRereadBytes));

}  // namespace
}  // namespace kvorum::mvcc
