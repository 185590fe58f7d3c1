// A large transaction releases the store's lock while it enters the index, and remains atomic.

#include <gtest/gtest.h>

#include <ctime>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/testing/forwarding_backend.h"

namespace kvorum::mvcc {
namespace {

// Calls a hook whenever the store adds a record to the batch, which it does without its lock.
class BatchHookBackend final : public ForwardingBackend {
 public:
  BatchHookBackend(std::unique_ptr<Backend> target, const std::function<void()>* hook)
      : ForwardingBackend(std::move(target)), hook_(*hook) {}
  Batch& batch() override {
    if (hook_) hook_();
    return ForwardingBackend::batch();
  }

 private:
  const std::function<void()>& hook_;
};

class LargeTxnTest : public StoreTest {
 protected:
  static constexpr int kKeys = 2000;

  void SetUp() override {
    store_.reset();
    ASSERT_OK_AND_ASSIGN(auto backend, OpenStoreDir(DirOptions()));
    OpenWith(std::make_unique<BatchHookBackend>(std::move(backend), &hook_));
    for (int i = 0; i < kKeys; ++i) {
      Put(StrCat("key/", i), StrCat(i));
      if (i == kKeys / 2) Commit();  // The other records remain pending.
    }
  }
  void TearDown() override { store_.reset(); }

  // Returns the results of all kinds of reads at the current revision.
  std::string ReadEverything() {
    const RangeResult page = Range(kFirstKey, kToTheEnd, {.limit = 3});
    const auto events =
        store_->ReadEvents(store_->current_revision(), Revision(INT32_MAX), 1 << 20);
    const auto hash = store_->HashKv(Revision(0));
    CHECK_OK(events.status());
    CHECK_OK(hash.status());
    if (const auto fast = store_->TryRangeInMemory({kFirstKey, kToTheEnd}, {.count_only = true})) {
      EXPECT_EQ(fast->count, page.count);
    }
    return StrCat("revision ", page.current.value(), ", count ", page.count, ", page ", Text(page),
                  ", get ", List("key/0"), ", events ", events->batches.size(), ", hash ",
                  hash->hash, ", all ", ListAll());
  }

  // Commits `txn` and checks each state of the index that a reader can encounter meanwhile.
  void ExpectAtomicAndInSlices(WriteTxn& txn) {
    const std::string before = ReadEverything();
    std::set<int64_t> states;
    hook_ = [&] {
      if (!states.insert(store_->key_count()).second) return;
      EXPECT_EQ(ReadEverything(), before);
    };
    txn.End();
    hook_ = nullptr;
    EXPECT_GE(states.size(), 4u);
  }

  std::function<void()> hook_;
};

TEST_F(LargeTxnTest, ReadersRunDuringALargeDelete) {
  WriteTxn txn = store_->Begin();
  ASSERT_OK(txn.DeleteRange({kFirstKey, kToTheEnd}));
  ExpectAtomicAndInSlices(txn);
  EXPECT_EQ(ListAll(), "");
  EXPECT_TRUE(store_->TryRangeInMemory({kFirstKey, kToTheEnd}, {.count_only = true}).has_value());
}

TEST_F(LargeTxnTest, ReadersRunDuringManyPuts) {
  WriteTxn txn = store_->Begin();
  for (int i = 0; i < kKeys; ++i)
    txn.Put(StrCat(i % 2 == 0 ? "key/" : "added/", i), "new", LeaseId(0));
  ExpectAtomicAndInSlices(txn);
  EXPECT_EQ(List("key/0"), "key/0=new");
  EXPECT_EQ(Range(kFirstKey, kToTheEnd, {.count_only = true}).count, kKeys + kKeys / 2);
}

// A lease revocation does this. CPU times do not depend on the load of the host.
TEST_F(LargeTxnTest, DeletingKeysOneByOneCostsAboutAsMuchAsPuttingThem) {
  constexpr int kMany = 20000;
  const std::clock_t start = std::clock();
  WriteTxn puts = store_->Begin();
  for (int i = 0; i < kMany; ++i) puts.Put(StrCat("leased/", i), "v", LeaseId(0));
  puts.End();
  const std::clock_t middle = std::clock();
  WriteTxn deletes = store_->Begin();
  for (int i = 0; i < kMany; ++i) ASSERT_OK(deletes.DeleteRange({StrCat("leased/", i)}));
  deletes.End();
  EXPECT_LT(std::clock() - middle, 10 * (middle - start));
  EXPECT_EQ(store_->key_count(), kKeys);
}

// The tombstones of these keys are too large to be kept until the commit.
class LargeDeletionTest : public StoreTest {
 protected:
  static constexpr int kKeys = 4000;
  static std::string Key(int i) { return StrCat("key/", 10000 + i, std::string(1000, '.')); }

  void SetUp() override {
    WriteTxn txn = store_->Begin();
    for (int i = 0; i < kKeys; ++i) txn.Put(Key(i), "v", LeaseId(0));
    txn.End();
    Commit();
  }

  // Returns the changes of revision 3 as "+key" and "-key".
  static std::vector<std::string> Changes(const StatusOr<ReadEventsResult>& read) {
    CHECK_OK(read.status());
    std::vector<std::string> changes;
    for (const Event& event : read->batches.at(0).events) {
      const std::string key(KeyValueView::Parse(event.row.view()).value().key);
      changes.push_back((event.type == EventType::kPut ? "+" : "-") + key);
    }
    return changes;
  }
  std::vector<std::string> AllChanges() {
    return Changes(store_->ReadEvents(Revision(3), Revision(3), 1));
  }
  std::vector<std::string> ChangesOf(const std::string& key) {
    const KeyRange range{.key = key};
    return Changes(store_->ReadEventsIn({&range, 1}, Revision(3), Revision(3), 1));
  }
};

TEST_F(LargeDeletionTest, HistoryIsTheSameBeforeAndAfterTheCommit) {
  WriteTxn txn = store_->Begin();
  std::vector<std::string> expected = {"+" + Key(7), "+" + Key(7) + "new"};
  txn.Put(Key(7), "again", LeaseId(0));
  txn.Put(Key(7) + "new", "v", LeaseId(0));
  EXPECT_EQ(txn.DeleteRange({Key(0), Key(100)}).value(), 101);
  txn.Put("between", "v", LeaseId(0));
  EXPECT_EQ(txn.DeleteRange({"key/", "key0"}).value(), kKeys - 100);
  txn.End();
  for (int i = 0; i < kKeys; ++i) {
    if (i == 100) expected.emplace_back("+between");
    expected.push_back("-" + Key(i));
    if (i == 7) expected.push_back("-" + Key(7) + "new");
  }
  const uint32_t hash = store_->HashKv(Revision(0)).value().hash;
  const KeyDigest digest = store_->Digest();
  const auto check = [&] {
    EXPECT_EQ(ListAll(), "between=v");
    EXPECT_TRUE(AllChanges() == expected);
    EXPECT_EQ(ChangesOf(Key(3000)), std::vector{"-" + Key(3000)});
    EXPECT_EQ(store_->HashKv(Revision(0)).value().hash, hash);
    EXPECT_EQ(store_->Digest().keys, digest.keys);
  };
  check();
  CommitAndReopen();
  check();
}

TEST_F(LargeDeletionTest, EntersTheBatchOnlyWithTheCommit) {
  ASSERT_OK(store_->backend().Flush());
  Delete("key/", "key0");
  EXPECT_TRUE(store_->backend().batch().empty());
  Reopen();
  EXPECT_EQ(store_->key_count(), kKeys);
  Delete("key/", "key0");
  CommitAndReopen();
  EXPECT_EQ(store_->key_count(), 0);
}

TEST_F(LargeDeletionTest, CompactionKeepsTheKeysOfPendingTombstones) {
  Compactor compactor(*store_, SystemClock());
  const auto compact = [&] {
    while (compactor.Step().value() == Compactor::Progress::kMore) {
    }
  };
  Delete("key/", "key0");
  ASSERT_EQ(store_->Compact(Put("later", "v")), Error::kNone);
  const int64_t index_bytes = store_->index_bytes();
  compact();
  EXPECT_EQ(store_->index_bytes(), index_bytes);
  Commit();
  compact();
  EXPECT_LT(store_->index_bytes(), index_bytes / 100);
}

TEST_F(LargeDeletionTest, ReadOfSomeRangesOmitsTheOtherEvents) {
  Delete("key/", "key0");
  const std::string first = Key(kKeys - 100);
  const std::string overlap = Key(kKeys - 50);
  const std::string end = Key(kKeys - 10);
  const std::vector<KeyRange> ranges = {{overlap, "key0"}, {first, end}, {first}};
  const auto changes = Changes(store_->ReadEventsIn(ranges, Revision(3), Revision(3), 1));
  ASSERT_EQ(changes.size(), 100u);
  EXPECT_EQ(changes.front(), "-" + first);
  const KeyFilter all = [](std::string_view) { return true; };
  EXPECT_EQ(Changes(store_->ReadRevisionIn(ranges, Revision(3), all)), changes);
}

}  // namespace
}  // namespace kvorum::mvcc
