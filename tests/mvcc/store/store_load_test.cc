// A large index is rebuilt from batches of rows that are sorted by key.

#include <gtest/gtest.h>

#include <random>
#include <tuple>

#include "base/strings.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc {
namespace {

class StoreLoadTest : public StoreTest {
 protected:
  // Makes the index large enough for all later rows to be loaded in batches.
  void WriteFiller() {
    for (int txns = 0; txns < 256; ++txns) {
      WriteTxn txn = store_->Begin();
      for (int i = 0; i < 1024; ++i) txn.Put(StrCat("filler/", txns, "/", i), "", LeaseId(0));
      txn.End();
      Commit();
    }
  }
  Revision ChangeRandomKeys() {
    for (int i = 0; i < 1000; ++i) {
      const std::string key = StrCat("key/", random_() % 100);
      if (random_() % 4 == 0) {
        Delete(key);
      } else {
        Put(key, StrCat(i));
      }
    }
    return store_->current_revision();
  }
  std::string ListKeys(Revision revision) { return List("key/", "key0", {.revision = revision}); }

  std::mt19937 random_{1};
};

TEST_F(StoreLoadTest, BatchesKeepTheOrderOfEachKeysRevisions) {
  WriteFiller();
  const Revision compacted = ChangeRandomKeys();
  const Revision middle = ChangeRandomKeys();
  // These keys fill a batch, so that the histories of the others continue in the next one.
  for (char name = 0; name < 33; ++name) Put(std::string(1 << 20, name), "");
  const Revision last = ChangeRandomKeys();
  ASSERT_EQ(store_->Compact(compacted), Error::kNone);
  const auto state = [&] {
    return std::tuple(ListKeys(compacted), ListKeys(middle), ListKeys(last), store_->Digest(),
                      store_->HashKv(last).value().hash);
  };
  const auto before = state();
  CommitAndReopen();
  EXPECT_TRUE(state() == before);
}

TEST_F(StoreLoadTest, VerifyAcceptsTheSameRowCountsAsOpen) {
  ChangeRandomKeys();
  {
    // The compaction keeps a tombstone at its own revision, and the put after it.
    Put("edge", "");
    WriteTxn txn = store_->Begin();
    ASSERT_OK(txn.DeleteRange({"edge"}));
    txn.Put("edge", "", LeaseId(0));
    txn.End();
  }
  const Revision compacted = store_->current_revision();
  const int64_t live = store_->key_count();
  const Revision last = ChangeRandomKeys();
  ASSERT_EQ(store_->Compact(compacted), Error::kNone);
  CommitAndReopen();
  const int64_t kept = live + 1 + last.value() - compacted.value();
  const int64_t all = last.value();
  for (const bool finished : {false, true}) {
    for (const int64_t rows : {kept - 1, kept, kept + 1, all - 1, all, all + 1}) {
      SCOPED_TRACE(StrCat(rows, finished ? " rows, finished" : " rows"));
      store_.reset();
      std::unique_ptr<Backend> backend = OpenStoreDir(DirOptions()).value();
      if (finished) {
        backend->batch().Put(Bucket::kMeta, kFinishedCompactKey, EncodeRowKey({compacted}));
      }
      ASSERT_OK(backend->Commit({}, {.current_revision = last, .key_rows = rows}));
      ASSERT_OK(backend->Flush());
      const Status verified = Store::Verify(*backend).status();
      EXPECT_EQ(verified.ok(), finished ? rows == kept || rows == all : rows >= kept);
      EXPECT_EQ(verified.code(), Store::Open(std::move(backend), {}).status().code());
    }
  }
}

// Such a history would violate an invariant of the index.
TEST_F(StoreLoadTest, VerifyRejectsTwoRowsAtOneRevision) {
  const Revision revision = Put("a", "");
  Backend& backend = store_->backend();
  backend.batch().Put(Bucket::kKey, EncodeRowKey({revision}, /*tombstone=*/true), "\n\001a");
  ASSERT_OK(backend.Commit({}, {.current_revision = revision, .key_rows = 2}));
  ASSERT_OK(backend.Flush());
  EXPECT_CODE(kDataLoss, Store::Verify(backend).status());
}

}  // namespace
}  // namespace kvorum::mvcc
