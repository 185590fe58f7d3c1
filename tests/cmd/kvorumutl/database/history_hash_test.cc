#include "cmd/kvorumutl/database/history_hash.h"

#include <gtest/gtest.h>

#include <random>

#include "mvcc/store/compaction.h"
#include "tests/mvcc/boltfile/database_fixture.h"

namespace kvorum::utl {
namespace {

class HistoryHashTest : public mvcc::boltfile::DatabaseTest {
 protected:
  static StatusOr<HistoryHash> HashImage(const std::string& image, int64_t revision) {
    mvcc::boltfile::StringFile file(image);
    return HashHistory(file, Revision(revision));
  }
  // Expects the file's hash at each revision to be the store's.
  void ExpectSameHashes() {
    const std::string image = *Export();
    for (int64_t r = -1; r <= store_->current_revision().value() + 1; ++r) {
      const mvcc::HashKvResult ours = *store_->HashKv(Revision(r));
      const StatusOr<HistoryHash> files = HashImage(image, r);
      if (ours.error != mvcc::Error::kNone) {
        EXPECT_EQ(files.status().message(), ours.error == mvcc::Error::kCompacted
                                                ? "mvcc: required revision has been compacted"
                                                : "mvcc: required revision is a future revision");
        continue;
      }
      ASSERT_OK(files);
      // At the compaction's own revision, the store returns the hash from before the compaction.
      if (ours.compacted != store_->compacted_revision()) continue;
      EXPECT_EQ(files->hash, ours.hash) << "at " << r;
      EXPECT_EQ(files->hashed, ours.hashed);
      EXPECT_EQ(files->compacted, ours.compacted);
    }
  }
  void FinishCompaction() {
    mvcc::Compactor compactor(*store_, SystemClock());
    using Progress = mvcc::Compactor::Progress;
    for (Progress step = Progress::kMore; step != Progress::kIdle;) {
      auto next = compactor.Step();
      ASSERT_OK(next);
      step = *next;
      if (step == Progress::kWaitCommit) Commit();
      if (step == Progress::kWaitDurable) {
        ASSERT_OK(store_->backend().Flush());
      }
    }
  }
};

TEST_F(HistoryHashTest, RandomHistoriesHashAsInAStore) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    std::mt19937_64 random(seed);
    store_.reset();
    Create();
    index_ = Index(0);
    for (int i = 0; i < 120; ++i) {
      const std::string key = "k" + std::to_string(random() % 12);
      if (random() % 3 == 0) {
        Delete(key, random() % 4 == 0 ? "k9" : "");
      } else {
        Put(key, std::string(random() % 20, 'v'));
      }
    }
    if (seed % 4 == 3) Delete("k", "l");  // No key is live at the end.
    if (seed % 3 != 0) {
      const int64_t current = store_->current_revision().value();
      store_->Compact(Revision(1 + static_cast<int64_t>(random() % current)));
    }
    Commit();
    if (seed % 3 == 1) FinishCompaction();
    ExpectSameHashes();
  }
}

TEST_F(HistoryHashTest, HonorsAnUnfinishedCompaction) {
  for (int i = 0; i < 10; ++i) Put("a", "v");
  Commit();
  mvcc::boltfile::Buckets buckets = RowsOfStore();
  buckets["meta"]["scheduledCompactRev"] = mvcc::EncodeRowKey({Revision(8)});
  store_->Compact(Revision(8));
  const uint32_t hash = store_->HashKv(Revision(9))->hash;
  ASSERT_OK_AND_ASSIGN(const HistoryHash files, HashImage(*mvcc::boltfile::WriteImage(buckets), 9));
  EXPECT_EQ(files.hash, hash);
  EXPECT_EQ(files.compacted, Revision(8));
}

TEST_F(HistoryHashTest, ReportsCorruption) {
  EXPECT_CODE(kDataLoss, HashImage("", 0));
  EXPECT_CODE(kDataLoss, HashImage(*mvcc::boltfile::WriteImage({{"key", {{"x", "y"}}}}), 0));
  EXPECT_CODE(kDataLoss,
              HashImage(*mvcc::boltfile::WriteImage({{"meta", {{"finishedCompactRev", "x"}}}}), 0));
  ASSERT_OK_AND_ASSIGN(const HistoryHash none, HashImage(*mvcc::boltfile::WriteImage({}), 0));
  EXPECT_EQ(none.hashed, Revision(1));
}

}  // namespace
}  // namespace kvorum::utl
