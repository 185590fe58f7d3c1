// A large transaction releases the store's lock while it enters the index, and remains atomic.

#include <gtest/gtest.h>

#include <ctime>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/strings.h"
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

}  // namespace
}  // namespace kvorum::mvcc
