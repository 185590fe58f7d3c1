// Tests that the digest is a function of the logical state, and that it shows each difference.
#include <gtest/gtest.h>

#include "base/mix.h"
#include "base/random.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

// Exposes the fixture as an object, so that a test can have two stores.
class DigestedStore : public StoreTest {
 public:
  using StoreTest::Commit;
  using StoreTest::CommitAndReopen;
  using StoreTest::Delete;
  using StoreTest::env_;
  using StoreTest::Put;
  using StoreTest::store_;

  KeyDigest Digest() const { return store_->Digest(); }
  void ReadAllValues() {
    while (!store_->digest_complete()) ASSERT_OK(store_->HashUnreadRows());
  }
  // Removes the compacted revisions from the index.
  void RunCompactor() {
    Compactor compactor(*store_, SystemClock());
    for (;;) {
      ASSERT_OK_AND_ASSIGN(const Compactor::Progress progress, compactor.Step());
      if (progress == Compactor::Progress::kIdle) return;
      if (progress == Compactor::Progress::kWaitCommit) Commit();
      if (progress == Compactor::Progress::kWaitDurable) {
        ASSERT_OK(store_->backend().Flush());
      }
    }
  }

 private:
  void TestBody() override {}
};

class StoreDigestTest : public ::testing::Test {
 protected:
  void PutInBoth(std::string_view key, std::string_view value, LeaseId lease = LeaseId(0)) {
    one_.Put(key, value, lease);
    other_.Put(key, value, lease);
  }
  static std::string Large(char c) { return std::string(4096, c); }

  DigestedStore one_;
  DigestedStore other_;
};

// Members of different releases compare these numbers.
TEST_F(StoreDigestTest, DefinitionIsStable) {
  EXPECT_EQ(Mix(0), 0xe220a8397b1dcdafU);
  one_.Put("a", "1");
  one_.Put("b", "2", LeaseId(7));
  one_.Delete("a");
  const KeyDigest digest = one_.Digest();
  EXPECT_EQ(digest.keys, 0x69f5af0868042f7eU);
  EXPECT_EQ(digest.values, 0x20ad192e4fbb1db8U);
  EXPECT_EQ(digest.history, 0x1e8ec2d47521be2eU);
}

TEST_F(StoreDigestTest, ShowsAnotherValueOfTheSameSize) {
  one_.Put("a", "1");
  other_.Put("a", "2");
  EXPECT_EQ(one_.Digest().keys, other_.Digest().keys);
  EXPECT_NE(one_.Digest().values, other_.Digest().values);
}

TEST_F(StoreDigestTest, ShowsAnotherKeyOrLease) {
  one_.Put("a", "1", LeaseId(1));
  other_.Put("a", "1", LeaseId(2));
  EXPECT_NE(one_.Digest().keys, other_.Digest().keys);
  PutInBoth("a", "1");
  ASSERT_EQ(one_.Digest().keys, other_.Digest().keys);
  one_.Put("b", "1");
  other_.Put("c", "1");
  EXPECT_NE(one_.Digest().keys, other_.Digest().keys);
}

TEST_F(StoreDigestTest, ShowsAnOverwrittenDifferenceUntilItIsCompacted) {
  one_.Put("a", "1");
  other_.Put("a", "2");
  PutInBoth("a", "3");
  one_.CommitAndReopen();
  one_.ReadAllValues();
  EXPECT_EQ(one_.Digest().values, other_.Digest().values);
  EXPECT_NE(one_.Digest().history, other_.Digest().history);
  ASSERT_EQ(one_.store_->Compact(Revision(3)), Error::kNone);
  ASSERT_EQ(other_.store_->Compact(Revision(3)), Error::kNone);
  EXPECT_EQ(one_.Digest(), other_.Digest());
}

TEST_F(StoreDigestTest, LargeValuesAreUnknownUntilTheyAreRead) {
  for (int i = 0; i < 600; ++i) PutInBoth(std::to_string(i), Large('x'));
  one_.CommitAndReopen();
  EXPECT_EQ(one_.Digest().keys, other_.Digest().keys);
  EXPECT_EQ(one_.Digest().values, std::nullopt);
  EXPECT_EQ(one_.Digest().history, std::nullopt);
  ASSERT_OK(one_.store_->HashUnreadRows());
  ASSERT_FALSE(one_.store_->digest_complete()) << "a call reads a bounded number of rows";
  PutInBoth("0", "was read");
  PutInBoth("599", "was not read");
  one_.ReadAllValues();
  EXPECT_EQ(one_.Digest(), other_.Digest());
}

TEST_F(StoreDigestTest, ShowsALargeValueThatDifferedBeforeTheStart) {
  one_.Put("a", Large('x'));
  other_.Put("a", Large('y'));
  for (DigestedStore* const store : {&one_, &other_}) {
    store->CommitAndReopen();
    store->ReadAllValues();
  }
  EXPECT_NE(one_.Digest().values, other_.Digest().values);
}

TEST_F(StoreDigestTest, AFailedReadCanBeRetried) {
  for (int i = 0; i < 50; ++i) PutInBoth(std::to_string(i), Large('x'));
  one_.CommitAndReopen();
  one_.env_.FailFromNthCall(FaultEnv::Op::kRead, 1, absl::InternalError("injected"));
  EXPECT_FALSE(one_.store_->HashUnreadRows().ok());
  one_.env_.ClearFaults();
  one_.ReadAllValues();
  EXPECT_EQ(one_.Digest(), other_.Digest());
}

// Only one of the stores is reopened, and only that one removes compacted revisions.
TEST_F(StoreDigestTest, DoesNotDependOnRestartsOrTheProgressOfCompactions) {
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  for (int step = 0; step < 1500; ++step) {
    const std::string key = std::to_string(random->Uniform(40));
    const uint64_t action = random->Uniform(100);
    if (action < 70) {
      const size_t bytes = random->Uniform(2) == 0 ? random->Uniform(3) : 4096;
      PutInBoth(key, std::string(bytes, static_cast<char>(step)), LeaseId(step % 3));
    } else if (action < 85) {
      const std::string end = action < 82 ? "" : key + "5";
      one_.Delete(key, end);
      other_.Delete(key, end);
    } else if (action < 88) {
      const Revision at = one_.store_->current_revision() - random->Uniform(50);
      ASSERT_EQ(one_.store_->Compact(at), other_.store_->Compact(at));
    } else if (action < 90) {
      one_.RunCompactor();
    } else if (action < 92) {
      one_.CommitAndReopen();
    } else if (action < 96) {
      ASSERT_OK(one_.store_->HashUnreadRows());
    }
    const KeyDigest expected = other_.Digest();
    KeyDigest actual = one_.Digest();
    if (!actual.values) actual.values = expected.values;
    if (!actual.history) actual.history = expected.history;
    ASSERT_EQ(actual, expected) << "at step " << step;
  }
  one_.ReadAllValues();
  EXPECT_EQ(one_.Digest(), other_.Digest());
}

}  // namespace
}  // namespace kvorum::mvcc
