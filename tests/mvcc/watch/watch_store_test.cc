// Tests the watch stage on a real store, to verify the assumptions of the other tests' model.

#include <gmock/gmock.h>

#include "base/strings.h"
#include "mvcc/watch/watch_stage.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/mvcc/watch/watch_fixture.h"

namespace kvorum::mvcc {
namespace {

using ::testing::ElementsAre;

class WatchStoreTest : public StoreTest {
 protected:
  void SetUp() override {
    options_.events = stage_.get();
    CommitAndReopen();
    Attach();
    stream_ = stage_->NewStream(&sink_);
    Take();  // Process the Attach now, because a test may replace the store.
  }
  void TearDown() override {
    stream_.reset();
    (void)Take();
  }

  // The fixture keeps the store; the stage only borrows it.
  void Attach() {
    stage_->Attach(NewStoreWatchSource(std::shared_ptr<const Store>(store_.get(), [](auto*) {})));
  }
  std::vector<WatchResponse> Take() {
    for (int rests = 0; rests < 2;) {
      StatusOr<TimePoint> next = stage_->Step(now_);
      CHECK_OK(next.status());
      rests = *next > now_ ? rests + 1 : 0;
    }
    return sink_.TakeAll();
  }
  // Returns all pending events, grouped by response.
  std::vector<std::vector<std::string>> TakeEvents() {
    std::vector<std::vector<std::string>> texts;
    for (const WatchResponse& response : Take()) {
      if (!response.events.empty()) texts.push_back(Describe(response.events));
    }
    return texts;
  }

  std::unique_ptr<Random> random_ = NewSeededRandom(1);
  std::unique_ptr<WatchableStore> stage_ = WatchableStore::New(random_.get());
  TimePoint now_{std::chrono::hours(1)};
  FakeSink sink_;
  std::unique_ptr<WatchStream> stream_;
};

TEST_F(WatchStoreTest, ChangesArriveWithTheirPreviousValues) {
  stream_->Create({.key = "a", .range_end = "c", .prev_kv = true});
  Take();
  Put("a", "1");
  Put("a", "2");
  Delete("a");
  Put("a", "3");
  Put("c", "not watched");
  EXPECT_THAT(TakeEvents(),
              ElementsAre(ElementsAre("put a=1 @2"), ElementsAre("put a=2 @3 was 1"),
                          ElementsAre("delete a @4 was 2"), ElementsAre("put a=3 @5")));
}

TEST_F(WatchStoreTest, TransactionIsOneResponse) {
  stream_->Create({.key = "a", .range_end = "c"});
  Take();
  WriteTxn txn = store_->Begin();
  txn.Put("a", "1", LeaseId(0));
  txn.Put("b", "1", LeaseId(0));
  txn.End();
  EXPECT_THAT(TakeEvents(), ElementsAre(ElementsAre("put a=1 @2", "put b=1 @2")));
}

TEST_F(WatchStoreTest, HistoryIsReadFromDiskAndPendingWrites) {
  Put("a", "1");
  Put("b", "1");
  CommitAndReopen();
  Attach();
  Put("a", "2");
  Delete("a");
  stream_->Create({.key = "a", .start_revision = Revision(1), .prev_kv = true});
  EXPECT_THAT(TakeEvents(),
              ElementsAre(ElementsAre("put a=1 @2", "put a=2 @4 was 1", "delete a @5 was 2")));
}

TEST_F(WatchStoreTest, CompactionCancelsWatchesThatNeedCompactedRevisions) {
  for (int i = 2; i <= 6; ++i) Put("a", std::to_string(i));
  ASSERT_EQ(store_->Compact(Revision(4)), Error::kNone);
  stream_->Create({.key = "a", .start_revision = Revision(3), .watch_id = 1});
  stream_->Create({.key = "a", .start_revision = Revision(4), .watch_id = 2, .prev_kv = true});
  const std::vector<WatchResponse> all = Take();
  ASSERT_EQ(all.size(), 4u);
  EXPECT_EQ(all[2].watch_id, 1);
  EXPECT_EQ(all[2].compact_revision, Revision(4));
  EXPECT_EQ(all[3].watch_id, 2);
  EXPECT_THAT(Describe(all[3].events),
              ElementsAre("put a=4 @4", "put a=5 @5 was 4", "put a=6 @6 was 5"));
  EXPECT_EQ(stage_->compacted_revision(), Revision(4));
}

TEST_F(WatchStoreTest, DroppedBatchesComeFromTheStore) {
  stream_.reset();
  auto stage = WatchableStore::New(random_.get(), {.event_queue_bytes = 500});
  options_.events = stage.get();
  CommitAndReopen();  // The closing store still uses the old stage.
  stage_ = std::move(stage);
  Attach();
  stream_ = stage_->NewStream(&sink_);
  stream_->Create({.key = "a", .prev_kv = true});
  Take();
  for (int i = 2; i <= 30; ++i) Put("a", std::to_string(i));
  EXPECT_GT(stage_->stats().batches_dropped, 20);
  ASSERT_EQ(store_->Compact(Revision(30)), Error::kNone) << "its turn comes behind the batches";
  const auto events = TakeEvents();
  ASSERT_EQ(events.size(), 29u);
  EXPECT_THAT(events.back(), ElementsAre("put a=30 @30")) << "the previous value is compacted";
}

TEST_F(WatchStoreTest, LargeDeletionIsOneResponseBetweenItsNeighbors) {
  constexpr int kKeys = 4000;
  const auto key = [](int i) { return "k" + std::to_string(10000 + i) + std::string(1000, '.'); };
  for (const bool committed : {false, true}) {
    WriteTxn txn = store_->Begin();
    for (int i = 0; i < kKeys; ++i) txn.Put(key(i), "old", LeaseId(0));
    const int64_t filled = txn.End().value();
    const auto at = [filled](int later) { return " @" + std::to_string(filled + later); };
    Commit();
    stream_ = stage_->NewStream(&sink_);
    stream_->Create({.key = key(1000), .range_end = "z", .prev_kv = true});
    Take();
    Put("x", "1");
    Delete("k", "l");
    Delete("x");
    if (committed) Commit();

    std::vector<std::string> deletions;
    for (int i = 1000; i < kKeys; ++i) deletions.push_back("delete " + key(i) + at(2) + " was old");
    const auto events = TakeEvents();
    ASSERT_EQ(events.size(), 3u);
    EXPECT_THAT(events[0], ElementsAre("put x=1" + at(1)));
    EXPECT_TRUE(events[1] == deletions);
    EXPECT_THAT(events[2], ElementsAre("delete x" + at(3) + " was 1"));
    stream_.reset();
  }
}

// Revision 2 writes the keys, 3 is a put, 4 deletes the keys and 5 is another put.
class WatchMemoryTest : public WatchStoreTest {
 protected:
  static constexpr int64_t kLimit = 32 << 20;
  using Summaries = std::map<int64_t, std::string>;

  WatchMemoryTest() { SetLimit(kLimit); }
  void SetLimit(int64_t limit) {
    stage_ = std::make_unique<WatchStage>(
        random_.get(), WatchOptions(),
        WatchMemory{.limit_bytes = limit,
                    .free_bytes = [this] { return free_; },
                    .on_wait = [this] { ++waits_; },
                    .on_cancel = [this](Revision, int64_t) { ++cancelled_; }});
  }
  void Fill(int keys, size_t key_bytes, size_t value_bytes) {
    WriteTxn txn = store_->Begin();
    for (int i = 0; i < keys; ++i) {
      const std::string key = "k" + std::to_string(10000 + i) + std::string(key_bytes, '.');
      txn.Put(key, std::string(value_bytes, 'v'), LeaseId(0));
    }
    txn.End();
    Commit();
  }
  void Watch(int64_t id, WatchCreate create) {
    if (create.key.empty()) create.key = "k";
    create.range_end = "z";
    create.watch_id = id;
    stream_->Create(std::move(create));
  }
  void DeleteKeys(bool commit = true) {
    Take();
    Put("x", "1");
    Delete("k", "l");
    Put("x", "2");
    if (commit) Commit();
  }
  // Returns what each watch has received after `wait`, as "events@revision" and "compacted@next".
  Summaries After(Duration wait) {
    now_ += wait;
    Summaries summaries;
    for (const WatchResponse& response : Take()) {
      std::map<int64_t, int> events;
      for (const WatchEvent& event : response.events) {
        ++events[KeyValueView::Parse(event.kv.view())->mod_revision.value()];
      }
      for (const auto& [revision, count] : events) {
        summaries[response.watch_id] += StrCat(count, "@", revision, " ");
      }
      if (!response.canceled) continue;
      summaries[response.watch_id] += StrCat("compacted@", response.compact_revision.value());
    }
    return summaries;
  }

  int64_t free_ = kLimit;
  int waits_ = 0;
  int cancelled_ = 0;
};

TEST_F(WatchMemoryTest, OnlyTheWatchWhosePreviousValuesExceedTheLimitIsCancelled) {
  Fill(400, 10, 100'000);
  free_ = kLimit * 11 / 10;
  Watch(1, {.prev_kv = true});
  Watch(2, {});
  Watch(3, {.key = "k10399", .prev_kv = true});
  DeleteKeys();
  EXPECT_EQ(After({}),
            (Summaries{{1, "1@3 compacted@5"}, {2, "1@3 400@4 1@5 "}, {3, "1@3 1@4 1@5 "}}));
  Watch(4, {.start_revision = Revision(3), .prev_kv = true});
  Watch(5, {.start_revision = Revision(5), .prev_kv = true});
  EXPECT_EQ(After({}), (Summaries{{4, "1@3 compacted@5"}, {5, "1@5 "}}));
  EXPECT_EQ(cancelled_, 2);
  EXPECT_EQ(waits_, 0) << "more free memory would not have helped";
}

TEST_F(WatchMemoryTest, LargeDeletionWaitsForItsCommitAndForFreeMemory) {
  Fill(5000, 1000, 0);
  Watch(1, {});
  Watch(2, {.prev_kv = true});
  Watch(3, {.key = "k14998"});
  Watch(4, {.start_revision = Revision(5)});
  free_ = 1 << 20;
  DeleteKeys(/*commit=*/false);
  EXPECT_EQ(After({}), (Summaries{{1, "1@3 "}, {2, "1@3 "}, {3, "1@3 2@4 1@5 "}, {4, "1@5 "}}));
  Commit();
  EXPECT_EQ(After(WatchMemory::kRetryInterval), Summaries());
  EXPECT_EQ(stage_->stats().slow_watchers, 2);
  EXPECT_GT(waits_, 0);
  free_ = 20 << 20;
  EXPECT_EQ(After(WatchMemory::kMaxWait / 2), (Summaries{{1, "5000@4 1@5 "}}));
  EXPECT_EQ(After(WatchMemory::kMaxWait / 2), (Summaries{{2, "compacted@5"}}));
  EXPECT_EQ(stage_->stats().slow_watchers, 0);
}

TEST_F(WatchMemoryTest, ResumedWatchesOfALargeDeletionWaitForFreeMemory) {
  Fill(5000, 1000, 0);
  DeleteKeys();
  free_ = 0;
  for (const int id : {1, 2, 3}) Watch(id, {.start_revision = Revision(3)});
  EXPECT_EQ(After({}), (Summaries{{1, "1@3 "}, {2, "1@3 "}, {3, "1@3 "}}));
  stream_->Cancel(3);
  Take();
  free_ = kLimit;
  EXPECT_EQ(After(WatchMemory::kRetryInterval),
            (Summaries{{1, "5000@4 1@5 "}, {2, "5000@4 1@5 "}}));
}

TEST_F(WatchMemoryTest, ManyWatchersOfAMediumDeletionAreServedInTurn) {
  Fill(1000, 200, 0);
  for (int id = 1; id <= 30; ++id) Watch(id, {});
  free_ = 0;
  DeleteKeys();
  EXPECT_EQ(After({}).at(30), "1@3 ");
  free_ = 1 << 20;
  const Summaries served = After(WatchMemory::kRetryInterval);
  for (int id = 1; id <= 30; ++id) EXPECT_EQ(served.at(id), "1000@4 1@5 ");
}

TEST_F(WatchMemoryTest, WatchOfPutsDoesNotWaitForALargeDeletion) {
  Fill(5000, 1000, 0);
  Watch(1, {.no_delete = true});
  free_ = 0;
  DeleteKeys();
  Watch(2, {.start_revision = Revision(3), .no_delete = true});
  EXPECT_EQ(After({}), (Summaries{{1, "1@3 1@5 "}, {2, "1@3 1@5 "}}));
}

TEST_F(WatchMemoryTest, TimeBehindAFullStreamIsNoWaitForMemory) {
  Fill(5000, 1000, 0);
  Watch(1, {});
  Watch(2, {.key = "x"});
  free_ = 0;
  DeleteKeys();
  Take();
  sink_.set_capacity(0);
  Put("x", "3");
  free_ = kLimit;
  EXPECT_EQ(After(WatchMemory::kMaxWait - WatchMemory::kRetryInterval), Summaries());
  free_ = 0;
  sink_.set_capacity(128);
  stream_->OnCapacityAvailable();
  EXPECT_EQ(After(2 * WatchMemory::kRetryInterval), (Summaries{{2, "1@6 "}}));
  free_ = kLimit;
  EXPECT_EQ(After(WatchMemory::kRetryInterval), (Summaries{{1, "5000@4 1@5 1@6 "}}));
}

TEST_F(WatchMemoryTest, NoWatchWaitsWhileMemoryIsAmple) {
  Fill(1000, 200, 0);
  for (int id = 1; id <= 30; ++id) Watch(id, {});
  DeleteKeys();
  ASSERT_EQ(store_->Compact(Revision(5)), Error::kNone);
  const Summaries served = After({});
  for (int id = 1; id <= 30; ++id) EXPECT_EQ(served.at(id), "1@3 1000@4 1@5 ");
}

TEST_F(WatchMemoryTest, CompactionCancelsAWaitingWatch) {
  Fill(5000, 1000, 0);
  Watch(1, {});
  free_ = 0;
  DeleteKeys();
  Take();
  ASSERT_EQ(store_->Compact(Revision(5)), Error::kNone);
  free_ = kLimit;
  EXPECT_EQ(After(WatchMemory::kRetryInterval), (Summaries{{1, "compacted@5"}}));
  EXPECT_EQ(cancelled_, 0);
}

class UnlimitedWatchMemoryTest : public WatchMemoryTest {
 protected:
  UnlimitedWatchMemoryTest() { SetLimit(0); }
};

TEST_F(UnlimitedWatchMemoryTest, NoWatchWaits) {
  Fill(5000, 1000, 0);
  free_ = 0;
  Watch(1, {.prev_kv = true});
  DeleteKeys();
  Watch(2, {.start_revision = Revision(3), .prev_kv = true});
  EXPECT_EQ(After({}), (Summaries{{1, "1@3 5000@4 1@5 "}, {2, "1@3 5000@4 1@5 "}}));
}

}  // namespace
}  // namespace kvorum::mvcc
