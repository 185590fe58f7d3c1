#include "mvcc/boltfile/update.h"

#include <gtest/gtest.h>

#include <random>

#include "mvcc/boltfile/checker.h"
#include "tests/mvcc/boltfile/database_fixture.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc::boltfile {
namespace {

class DatabaseUpdateTest : public DatabaseTest {
 protected:
  void Rewrite() {
    Commit();
    ASSERT_OK(disk_.WriteFile("/db", *Export()));
    ASSERT_OK_AND_ASSIGN(file_, disk_.Open("/db", OpenMode::kReadWrite));
    revision_ = store_->current_revision();
  }
  // Returns the number of pages that it has written.
  StatusOr<uint64_t> Update(uint64_t bytes_max = UINT64_MAX) {
    Commit();
    ASSIGN_OR_RETURN(const Reader reader, Reader::Open(*file_));
    DatabaseUpdate update(*file_, reader, store_->backend().NewFullIterator(), revision_,
                          bytes_max);
    for (bool done = false; !done;) {
      ASSIGN_OR_RETURN(done, update.Step());
    }
    Meta meta = update.meta();
    ++meta.txid;
    RETURN_IF_ERROR(
        file_->WriteAt(meta.txid % 2 * kPageBytes + kPageHeaderBytes, EncodeMeta(meta)));
    revision_ = update.revision();
    return meta.pages - reader.meta().pages;
  }

  // Checks the rules on which bbolt's writes rely, and returns the height of the node.
  int CheckShape(const Meta& meta, PageId page, std::string* first_key) {
    Node node = Node::ReadPage(*file_, meta, page, kValueBytesMax).value();
    if (node.leaf()) {
      *first_key = node.Row(0)->key;
      return 0;
    }
    EXPECT_GE(node.count(), 2u);
    int height = 0;
    for (size_t i = 0; i < node.count(); ++i) {
      std::string key;
      const int child = CheckShape(meta, node.BranchAt(i)->child, &key);
      EXPECT_EQ(key, node.BranchAt(i)->key);
      EXPECT_TRUE(i == 0 || child == height);
      if (i == 0) *first_key = key;
      height = child;
    }
    return height + 1;
  }
  void ExpectEqualsStore() {
    ASSERT_OK(Check(*file_));
    ASSERT_TRUE(*ReadImage(*file_) == RowsOfStore());
    ASSERT_EQ(revision_, store_->current_revision());
    const Reader reader = Reader::Open(*file_).value();
    for (const BucketInfo& bucket : reader.buckets()) {
      std::string key;
      if (bucket.root.page == 0) continue;
      heights_[bucket.name] = CheckShape(reader.meta(), bucket.root.page, &key);
    }
  }
  Batch& batch() { return store_->backend().batch(); }

  FaultEnv disk_;
  std::unique_ptr<File> file_;
  Revision revision_;
  std::map<std::string, int> heights_;
};

TEST_F(DatabaseUpdateTest, FollowsRandomChanges) {
  std::mt19937_64 random(7);  // NOLINT(bugprone-random-generator-seed): a failure must repeat.
  Rewrite();
  // Long names make the tree of users deep.
  const auto name = [](uint64_t n) { return BigEndian(n) + std::string(n % 5 * 300, 'n'); };
  for (int round = 0; round < 120; ++round) {
    SCOPED_TRACE(round);
    for (uint64_t n = random() % 3 == 0 ? 0 : random() % (1 + round / 3); n > 0; --n) {
      const size_t bytes = random() % 60 == 0 ? 40'000 : random() % 5000;
      Put("k" + std::to_string(random() % 50), std::string(bytes, 'v'));
    }
    if (random() % 8 == 0) Delete("k1", "k2");
    const uint64_t first = random() % 300;
    const uint64_t count = random() % 2 == 0 ? 1 : random() % 100;
    const bool removes = random() % 3 == 0;
    for (uint64_t n = first; n < first + count; ++n) {
      if (removes) {
        batch().Delete(Bucket::kAuthUsers, name(n));
        batch().Delete(Bucket::kLease, BigEndian(n));
      } else {
        batch().Put(Bucket::kAuthUsers, name(n), std::string(random() % 20, 'u'));
        batch().Put(Bucket::kLease, BigEndian(n), std::string(random() % 99, 'l'));
      }
    }
    for (uint64_t n = 0; round == 60 && n < 400; ++n) batch().Delete(Bucket::kAuthUsers, name(n));
    ASSERT_OK(Update());
    ASSERT_NO_FATAL_FAILURE(ExpectEqualsStore());
  }
  EXPECT_GE(heights_["key"], 2);
  EXPECT_GE(heights_["authUsers"], 2);
}

TEST_F(DatabaseUpdateTest, SmallChangesToLargeBucketsWriteFewPages) {
  for (uint64_t id = 0; id < 100'000; ++id) {
    batch().Put(Bucket::kLease, BigEndian(id * 1000), "lease record");
  }
  for (int i = 0; i < 1000; ++i) Put("k", std::string(3000, 'v'));
  Rewrite();
  Put("k", "v");
  EXPECT_LE(*Update(), 5u);
  // The branches of the bucket take 8 pages. They must not grow with insertions into one leaf.
  for (uint64_t id = 200; id > 0; id -= 20) {
    batch().Put(Bucket::kLease, BigEndian(50'000'000 + id), "lease record");
    EXPECT_LE(*Update(), 11u);
  }
  ExpectEqualsStore();
}

TEST_F(DatabaseUpdateTest, RepeatedInsertionsIntoAFullLeafLeaveNoSmallLeaves) {
  for (uint64_t id = 0; id < 1000; ++id) batch().Put(Bucket::kLease, BigEndian(id * 1000), "l");
  Rewrite();
  const uint64_t before = Check(*file_)->reachable;
  for (uint64_t id = 1; id < 50; ++id) {
    batch().Put(Bucket::kLease, BigEndian(id), "l");
    ASSERT_OK(Update());
  }
  EXPECT_LE(Check(*file_)->reachable, before + 1);
}

TEST_F(DatabaseUpdateTest, KeepsTheFinishedCompactionOfTheFile) {
  const auto compact = [this](int64_t revision) {
    for (const std::string_view key : {kScheduledCompactKey, kFinishedCompactKey}) {
      batch().Put(Bucket::kMeta, key, EncodeRowKey({Revision(revision)}));
    }
  };
  const auto meta = [this] { return ReadImage(*file_)->at("meta"); };
  Rewrite();
  compact(2);
  ASSERT_OK(Update());
  EXPECT_FALSE(meta().contains("finishedCompactRev"));
  Rewrite();
  compact(3);
  ASSERT_OK(Update());
  EXPECT_EQ(meta().at("finishedCompactRev"), EncodeRowKey({Revision(2)}));
  EXPECT_EQ(meta().at("scheduledCompactRev"), EncodeRowKey({Revision(3)}));
}

TEST_F(DatabaseUpdateTest, StopsAtTheLimitAndAtAMissingRevision) {
  Rewrite();
  const Buckets before = *ReadImage(*file_);
  const uint64_t limit = *file_->Size() + (2 << 20);
  for (int i = 0; i < 3; ++i) Put("k", std::string(1 << 20, 'v'));
  EXPECT_TRUE(absl::IsOutOfRange(Update(limit).status()));
  EXPECT_LE(*file_->Size(), limit);
  Commit();
  batch().Delete(Bucket::kKey, EncodeRowKey({revision_ + 2}));
  EXPECT_TRUE(absl::IsDataLoss(Update().status()));
  EXPECT_TRUE(*ReadImage(*file_) == before);
}

}  // namespace
}  // namespace kvorum::mvcc::boltfile
