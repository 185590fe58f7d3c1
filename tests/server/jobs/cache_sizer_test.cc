#include "server/jobs/cache_sizer.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/mvcc/store_fixture.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

constexpr int64_t kPercent = 100'000;  // Of the limit.
constexpr int64_t kOwnCacheBytes = 2 * kPercent;

// The simulated RSS is the size of the value cache plus `others_`.
class CacheSizerTest : public mvcc::StoreTest {
 protected:
  CacheSizerTest() {
    options_.value_cache_bytes = kOwnCacheBytes;
    for (int i = 0; i < 4000; ++i) Put("k" + std::to_string(i), std::string(900, 'v'));
    CommitAndReopen();
    slot_.Set(std::shared_ptr<mvcc::Store>(store_.get(), [](mvcc::Store*) {}));
  }

  // Runs the job until it sleeps.
  void Step() {
    clock_.Advance(CacheSizer::kInterval);
    while (sizer_.Step(clock_.Now()) == clock_.Now()) {
    }
  }
  // Reads all keys, and returns the size of the cache in percent of the limit.
  int64_t FillCache() {
    Step();
    ListAll();
    Step();
    return (store_->cache_bytes() + kPercent / 2) / kPercent;
  }

  ManualClock clock_;
  int64_t others_ = 10 * kPercent;
  MemoryLimit memory_{100 * kPercent, &clock_, [this] { return others_ + store_->cache_bytes(); }};
  StoreSlot slot_;
  CacheSizer sizer_{slot_, &memory_};
};

TEST_F(CacheSizerTest, CacheGrowsToAQuarterOfTheLimitAndKeepsItsRows) {
  EXPECT_EQ(FillCache(), 25);
  const int64_t bytes = store_->cache_bytes();
  store_->ForgetUnread();
  store_->ForgetUnread();
  EXPECT_EQ(store_->cache_bytes(), bytes);
}

TEST_F(CacheSizerTest, CacheBorrowsOnlySpareMemory) {
  others_ = 70 * kPercent;
  EXPECT_EQ(FillCache(), 2);
  others_ = 55 * kPercent;
  EXPECT_EQ(FillCache(), 10);
  others_ = 40 * kPercent;
  memory_.Reserve(10 * kPercent);
  EXPECT_EQ(FillCache(), 15);
}

TEST_F(CacheSizerTest, CacheYieldsBeforeTheLimitAndGrowsAgainAfterAPause) {
  FillCache();
  others_ = 54 * kPercent;
  EXPECT_EQ(FillCache(), 25);
  others_ = 56 * kPercent;
  Step();
  EXPECT_EQ(store_->cache_bytes(), 0);
  others_ = 10 * kPercent;
  EXPECT_EQ(FillCache(), 2);
  clock_.Advance(CacheSizer::kPause);
  EXPECT_EQ(FillCache(), 25);
}

TEST_F(CacheSizerTest, BorrowedMemoryNeverRejectsAWrite) {
  FillCache();
  others_ = 87 * kPercent;
  clock_.Advance(CacheSizer::kInterval);
  EXPECT_FALSE(memory_.Reached());
  others_ = 91 * kPercent;
  Step();
  EXPECT_TRUE(memory_.Reached());
}

TEST_F(CacheSizerTest, RequestThatDoesNotFitReclaimsTheMemory) {
  FillCache();
  EXPECT_FALSE(memory_.HasCapacityFor(70 * kPercent));
  EXPECT_TRUE(memory_.reclaiming());
  Step();
  EXPECT_FALSE(memory_.reclaiming());
  EXPECT_TRUE(memory_.HasCapacityFor(70 * kPercent));
}

TEST_F(CacheSizerTest, RequestThatCanNeverFitLeavesTheCacheAlone) {
  FillCache();
  EXPECT_FALSE(memory_.HasCapacityFor(110 * kPercent));
  EXPECT_EQ(FillCache(), 25);
}

TEST_F(CacheSizerTest, CacheThatHasBorrowedNothingIsKeptAtTheLimit) {
  others_ = 95 * kPercent;
  EXPECT_EQ(FillCache(), 2);
}

}  // namespace
}  // namespace kvorum::server
