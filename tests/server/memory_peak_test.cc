// Counts the heap bytes of the phases that handle all keys, all leases or the whole WAL.

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <functional>
#include <new>

#include "base/strings.h"
#include "features/audit/writer.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "server/apply/backend_applier.h"
#include "server/peer/codec/stream_codec.h"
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

TEST(StreamDecoderMemoryTest, FreesTheBufferOfALargeMessage) {
  constexpr int64_t kBytes = 16 << 20;
  raft::Message large;
  large.entries.push_back({.data = SharedBytes(std::string(kBytes, 'v'))});
  std::string bytes;
  peer::NewStreamEncoder(peer::StreamKind::kMessage)->Append(&bytes, large);
  const auto decoder = peer::NewStreamDecoder(peer::StreamKind::kMessage, MemberId(1), MemberId(2));
  const int64_t before = heap_bytes;
  std::vector<raft::Message> messages;
  ASSERT_OK(decoder->Feed(std::string_view(bytes).substr(0, kBytes / 2), &messages));
  ASSERT_OK(decoder->Feed(std::string_view(bytes).substr(kBytes / 2), &messages));
  ASSERT_EQ(messages.size(), 1u);
  messages.clear();
  EXPECT_LT(heap_bytes - before, kBytes / 16);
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

TEST_F(StorePeakTest, LargeBatchIsFlushedWithoutAnotherWrite) {
  store_->backend().batch().Put(mvcc::Bucket::kLocal, "large", std::string(9 << 20, 'v'));
  Commit();
  WaitForRocksDbJobs();
  EXPECT_EQ(store_->backend().FlushedIndex().value(), index_);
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

// Applies entries as a member that has not proposed them, with the watch stage attached.
class EntryPeakTest : public mvcc::StoreTest {
 protected:
  static constexpr int64_t kKeys = 50'000;
  static constexpr int64_t kKeyBytes = 150;
  static constexpr int kLeases = 500;

  // Attaches the keys to `leases` leases, which have the IDs from 1.
  void Fill(int leases) {
    options_ = {.value_cache_bytes = 0, .leases = &lessor_, .events = watches_.get()};
    CommitAndReopen();
    const std::shared_ptr<mvcc::Store> borrowed(store_.get(), [](mvcc::Store*) {});
    slot_.Set(borrowed);
    watches_->Attach(mvcc::NewStoreWatchSource(borrowed));
    lessor_.ReportRevocationBytes([this](int64_t bytes) { reserved_ = bytes; });
    for (int id = 1; id <= leases; ++id) lessor_.Grant(LeaseId(id), 60, store_->backend().batch());
    for (int64_t i = 0; i < kKeys;) {
      mvcc::WriteTxn txn = store_->Begin();
      for (const int64_t end = i + 1000; i < end; ++i) {
        std::string key = StrCat("/", 100'000 + i);
        key.resize(kKeyBytes, '.');
        txn.Put(key, std::string(500, 'v'), LeaseId(leases == 0 ? 0 : 1 + i % leases));
      }
      txn.End();
      Settle();
    }
    ASSERT_OK(store_->backend().Flush());
  }
  void TearDown() override { store_.reset(); }

  ApplyResult Apply(const std::string& text) {
    etcdserverpb::InternalRaftRequest request;
    CHECK(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    return applier_.Apply(request, {.kind = KindOf(request)});
  }
  void Settle() {
    Commit();
    while (watches_->delivered_revision() < store_->current_revision()) {
      CHECK_OK(watches_->Step(clock_.Now()).status());
    }
  }
  int64_t PeakPerKey(const std::function<void()>& entries) {
    return PeakOf([&] {
             entries();
             Settle();
           }) /
           kKeys;
  }
  // The batch has up to twice the capacity that it uses, and the test's files are on the heap.
  static constexpr int64_t kDeletionBytes = 3 * kKeyBytes + 200;

  ManualClock clock_;
  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  const std::unique_ptr<mvcc::WatchableStore> watches_ = mvcc::WatchableStore::New(random_.get());
  Lessor lessor_{&clock_, {}};
  AlarmStore alarms_;
  StoreSlot slot_;
  BackendApplier applier_{slot_, lessor_, alarms_};
  int64_t reserved_ = -1;
};

TEST_F(EntryPeakTest, RevocationNeedsLittleMoreThanWasReserved) {
  Fill(1);
  const int64_t reserved = reserved_ / kKeys;
  EXPECT_GT(reserved, 2 * kKeyBytes);
  EXPECT_LT(PeakPerKey([&] { Apply("lease_revoke { ID: 1 }"); }), reserved * 3 / 2);
  EXPECT_EQ(store_->key_count(), 0);
  EXPECT_EQ(reserved_, 0);
}

TEST_F(EntryPeakTest, SmallRevocationsInOneBatchNeedNoMoreThanALargeOne) {
  Fill(kLeases);
  EXPECT_EQ(reserved_, 0);
  const auto revoke = [&] {
    for (int id = 1; id <= kLeases; ++id) Apply(StrCat("lease_revoke { ID: ", id, " }"));
  };
  EXPECT_LT(PeakPerKey(revoke), kDeletionBytes - kKeyBytes);
  EXPECT_EQ(store_->key_count(), 0);
}

TEST_F(EntryPeakTest, DeletionReadsNoValuesForAnotherMembersClient) {
  Fill(0);
  EXPECT_LT(PeakPerKey([&] { Apply("delete_range { key: '/' range_end: '0' prev_kv: true }"); }),
            kDeletionBytes);
  EXPECT_EQ(store_->key_count(), 0);
}

TEST_F(EntryPeakTest, DeletionInATxnNeedsNoMore) {
  Fill(0);
  const std::string txn =
      "txn { success { request_put { key: 'z' } } "
      "success { request_delete_range { key: '/' range_end: '0' prev_kv: true } } }";
  EXPECT_LT(PeakPerKey([&] { Apply(txn); }), kDeletionBytes);
  EXPECT_EQ(store_->key_count(), 1);
}

TEST_F(EntryPeakTest, CompareReadsItsRangeInPages) {
  Fill(0);
  const auto holds = [&](const std::string& compare) {
    const ApplyResult result = Apply("txn { compare { key: '/' range_end: '0' " + compare + " } }");
    return std::get<etcdserverpb::TxnResponse>(result.response).succeeded();
  };
  const std::string same_value = "target: VALUE value: '" + std::string(500, 'v') + "'";
  EXPECT_LT(PeakPerKey([&] { EXPECT_TRUE(holds(same_value)); }), 50);
  Put("/999999", "the last key differs");
  EXPECT_FALSE(holds(same_value));
  Delete("/", StrCat("/", 100'000 + kKeys - 255));  // The rest fills two pages exactly.
  EXPECT_TRUE(holds("target: VERSION version: 1"));
}

TEST_F(EntryPeakTest, ReservationFollowsTheLargestLease) {
  Fill(2);
  const int64_t one = reserved_;
  EXPECT_LT(one, kKeys / 2 * 3 * kKeyBytes) << "only one of the leases counts";
  Delete("/", StrCat("/", 100'000 + kKeys / 2));
  EXPECT_EQ(reserved_, one / 2);
  Apply("lease_revoke { ID: 1 }");
  EXPECT_EQ(reserved_, one / 2);
  ASSERT_OK(lessor_.Recover(store_->backend()));
  EXPECT_EQ(reserved_, 0);
}

TEST_F(StorePeakTest, AuditRecordOfManyKeysIsInMemoryOnce) {
  constexpr int kKeys = 50'000;
  const std::string key(150, 'k');
  audit::Record record{.type = "change", .revision = Revision(2)};
  record.subject.ops.resize(kKeys, {.kind = audit::KeyOp::Kind::kDelete, .key = key});
  const ManualClock clock;
  const audit::Options options{.path = "/audit.log"};
  audit::Writer writer(env_, clock, options, 1 << 20);
  EXPECT_LT(PeakOf([&] { writer.Append(record); }) / kKeys, 220);
  ASSERT_OK(writer.WriteQueued(/*sync=*/false));
  const std::string log = env_.ReadFile(options.path).value();
  EXPECT_EQ(std::ranges::count(log, '{') - std::ranges::count(log, '\n'), kKeys);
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
