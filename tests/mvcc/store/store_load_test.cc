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

}  // namespace
}  // namespace kvorum::mvcc
