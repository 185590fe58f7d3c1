// Tests catch-up through the key index of a real store: its cost, and that it equals a plain scan.

#include "base/strings.h"
#include "mvcc/store/compaction.h"
#include "mvcc/watch/watch_event.h"
#include "mvcc/watch/watch_stage.h"
#include "tests/mvcc/store_fixture.h"
#include "tests/mvcc/watch/watch_fixture.h"

namespace kvorum::mvcc {
namespace {

// Counts the events that the stage reads or rejects. `max_bytes` replaces the stage's limit for a
// catch-up.
class CountingSource final : public WatchSource {
 public:
  CountingSource(const Store* store, int64_t max_bytes)
      : real_(NewStoreWatchSource({store, [](const Store*) {}})), max_bytes_(max_bytes) {}

  int64_t events() const { return events_; }

  Revision current_revision() const override { return real_->current_revision(); }
  Revision compacted_revision() const override { return real_->compacted_revision(); }
  StatusOr<ReadEventsResult> ReadEvents(Revision first, Revision last, int64_t max_bytes,
                                        std::optional<Revision> as_of,
                                        const KeyFilter& wanted) const override {
    return Count(real_->ReadEvents(first, last, max_bytes, as_of, Count(wanted)));
  }
  StatusOr<ReadEventsResult> ReadEventsIn(std::span<const KeyRange> ranges, Revision first,
                                          Revision last, int64_t) const override {
    return Count(real_->ReadEventsIn(ranges, first, last, max_bytes_));
  }
  StatusOr<ReadEventsResult> ReadRevisionIn(std::span<const KeyRange> ranges, Revision revision,
                                            const KeyFilter& wanted) const override {
    return Count(real_->ReadRevisionIn(ranges, revision, Count(wanted)));
  }
  StatusOr<std::optional<Row>> ReadRow(const RowRevision& revision) const override {
    return real_->ReadRow(revision);
  }
  StatusOr<std::optional<Row>> ReadKeyAt(std::string_view key, Revision revision) const override {
    return real_->ReadKeyAt(key, revision);
  }

 private:
  KeyFilter Count(const KeyFilter& wanted) const {
    return [this, &wanted](std::string_view key) {
      const bool kept = wanted == nullptr || wanted(key);
      events_ += !kept;
      return kept;
    };
  }
  StatusOr<ReadEventsResult> Count(StatusOr<ReadEventsResult> read) const {
    CHECK_OK(read.status());
    for (const EventBatch& batch : read->batches) events_ += std::ssize(batch.events);
    return read;
  }

  const std::shared_ptr<const WatchSource> real_;
  const int64_t max_bytes_;
  mutable int64_t events_ = 0;
};

class WatchResumeTest : public StoreTest {
 protected:
  using Events = std::vector<std::string>;

  Events Scan(const WatchCreate& watch) {
    const CountingSource source(store_.get(), 0);
    auto read =
        source.ReadEvents(watch.start_revision, store_->current_revision(), INT64_MAX, {}, nullptr);
    const KeyRange range{watch.key, watch.range_end};
    KeepEventsIn({&range, 1}, &read->batches);
    Events events;
    for (const EventBatch& batch : read->batches) {
      for (const Event& event : batch.events) {
        events.push_back(Describe(*PreparedEvent(event, source).Make(watch.prev_kv)));
      }
    }
    return events;
  }

  // Starts the watches together, and checks that each has received exactly the events of a plain
  // scan when its stream first reports progress. Returns the number of events read from the store.
  int64_t Resume(const std::vector<WatchCreate>& watches, int64_t max_bytes = 4 << 20) {
    const auto source = std::make_shared<CountingSource>(store_.get(), max_bytes);
    const auto stage = std::make_unique<WatchStage>(random_.get(), WatchOptions(), memory_);
    stage->Attach(source);
    FakeSink sink;
    sink.set_capacity(sink_capacity_);
    const auto stream = stage->NewStream(&sink);
    for (const WatchCreate& watch : watches) stream->Create(watch);
    std::vector<Events> received(watches.size());
    for (bool synced = false; !synced;) {
      if (sink.TakeRefused()) stream->OnCapacityAvailable();
      stream->RequestProgress();
      for (int i = 0; i < steps_per_read_; ++i) CHECK_OK(stage->Step(TimePoint()).status());
      for (const WatchResponse& response : sink.TakeAll()) {
        CHECK(!response.canceled && !synced);
        synced = response.watch_id == kInvalidWatchId;
        EXPECT_TRUE(response.revision == store_->current_revision() || sink.refusals() > 0);
        for (const WatchEvent& event : response.events) {
          received[response.watch_id].push_back(Describe(event));
        }
      }
    }
    for (size_t i = 0; i < watches.size(); ++i) EXPECT_EQ(received[i], Scan(watches[i]));
    return source->events();
  }

  void CompactAndPurge(Revision revision) {
    ASSERT_EQ(store_->Compact(revision), Error::kNone);
    Compactor compactor(*store_, SystemClock());
    for (;;) {
      const auto progress = compactor.Step();
      ASSERT_OK(progress);
      if (*progress == Compactor::Progress::kIdle) return;
      if (*progress == Compactor::Progress::kWaitCommit) Commit();
      if (*progress == Compactor::Progress::kWaitDurable) CHECK_OK(store_->backend().Flush());
    }
  }

  int64_t Pick(int64_t n) { return static_cast<int64_t>(random_->Uniform(n)); }
  std::string PickKey() { return StrCat(1000 + Pick(Pick(4) == 0 ? 5 : 3000)); }
  Revision PickRevision() {
    const Revision oldest = std::max(store_->compacted_revision(), kFirstRevision);
    return oldest + (Pick(3) == 0 ? 0 : Pick(store_->current_revision() - oldest + 1));
  }
  WatchCreate PickWatch() {
    WatchCreate watch{.key = PickKey(), .start_revision = PickRevision(), .prev_kv = Pick(2) == 0};
    if (Pick(2) == 0) watch.range_end = StrCat(std::stoi(watch.key) + 1 + Pick(100));
    if (Pick(20) == 0) watch.range_end = kToTheEnd;
    return watch;
  }
  void WriteRandomTxn() {
    WriteTxn txn = store_->Begin();
    for (int64_t left = 1 + Pick(3); left > 0; --left) {
      const std::string key = PickKey();
      if (Pick(3) == 0) {
        ASSERT_OK(txn.DeleteRange({key, StrCat(std::stoi(key) + 3)}));
      } else {
        txn.Put(key, StrCat(Pick(1000)), LeaseId(0));
      }
    }
    txn.End();
  }

  // Writes kShares * kShareKeys long keys, and returns a watch of the next revision for each share.
  static constexpr int kShares = 20;
  static constexpr int kShareKeys = 300;
  std::vector<WatchCreate> FillShares() {
    WriteTxn txn = store_->Begin();
    for (int i = 0; i < kShares * kShareKeys; ++i) {
      txn.Put(StrCat(10 + i % kShares, "/", i, std::string(500, '.')), "v", LeaseId(0));
    }
    const Revision next = txn.End() + 1;
    Commit();
    std::vector<WatchCreate> watches;
    for (int i = 10; i < 10 + kShares; ++i) {
      watches.push_back({.key = StrCat(i), .range_end = StrCat(i + 1), .start_revision = next});
    }
    return watches;
  }

  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  WatchMemory memory_;
  int sink_capacity_ = 128;
  int steps_per_read_ = 1;
};

TEST_F(WatchResumeTest, ReadsOnlyItsOwnEvents) {
  for (int i = 0; i < 10000; ++i) Put(StrCat("quiet/", i), "v");
  const Revision start = store_->current_revision() + 1;
  for (int i = 0; i < 2000; ++i) Put(StrCat("busy/", i), "v");
  CommitAndReopen();
  const WatchCreate key{.key = "quiet/7", .start_revision = start};
  const WatchCreate prefix{.key = "quiet/", .range_end = "quiet0", .start_revision = start};
  EXPECT_EQ(Resume({key}), 0);
  EXPECT_EQ(Resume({prefix}), 0);
  EXPECT_EQ(Resume({{.key = "absent", .start_revision = start}}), 0);
  EXPECT_EQ(Resume({{.key = "busy/7", .start_revision = start}}), 1);
  Delete("quiet/7");
  EXPECT_EQ(Resume({key, prefix}), 1);
}

TEST_F(WatchResumeTest, SparseKeyWithManyVersionsIsReadOnce) {
  for (int i = 0; i < 25000; ++i) Put(StrCat(i % 10), StrCat(i));
  Commit();
  EXPECT_EQ(Resume({{.key = "3", .start_revision = kFirstRevision, .prev_kv = true}}), 2500);
}

TEST_F(WatchResumeTest, ReceivesAllChangesOfTheCompactedRevision) {
  for (int i = 0; i < 100; ++i) Put(StrCat("live/", i), "v");  // These prevent a purge.
  Put("a", "1");
  WriteTxn txn = store_->Begin();
  txn.Put("b", "1", LeaseId(0));
  ASSERT_OK(txn.DeleteRange({"a", "c"}));
  const Revision compacted = txn.End();
  Put("a", "2");
  CompactAndPurge(compacted);
  const WatchCreate watch{.key = "a", .range_end = "c", .start_revision = compacted};
  const int64_t read = Resume({watch});
  EXPECT_GE(read, 3);
  CommitAndReopen();
  EXPECT_EQ(Resume({watch}), read);
  const KeyRange quiet{"quiet"};
  EXPECT_EQ(store_->ReadEventsIn({&quiet, 1}, compacted - 1, compacted, 1)->error,
            Error::kCompacted);
}

TEST_F(WatchResumeTest, EachWatchReadsOnlyItsShareOfManyDeletions) {
  for (const int revisions : {1, 10}) {
    const std::vector<WatchCreate> watches = FillShares();
    const int step = kShares / revisions;
    for (int i = 10; i < 10 + kShares; i += step) Delete(StrCat(i), StrCat(i + step));
    EXPECT_EQ(Resume({watches[7]}), kShareKeys);
    CommitAndReopen();
    EXPECT_EQ(Resume({watches[7]}), kShareKeys);
    EXPECT_EQ(Resume(watches), kShares * kShareKeys);
  }
}

TEST_F(WatchResumeTest, WatchReadsOnlyItsShareOfManyTransactions) {
  for (int revision = 0; revision < 2500; ++revision) {
    WriteTxn txn = store_->Begin();
    for (int i = 10; i < 22; ++i) txn.Put(StrCat(i, "/", revision), "v", LeaseId(0));
    txn.End();
  }
  EXPECT_EQ(Resume({{.key = "21", .range_end = "22", .start_revision = kFirstRevision}}), 2500);
}

TEST_F(WatchResumeTest, WatchReadsOnlyItsShareOfALargeCompactedRevision) {
  const std::vector<WatchCreate> watches = FillShares();
  Delete("1", "3");
  Commit();
  CompactAndPurge(store_->current_revision());
  EXPECT_EQ(Resume({watches[7]}), kShareKeys);
  CommitAndReopen();
  EXPECT_EQ(Resume({watches[7]}), kShareKeys);
  EXPECT_EQ(Resume(watches), kShares * kShareKeys);
}

TEST_F(WatchResumeTest, DeferredWatchesReadOnlyTheirSharesWhileTheirStreamIsOftenFull) {
  memory_ = {.limit_bytes = 2 << 20,
             .free_bytes = [] { return 1 << 20; },
             .on_wait = [] { ADD_FAILURE() << "each share fits"; }};
  sink_capacity_ = 1;
  steps_per_read_ = 10;
  const std::vector<WatchCreate> watches = FillShares();
  Delete("1", "3");
  Commit();
  // The attempt to serve them together, the measurement and the delivery each read an event once.
  const int64_t read = Resume(watches);
  EXPECT_GT(read, 2 * kShares * kShareKeys);
  EXPECT_LE(read, 3 * kShares * kShareKeys);
}

TEST_F(WatchResumeTest, RevisionIsScannedIfItsRangeHasManyMoreLaterChanges) {
  Put("b", "v");
  Put("z", "v");
  Delete("b", "zz");
  const Revision revision = store_->current_revision();
  const KeyRange range{"a", "c"};
  const auto read = [&] {
    const KeyFilter all = [](std::string_view) { return true; };
    return store_->ReadRevisionIn({&range, 1}, revision, all)->batches.at(0).events.size();
  };
  EXPECT_EQ(read(), 1u);
  for (int i = 0; i < 5000; ++i) Put(StrCat("a/", i), "v");
  EXPECT_EQ(read(), 2u);
}

TEST_F(WatchResumeTest, RandomWatchesEqualAPlainScan) {
  for (int round = 0; round < 15 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    for (int i = 0; i < 200; ++i) {
      WriteRandomTxn();
      if (Pick(50) == 0) Commit();
    }
    const Revision at = PickRevision();
    if (Pick(2) == 0 && at > store_->compacted_revision()) CompactAndPurge(at);
    if (Pick(10) == 0) CommitAndReopen();
    for (int i = 0; i < 15; ++i) {
      std::vector<WatchCreate> watches(1 + Pick(Pick(5) == 0 ? 12 : 3));
      for (WatchCreate& watch : watches) watch = PickWatch();
      Resume(watches, Pick(2) == 0 ? Pick(500) : 1 << 20);
    }
  }
}

}  // namespace
}  // namespace kvorum::mvcc
