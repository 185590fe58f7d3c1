#include "mvcc/store/store.h"

#include <gtest/gtest.h>

#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

TEST_F(StoreTest, FreshStoreIsAtRevisionOneAndEmpty) {
  EXPECT_EQ(store_->current_revision(), Revision(1));
  EXPECT_EQ(store_->compacted_revision(), kNeverCompacted);
  EXPECT_EQ(ListAll(), "");
  EXPECT_GT(store_->size_bytes(), 0);
}

TEST_F(StoreTest, FirstPutCreatesRevisionTwo) {
  EXPECT_EQ(Put("a", "1"), Revision(2));
  const RangeResult result = Range("a");
  EXPECT_EQ(result.current, Revision(2));
  EXPECT_EQ(result.count, 1);
  const auto kv = KeyValueView::Parse(result.rows.at(0).bytes.view());
  EXPECT_EQ(kv->create_revision, Revision(2));
  EXPECT_EQ(kv->mod_revision, Revision(2));
  EXPECT_EQ(kv->version, 1);
}

TEST_F(StoreTest, OverwriteKeepsCreateRevisionAndIncrementsVersion) {
  Put("a", "1");
  Put("b", "1");
  Put("a", "2");
  const auto kv = KeyValueView::Parse(Range("a").rows.at(0).bytes.view());
  EXPECT_EQ(kv->create_revision, Revision(2));
  EXPECT_EQ(kv->mod_revision, Revision(4));
  EXPECT_EQ(kv->version, 2);
}

TEST_F(StoreTest, OldRevisionsStayReadable) {
  Put("a", "1");
  Put("a", "2");
  Delete("a");
  Put("b", "1");
  EXPECT_EQ(ListAll(1), "");
  EXPECT_EQ(ListAll(2), "a=1");
  EXPECT_EQ(ListAll(3), "a=2");
  EXPECT_EQ(ListAll(4), "");
  EXPECT_EQ(ListAll(5), "b=1");
  EXPECT_EQ(ListAll(6), "future");
}

TEST_F(StoreTest, RangesAreHalfOpenAndReversedRangesAreEmpty) {
  for (const char* key : {"a", "b", "c", "d"}) Put(key, "1");
  EXPECT_EQ(List("b", "d"), "b=1 c=1");
  EXPECT_EQ(List("c", kToTheEnd), "c=1 d=1");
  EXPECT_EQ(List("d", "b"), "");
  EXPECT_EQ(List("bb"), "");
}

TEST_F(StoreTest, LimitTruncatesResultsButNotTheCount) {
  for (const char* key : {"a", "b", "c"}) Put(key, "1");
  Delete("a");
  for (const int64_t revision : {0, 4}) {
    const RangeResult result =
        Range(kFirstKey, kToTheEnd, {.limit = 1, .revision = Revision(revision)});
    EXPECT_EQ(result.rows.size(), 1u);
    EXPECT_EQ(result.count, revision == 0 ? 2 : 3);
  }
}

TEST_F(StoreTest, RangeWithoutCountReturnsTheSameKeys) {
  for (const char* key : {"a", "b", "c"}) Put(key, "1");
  Put("a", "2");
  for (const int64_t revision : {0, 4}) {
    for (const int64_t limit : {0, 2}) {
      RangeOptions options{.limit = limit, .revision = Revision(revision)};
      const RangeResult counted = Range(kFirstKey, kToTheEnd, options);
      options.uncounted = true;
      const RangeResult uncounted = Range(kFirstKey, kToTheEnd, options);
      EXPECT_EQ(uncounted.count, 0);
      ASSERT_EQ(uncounted.rows.size(), counted.rows.size());
      for (size_t i = 0; i < counted.rows.size(); ++i) {
        EXPECT_EQ(uncounted.rows[i].bytes, counted.rows[i].bytes);
      }
    }
  }
}

TEST_F(StoreTest, CountOnlyReturnsNoKeys) {
  for (const char* key : {"a", "b", "c"}) Put(key, "1");
  const RangeResult result = Range("b", kToTheEnd, {.count_only = true});
  EXPECT_TRUE(result.rows.empty());
  EXPECT_EQ(result.count, 2);
}

TEST_F(StoreTest, KeysOnlyHasNeitherValueNorLease) {
  Put("a", "1", LeaseId(7));
  Put("a", "2", LeaseId(7));
  const RangeResult result = Range("a", {}, {.keys_only = true});
  const auto kv = KeyValueView::Parse(result.rows.at(0).bytes.view());
  EXPECT_EQ(kv->key, "a");
  EXPECT_EQ(kv->value, "");
  EXPECT_EQ(kv->lease, LeaseId(0));
  EXPECT_EQ(kv->create_revision, Revision(2));
  EXPECT_EQ(kv->mod_revision, Revision(3));
  EXPECT_EQ(kv->version, 2);
}

TEST_F(StoreTest, TxnSharesOneRevision) {
  WriteTxn txn = store_->Begin();
  txn.Put("a", "1", LeaseId(0));
  txn.Put("b", "2", LeaseId(0));
  EXPECT_EQ(ListAll(), "");  // not yet visible
  EXPECT_EQ(txn.End(), Revision(2));
  EXPECT_EQ(ListAll(), "a=1 b=2");
  EXPECT_EQ(Range("b").rows.at(0).revision, (RowRevision{Revision(2), 1}));
}

TEST_F(StoreTest, TxnWithoutChangesKeepsTheRevision) {
  WriteTxn txn = store_->Begin();
  ASSERT_OK_AND_ASSIGN(const int64_t deleted, txn.DeleteRange({"a", "z"}));
  EXPECT_EQ(deleted, 0);
  EXPECT_EQ(txn.End(), Revision(1));
}

TEST_F(StoreTest, TxnReadsItsOwnChanges) {
  Put("a", "1");
  Put("b", "1");
  Put("c", "1");
  WriteTxn txn = store_->Begin();
  txn.Put("d", "2", LeaseId(0));
  ASSERT_OK(txn.DeleteRange({"a"}));
  txn.Put("b", "2", LeaseId(0));
  ASSERT_OK_AND_ASSIGN(RangeResult result, txn.Range({kFirstKey, kToTheEnd}, {.limit = 2}));
  EXPECT_EQ(Text(result), "b=2 c=1");
  EXPECT_EQ(result.count, 3);
  EXPECT_EQ(result.current, Revision(5));
  EXPECT_FALSE(txn.Find("a").has_value());
  EXPECT_EQ(txn.Find("b")->version, 2);
  ASSERT_OK_AND_ASSIGN(result, txn.Range({kFirstKey, kToTheEnd}, {.revision = Revision(4)}));
  EXPECT_EQ(Text(result), "a=1 b=1 c=1");
  ASSERT_OK_AND_ASSIGN(result, txn.Range({kFirstKey, kToTheEnd}, {.limit = INT64_MAX}));
  EXPECT_EQ(Text(result), "b=2 c=1 d=2");
}

TEST_F(StoreTest, TxnFindsTheLatestChangeOfKeysInAnyOrder) {
  WriteTxn txn = store_->Begin();
  for (const char* key : {"b", "d", "f", "f", "a", "g", "d"}) txn.Put(key, "", {});
  std::string versions;
  for (const char* key : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
    versions += std::to_string(txn.Find(key).value_or(KeyMeta()).version);
  }
  EXPECT_EQ(versions, "11020210");
}

TEST_F(StoreTest, DeleteRangeReturnsTheDeletedKeys) {
  Put("a", "1");
  Put("b", "2");
  WriteTxn txn = store_->Begin();
  std::vector<Row> previous;
  ASSERT_OK(txn.DeleteRange({"a", "z"}, &previous));
  ASSERT_EQ(previous.size(), 2u);
  EXPECT_EQ(KeyValueView::Parse(previous[1].bytes.view())->value, "2");
}

TEST_F(StoreTest, CommittedAndFlushedStateSurvives) {
  Put("a", "1");
  Put("a", "2");
  Put("b", "1");
  Delete("b");
  const int64_t in_use = store_->size_in_use_bytes();
  CommitAndReopen();
  EXPECT_EQ(store_->opened_at().index, Index(1));
  EXPECT_EQ(store_->opened_at().term, Term(1));
  EXPECT_EQ(store_->current_revision(), Revision(5));
  EXPECT_EQ(store_->size_in_use_bytes(), in_use);
  EXPECT_EQ(ListAll(), "a=2");
  EXPECT_EQ(ListAll(2), "a=1");
  EXPECT_EQ(ListAll(4), "a=2 b=1");
  Put("b", "2");
  const auto kv = KeyValueView::Parse(Range("b").rows.at(0).bytes.view());
  EXPECT_EQ(kv->version, 1);
  EXPECT_EQ(kv->create_revision, Revision(6));
}

TEST_F(StoreTest, TrackedSizesMatchTheSizesAfterARestart) {
  Put("a", "1");
  Commit();
  const int64_t size = store_->size_in_use_bytes();
  CommitAndReopen();
  EXPECT_EQ(store_->size_in_use_bytes(), size);
  EXPECT_EQ(store_->size_bytes(), size);
}

TEST_F(StoreTest, CrashLosesAnUnflushedCommitAtomically) {
  Put("a", "1");
  Commit();
  ASSERT_OK(store_->backend().Flush());
  Put("b", "1");
  Commit();
  ASSERT_OK_AND_ASSIGN(const Index flushed, store_->backend().FlushedIndex());
  EXPECT_EQ(flushed, Index(1));
  env_.PowerOff();
  store_.reset();
  env_.PowerOn();
  Reopen();
  EXPECT_EQ(ListAll(), "a=1");
  EXPECT_EQ(store_->opened_at().index, Index(1));
}

TEST_F(StoreTest, MeasureRangePredictsTheResultOfRange) {
  for (int i = 0; i < 2500; ++i) Put("k" + std::to_string(i), std::string(i % 50, 'v'));
  const Revision before = store_->current_revision();
  Delete("k1", "k2");
  Put("k2", std::string(5000, 'v'));
  for (int restarts = 0; restarts < 2; ++restarts) {
    for (const KeyRange& range : {KeyRange{"k", "l"}, KeyRange{"k2"}, KeyRange{"k1"}}) {
      for (const RangeOptions& options :
           {RangeOptions{}, RangeOptions{.limit = 1200}, RangeOptions{.revision = before},
            RangeOptions{.count_only = true}}) {
        const RangeResult result = Range(range.key, range.end, options);
        int64_t bytes = 0;
        for (const Row& row : result.rows) bytes += static_cast<int64_t>(row.bytes.size());
        const std::optional<RangeSize> size = store_->MeasureRange(range, options, kAllKeys);
        ASSERT_TRUE(size.has_value());
        EXPECT_EQ(size->rows, std::ssize(result.rows));
        EXPECT_EQ(size->bytes, bytes);
      }
    }
    CommitAndReopen();
  }
  EXPECT_TRUE(store_->MeasureRange({"k2", "l"}, {.limit = 10}, 100).has_value());
  EXPECT_FALSE(store_->MeasureRange({"k2", "l"}, {}, 100).has_value());
  EXPECT_FALSE(store_->MeasureRange({"k2", "l"}, {.limit = 10, .revision = before}, 100))
      << "Range counts every key at a past revision";
}

TEST_F(StoreTest, LimitSelectsTheRowsWithTheLowestFieldWithoutReadingOthers) {
  for (int i = 3000; i > 0; --i) Put("k" + std::to_string(i), "1");
  const Revision before = store_->current_revision();
  Put("k3000", "2");
  Put("k1", "2");
  CommitAndReopen();
  const RangeOptions oldest{.limit = 2, .lowest = RowField::kCreated};
  const RangeOptions stalest{.limit = 2, .lowest = RowField::kModified};
  EXPECT_EQ(List("k", "l", oldest), "k2999=1 k3000=2");
  EXPECT_EQ(List("k", "l", stalest), "k2998=1 k2999=1");
  EXPECT_EQ(List("k", "l", {.limit = 2, .lowest = RowField::kVersion}), "k10=1 k100=1");
  const RangeOptions past{.limit = 1, .revision = before, .lowest = RowField::kModified};
  EXPECT_EQ(List("k", "l", past), "k3000=1");
  EXPECT_EQ(Range("k", "l", past).count, 3000);
  EXPECT_LT(store_->MeasureRange({"k", "l"}, oldest, kAllKeys)->bytes, 100);
  EXPECT_FALSE(store_->TryRangeInMemory({"k", "l"}, oldest));

  WriteTxn txn = store_->Begin();
  txn.Put("k", "3", LeaseId(0));
  txn.Put("k2999", "3", LeaseId(0));
  EXPECT_EQ(Text(txn.Range({"k", "l"}, stalest).value()), "k=3 k2996=1 k2997=1 k2998=1 k2999=3");
  txn.End();
}

TEST_F(StoreTest, AnotherMembersStoreIsRefused) {
  store_.reset();
  StoreDirOptions options = DirOptions();
  options.identity.member = MemberId(9);
  EXPECT_CODE(kFailedPrecondition, OpenStoreDir(options));
}

TEST_F(StoreTest, MissingDatabaseIsNotTreatedAsNew) {
  store_.reset();
  ASSERT_OK(env_.RemoveAll("/member/store-0"));
  EXPECT_FALSE(OpenStoreDir(DirOptions()).ok());
}

TEST_F(StoreTest, GetsOfASmallRowShareNoReferenceCount) {
  Put("small", "1");
  Put("large", std::string(32 << 10, 'x'));
  const auto shares_row = [this](std::string_view key) {
    const auto first = store_->TryRangeInMemory({key}, {});
    const auto second = store_->TryRangeInMemory({key}, {});
    return first.value().rows.at(0).bytes.view().data() ==
           second.value().rows.at(0).bytes.view().data();
  };
  EXPECT_FALSE(shares_row("small"));
  EXPECT_TRUE(shares_row("large"));
}

TEST_F(StoreTest, AFullCacheAdmitsFrequentlyReadRowsButFewOthers) {
  options_.value_cache_bytes = 64 << 10;
  constexpr int kKeys = 1000;
  for (int i = 0; i < kKeys; ++i) Put("k" + std::to_string(i), std::string(100, 'x'));
  Put("hot", "1");
  CommitAndReopen();
  const auto cached = [this](const std::string& key) {
    return store_->TryRangeInMemory({key}, {}).has_value();
  };
  int admitted = 0;
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = "k" + std::to_string(i);
    Range(key);
    if (i >= kKeys / 2 && cached(key)) ++admitted;
  }
  EXPECT_LT(admitted, kKeys / 10);
  for (int i = 0; i < 16; ++i) Range("hot");
  EXPECT_TRUE(cached("hot"));
}

TEST_F(StoreTest, CountAtAPastRevisionVisitsOnlyTheChangedLeaves) {
  for (int i = 10000; i < 15000; ++i) Put(std::to_string(i), "v");
  const Revision past = store_->current_revision();
  Delete("12000");
  const RangeOptions page{.limit = 3, .revision = past};
  const auto quick = store_->TryRangeInMemory({"1", "2"}, page, /*max_rows=*/100);
  ASSERT_TRUE(quick.has_value());
  EXPECT_EQ(quick->count, 5000);

  // These changes take several slices.
  for (int i = 10000; i < 15000; i += 7) Delete(std::to_string(i));
  for (int i = 10000; i < 15000; i += 11) Put(std::to_string(i) + "x", "v");
  EXPECT_EQ(Range("10500", "14500", page).count, 4000);
  EXPECT_EQ(Range("10500", kToTheEnd, {.revision = past, .count_only = true}).count, 4500);
}

}  // namespace
}  // namespace kvorum::mvcc
