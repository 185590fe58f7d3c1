#include "mvcc/index/value_cache.h"

#include <gtest/gtest.h>

#include <deque>

namespace kvorum::mvcc {
namespace {

constexpr int64_t kRowBytes = 904;
constexpr int64_t kEntryBytes = kRowBytes + ValueCache::kEntryOverheadBytes;  // 1,000

class ValueCacheTest : public ::testing::Test {
 protected:
  KeyIndex& Key(int i) {
    while (static_cast<int>(keys_.size()) <= i) keys_.emplace_back("k");
    return keys_[i];
  }
  static SharedBytes Row() { return SharedBytes(std::string(kRowBytes, 'x')); }
  bool Cached(int i) { return !ValueCache::Get(Key(i)).empty(); }

  std::deque<KeyIndex> keys_;
  ValueCache cache_{100 * kEntryBytes};
};

TEST_F(ValueCacheTest, HoldsUpToItsCapacity) {
  for (int i = 0; i < 1000; ++i) cache_.Put(Key(i), Row());
  EXPECT_EQ(cache_.entries(), 100);
  EXPECT_EQ(cache_.bytes(), 100 * kEntryBytes);
}

TEST_F(ValueCacheTest, EvictsUnusedRecordsFirst) {
  for (int i = 0; i < 100; ++i) cache_.Put(Key(i), Row());
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(Cached(i));
  for (int i = 100; i < 150; ++i) cache_.Put(Key(i), Row());
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(Cached(i)) << i;
}

TEST_F(ValueCacheTest, CachesALargeRecordOnceItIsRead) {
  ValueCache cache(64 << 20);
  const SharedBytes large(std::string(ValueCache::kWrittenRowBytes + 1, 'x'));
  cache.PutWritten(Key(0), Row());
  EXPECT_TRUE(Cached(0));
  cache.PutWritten(Key(0), large);
  EXPECT_FALSE(Cached(0)) << "nor is the row before it";
  cache.Put(Key(0), large);
  EXPECT_TRUE(Cached(0));
}

TEST_F(ValueCacheTest, NewRecordReplacesTheOldOne) {
  cache_.Put(Key(0), Row());
  cache_.Put(Key(0), SharedBytes("new"));
  EXPECT_EQ(ValueCache::Get(Key(0)).view(), "new");
  EXPECT_EQ(cache_.entries(), 1);
}

TEST_F(ValueCacheTest, RemovingARecordReleasesItsBytes) {
  for (int i = 0; i < 3; ++i) cache_.Put(Key(i), Row());
  cache_.Remove(Key(1));
  cache_.Remove(Key(1));
  EXPECT_FALSE(Cached(1));
  EXPECT_TRUE(Cached(2));
  EXPECT_EQ(cache_.bytes(), 2 * kEntryBytes);
}

TEST_F(ValueCacheTest, OversizedRecordIsNotCachedButEvictsTheOldOne) {
  cache_.Put(Key(0), Row());
  cache_.Put(Key(0), SharedBytes(std::string(100 * kEntryBytes, 'x')));
  EXPECT_FALSE(Cached(0));
}

TEST_F(ValueCacheTest, EvictsUnreadRecords) {
  for (int i = 0; i < 100; ++i) cache_.Put(Key(i), Row());
  const auto forget = [this] {
    while (cache_.ForgetUnread(7)) {
    }
  };
  for (int i = 0; i < 50; i += 2) EXPECT_TRUE(Cached(i));
  forget();
  EXPECT_EQ(cache_.entries(), 25);
  for (int i = 0; i < 50; i += 4) EXPECT_TRUE(Cached(i));
  forget();
  EXPECT_EQ(cache_.entries(), 13);
  forget();
  EXPECT_EQ(cache_.entries(), 0);
  EXPECT_EQ(cache_.bytes(), 0);
  cache_.Put(Key(1), Row());
  EXPECT_TRUE(Cached(1));
}

TEST_F(ValueCacheTest, PutIfSpaceIsFreeEvictsNothing) {
  for (int i = 0; i < 100; ++i) cache_.Put(Key(i), Row());
  cache_.PutIfSpaceIsFree(Key(100), Row());
  EXPECT_FALSE(Cached(100));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(Cached(i));
}

TEST_F(ValueCacheTest, LargeWrittenRecordsFillOnlyFreeBorrowedMemory) {
  const SharedBytes large(std::string(10 * kEntryBytes - ValueCache::kEntryOverheadBytes, 'x'));
  cache_.SetCapacity(200 * kEntryBytes);
  for (int i = 0; i < 30; ++i) cache_.PutWritten(Key(i), large);
  for (int i = 0; i < 30; ++i) EXPECT_EQ(Cached(i), i < 20) << i;
}

// Each of these would otherwise visit millions of records under the store's lock.
TEST_F(ValueCacheTest, OnePutDoesBoundedWorkInALargeCache) {
  constexpr int kRecords = 3 * ValueCache::kMaxSparedRows;
  cache_.SetCapacity(kRecords * kEntryBytes);
  for (int i = 0; i < kRecords; ++i) cache_.Put(Key(i), Row());
  cache_.Put(Key(kRecords), SharedBytes(std::string(10 * kRowBytes, 'x')));
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(Cached(i));
  cache_.Put(Key(kRecords), Row());
  EXPECT_FALSE(Cached(kRecords));
  cache_.SetCapacity(0);
  for (int i = 0; i < 3; ++i) cache_.Put(Key(kRecords), Row());
  EXPECT_EQ(cache_.entries(), kRecords - 1);
}

TEST_F(ValueCacheTest, DropEvictsRecordsThatAreInUse) {
  for (int i = 0; i < 10; ++i) cache_.Put(Key(i), Row());
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Cached(i));
  EXPECT_EQ(cache_.Drop(7).size(), 7u);
  EXPECT_EQ(cache_.Drop(7).size(), 3u);
  EXPECT_EQ(cache_.bytes(), 0);
}

}  // namespace
}  // namespace kvorum::mvcc
