// Counts the heap bytes of the phases that handle all keys, all leases or the whole WAL.

#include <gtest/gtest.h>
#include <malloc.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <new>

#include "base/strings.h"
#include "mvcc/backend/checkpoint_dir.h"
#include "server/snapshot/check_received_database.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/server/member_harness.h"

static std::atomic<int64_t> heap_bytes{0};
static std::atomic<int64_t> peak_bytes{0};

// The operators are not inlined, because the compiler would warn about mismatched new and free.
[[gnu::noinline]] void* operator new(size_t size, const std::nothrow_t&) noexcept {
  void* const block = std::malloc(size);
  const int64_t now = heap_bytes += static_cast<int64_t>(malloc_usable_size(block));
  if (now > peak_bytes) peak_bytes = now;
  return block;
}
[[gnu::noinline]] void* operator new(size_t size) {
  void* const block = operator new(size, std::nothrow);
  if (block == nullptr) throw std::bad_alloc();
  return block;
}
[[gnu::noinline]] void operator delete(void* block) noexcept {
  heap_bytes -= static_cast<int64_t>(malloc_usable_size(block));
  std::free(block);
}
[[gnu::noinline]] void operator delete(void* block, size_t) noexcept { operator delete(block); }

namespace kvorum::server {
namespace {

// Returns the largest growth of the heap during `phase`.
int64_t PeakOf(const std::function<void()>& phase) {
  WaitForRocksDbJobs();
  const int64_t before = peak_bytes = heap_bytes.load();
  phase();
  return peak_bytes - before;
}

class StorePeakTest : public mvcc::StoreTest {
 protected:
  StorePeakTest() { options_.value_cache_bytes = 0; }

  void PutKeys(int thousands) {
    for (int round = 0; round < thousands; ++round) {
      mvcc::WriteTxn txn = store_->Begin();
      for (int i = 0; i < 1000; ++i) txn.Put(StrCat("/registry/pods/", i, "/", round), "", {});
      txn.End();
      Commit();
    }
  }
  std::unique_ptr<mvcc::Backend> CloseStore() {
    Commit();
    CHECK_OK(store_->backend().Flush());
    store_.reset();
    return mvcc::OpenStoreDir(DirOptions()).value();
  }
  void ExpectVerifiedWithin(int64_t bytes) {
    auto backend = CloseStore();
    const raft::SnapshotMetadata snapshot{.index = index_, .term = Term(1)};
    EXPECT_LT(PeakOf([&] { EXPECT_OK(CheckReceivedBackend(std::move(backend), snapshot)); }),
              bytes);
  }
};

TEST_F(StorePeakTest, CheckpointIsVerifiedWithoutAnIndex) {
  PutKeys(50);
  ExpectVerifiedWithin(store_->index_bytes() / 16);
}

TEST_F(StorePeakTest, CheckpointOfAnUnfinishedCompactionIsVerifiedInParts) {
  PutKeys(50);
  PutKeys(5);
  ASSERT_EQ(store_->Compact(store_->current_revision()), mvcc::Error::kNone);
  CommitAndReopen();  // Drops the compacted rows from the index, but does not mark them as dead.
  ExpectVerifiedWithin(store_->index_bytes() / 6);
}

TEST_F(StorePeakTest, OpenNeedsTheEstimatedIndexAndItsBatch) {
  PutKeys(330);
  auto backend = CloseStore();
  const int64_t estimate = mvcc::Store::EstimateMemory(*backend).value();
  options_.load_batch_bytes = 1 << 20;
  const int64_t peak = PeakOf([&] { OpenWith(std::move(backend)); });
  EXPECT_LT(peak_bytes - heap_bytes, 3 << 20);
  EXPECT_GT(estimate, peak);
  EXPECT_LT(estimate, peak * 3 / 2);
}

TEST_F(StorePeakTest, DeletionCollectsOnlyAChangeAndATombstonePerKey) {
  PutKeys(20);
  mvcc::WriteTxn txn = store_->Begin();
  EXPECT_LT(PeakOf([&] { EXPECT_OK(txn.DeleteRange({"/", "0"})); }), 20'000 * 400);
}

TEST_F(StorePeakTest, BufferOfALargeBatchIsFreed) {
  constexpr int kBytes = 9 << 20;
  const int64_t before = heap_bytes;
  store_->backend().batch().Put(mvcc::Bucket::kLocal, "large", std::string(kBytes, 'v'));
  store_->backend().batch().Delete(mvcc::Bucket::kLocal, "large");
  Commit();
  ASSERT_OK(store_->backend().Flush());
  WaitForRocksDbJobs();
  EXPECT_LT(heap_bytes - before, kBytes / 2);
}

TEST_F(StorePeakTest, LeasesAreReplacedWithoutASecondCopy) {
  constexpr int kLeases = 30'000;
  const ManualClock clock;
  Lessor writer(&clock, {});
  for (int id = 1; id <= kLeases; ++id) writer.Grant(LeaseId(id), 60, store_->backend().batch());
  const auto backend = CloseStore();
  Lessor lessor(&clock, {});
  const auto recover = [&] { EXPECT_OK(lessor.Recover(*backend)); };
  const int64_t first = PeakOf(recover);
  EXPECT_LT(PeakOf(recover), first / 4);
  EXPECT_EQ(lessor.size(), writer.size());
  EXPECT_EQ(lessor.digest(), writer.digest());
  EXPECT_EQ(lessor.Leases(), writer.Leases());
}

// The WAL was written under a higher memory limit, or by etcd.
TEST(StartPeakTest, LongWalIsLoadedOnlyAfterTheAppliedIndex) {
  constexpr int kValueBytes = 100'000;
  constexpr int kPuts = 300;
  MemberHarness member;
  member.config.log_bounds.segment_bytes = 1 << 20;  // The files are on the heap too.
  member.OpenAndWaitReady();
  for (int i = 0; i < kPuts; ++i) {
    ASSERT_EQ(member.Put("large", std::string(kValueBytes, 'v')), Error::kOk);
  }
  member.config.log_bounds.snapshot_bytes = 4 << 20;
  ASSERT_OK(member.server->state().store()->backend().Flush());
  ASSERT_EQ(member.Put("unflushed", "1"), Error::kOk);
  member.Crash();

  EXPECT_LT(PeakOf([&] { EXPECT_OK(member.Open()); }), kPuts * kValueBytes / 3);
  ASSERT_TRUE(member.StepUntil([&] { return member.server->ready(); }));
  EXPECT_EQ(member.Get("large").kvs(0).version(), kPuts);
  EXPECT_EQ(member.Get("unflushed").count(), 1);
}

TEST(StartPeakTest, OlderBackendCatchesUpBeforeTheLaterEntriesAreLoaded) {
  constexpr int kLaterBytes = 20'000'000;
  const std::string store = "/data/member/store-0";
  MemberHarness member;
  member.config.log_bounds.segment_bytes = 1 << 20;
  member.config.max_wals = 0;
  member.config.snapshot_count = 200;
  member.OpenAndWaitReady();
  member.Stop();
  ASSERT_OK(mvcc::CloneCheckpoint(member.env, store, "/older"));
  member.OpenAndWaitReady();
  for (int i = 0; i < 200; ++i) ASSERT_EQ(member.Put("k", ""), Error::kOk);
  WaitForRocksDbJobs();
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(member.Put("k", std::string(kLaterBytes / 100, 'v')), Error::kOk);
  }
  member.Stop();
  ASSERT_OK(member.env.RemoveAll(store));
  ASSERT_OK(member.env.Rename("/older", store));

  const auto cancel = [](auto&&...) { return absl::CancelledError("the catch-up begins"); };
  const auto start = [&] {
    EXPECT_CODE(kCancelled,
                Bootstrap(member.config, member.env, member.clock, nullptr, cancel).status());
  };
  EXPECT_LT(PeakOf(start), kLaterBytes / 2);
}

TEST(StartPeakTest, ShorterWalDoesNotMultiplyTheExportsOfADowngrade) {
  MemberHarness member;
  member.OpenAndWaitReady();
  ReplicatedState& state = member.server->state();
  ASSERT_OK(state.store()->backend().Flush());
  int saved = 0;
  LocalSnapshots snapshots({.entries = 100, .bytes = 1000}, state.store(), state.membership(),
                           [&](const WalStage::LocalSnapshot&) { ++saved; });
  snapshots.SetMinBytes(5000);
  snapshots.OnCommitted(Index(1), Term(1), 4999);
  EXPECT_EQ(saved, 0);
  snapshots.OnCommitted(Index(2), Term(2), 1);
  EXPECT_EQ(saved, 1);
}

TEST(MemoryConditionTest, IsRaisedOnlyWhileTheMemberStaysAtItsLimit) {
  MemberHarness member;
  member.OpenAndWaitReady();
  const auto raised_after = [&](int seconds, int64_t resident_bytes) {
    member.resident_bytes = resident_bytes;
    const TimePoint end = member.clock.Now() + std::chrono::seconds(seconds);
    EXPECT_TRUE(member.StepUntil([&] { return member.clock.Now() >= end; }));
    return member.server->host().conditions.HasAny(ConditionType::kMemoryLimit);
  };
  EXPECT_FALSE(raised_after(7, 950));
  EXPECT_FALSE(raised_after(2, 500));
  EXPECT_FALSE(raised_after(7, 950));
  EXPECT_TRUE(raised_after(5, 950));
  EXPECT_FALSE(raised_after(2, 500));
}

}  // namespace
}  // namespace kvorum::server
