// Benchmarks the delivery of events: to many watches of one key, and on each path to watches that
// want only their own share.

#include <benchmark/benchmark.h>

#include "base/random.h"
#include "mvcc/watch/watch_stage.h"
#include "tests/bench/bench_store.h"

namespace kvorum::mvcc {
namespace {

// A sink that accepts every response.
class CountingSink : public WatchSink {
 public:
  bool TrySend(WatchResponse&& response) override {
    events += std::ssize(response.events);
    return true;
  }
  void Respond(std::optional<WatchResponse>) override {}
  int64_t events = 0;
};

// Uses one stream with a varying number of watches on the written key.
void FanOut(benchmark::State& state) {
  const auto random = NewSeededRandom(1);
  const auto stage = WatchableStore::New(random.get());
  BenchStore store({.events = stage.get()});
  stage->Attach(NewStoreWatchSource(std::shared_ptr<const Store>(&*store, [](const Store*) {})));
  CountingSink sink;
  const auto stream = stage->NewStream(&sink);
  for (int64_t i = 0; i < state.range(0); ++i) stream->Create({.key = "a"});
  const TimePoint now{std::chrono::hours(1)};
  const auto deliver = [&] {
    for (StatusOr<TimePoint> next = now; *next <= now;) {
      next = stage->Step(now);
      CHECK_OK(next.status());
    }
  };
  deliver();
  for (auto _ : state) {
    store.Put("a", "value");
    deliver();
  }
  CHECK_EQ(sink.events, state.range(0) * static_cast<int64_t>(state.iterations()));
  state.SetItemsProcessed(sink.events);
}
BENCHMARK(FanOut)->Arg(1)->Arg(100)->Arg(10'000);

// A sink that holds 128 responses, like a client's stream, until it is drained.
class BoundedSink final : public CountingSink {
 public:
  bool TrySend(WatchResponse&& response) override {
    CHECK(!response.canceled);
    return ++queued <= 128 && CountingSink::TrySend(std::move(response));
  }
  int queued = 0;
};

enum class History { kPuts, kTxns, kSmallDeletions, kLargeDeletion, kCompactedDeletion };
enum class Start {
  kSynced,
  kDropped,   // The watches are synced, but the event queue drops the batches.
  kTogether,  // They all resume before the history.
  kInTurn,    // Each resumes when the previous one has caught up, as in the Go client.
};
constexpr int64_t kKeysPerWatch = 2500;

void WriteHistory(BenchStore& store, History history, int64_t watches) {
  const int64_t keys = watches * kKeysPerWatch;
  const int64_t per_revision = history == History::kPuts             ? 1
                               : history == History::kTxns           ? 40
                               : history == History::kSmallDeletions ? 2000
                                                                     : keys;
  for (int64_t at = 0; at < keys; at += per_revision) {
    WriteTxn txn = store->Begin();
    if (history == History::kPuts || history == History::kTxns) {
      for (int64_t n = at; n < at + per_revision; ++n) {
        txn.Put(BenchKey(n % watches * kKeysPerWatch + n / watches), "value", LeaseId(0));
      }
    } else {
      CHECK_OK(txn.DeleteRange({BenchKey(at), BenchKey(at + per_revision)}).status());
    }
    txn.End();
    if (at % 4000 == 0) store.Commit();
  }
  store.Commit();
  if (history == History::kCompactedDeletion) {
    CHECK(store->Compact(store->current_revision()) == Error::kNone);
  }
}

// Measures the stage's time for one event of each key, with 2,500 keys per watch. Ten times as many
// watches should take ten times as long. Other watches wait for at most `longest_step_ms`.
void OwnShare(benchmark::State& state, History history, Start start, int64_t limit_mib) {
  const int64_t watches = state.range(0);
  const auto random = NewSeededRandom(1);
  // The limit is for 400,000 keys, and grows with the store. A quarter of it is free.
  const int64_t limit = (limit_mib << 20) * watches * kKeysPerWatch / 400'000;
  WatchStage stage(random.get(), {.event_queue_bytes = start == Start::kDropped ? 1 : 1 << 30},
                   {.limit_bytes = limit,
                    .free_bytes = [limit] { return limit / 4; },
                    .on_wait = [] { CHECK(false); },
                    .on_cancel = [](Revision, int64_t) { CHECK(false); }});
  BenchStore store({.events = &stage});
  stage.Attach(NewStoreWatchSource(std::shared_ptr<const Store>(&*store, [](const Store*) {})));
  BoundedSink sink;
  const auto stream = stage.NewStream(&sink);
  const TimePoint now{std::chrono::hours(1)};
  Duration longest{0};
  const auto deliver = [&] {
    for (int rests = 0; rests < 2;) {
      const TimePoint began = std::chrono::steady_clock::now();
      const StatusOr<TimePoint> next = stage.Step(now);
      CHECK_OK(next.status());
      longest = std::max<Duration>(longest, std::chrono::steady_clock::now() - began);
      const bool full = std::exchange(sink.queued, 0) > 128;
      if (full) stream->OnCapacityAvailable();
      rests = *next > now && !full ? rests + 1 : 0;
    }
  };
  for (int64_t n = 0; n < watches * kKeysPerWatch; ++n) {
    store.Put(BenchKey(n), "value");
    if (n % 4000 == 0) store.Commit();
  }
  deliver();
  const Revision first = store->current_revision() + 1;
  const auto create = [&] {
    for (int64_t n = 0; n < watches; ++n) {
      stream->Create({.key = BenchKey(n * kKeysPerWatch),
                      .range_end = BenchKey((n + 1) * kKeysPerWatch),
                      .start_revision = first});
      if (start != Start::kTogether) deliver();
    }
  };
  const bool synced = start == Start::kSynced || start == Start::kDropped;
  if (synced) create();
  WriteHistory(store, history, watches);
  CHECK_OK(store->backend().Flush());
  if (!synced) deliver();
  longest = Duration(0);
  for (auto _ : state) {
    if (!synced) create();
    deliver();
  }
  CHECK_EQ(sink.events, watches * kKeysPerWatch);
  state.counters["longest_step_ms"] = std::chrono::duration<double, std::milli>(longest).count();
}

void TwoSizes(benchmark::internal::Benchmark* b) {
  b->Arg(16)->Arg(160)->Iterations(1)->Unit(benchmark::kMillisecond);
}
#define OWN_SHARE(history, start, limit_mib)                                        \
  BENCHMARK_CAPTURE(OwnShare, history##_##start##_##limit_mib, History::k##history, \
                    Start::k##start, limit_mib)                                     \
      ->Apply(TwoSizes)
OWN_SHARE(Puts, Synced, 256);
OWN_SHARE(Puts, Dropped, 256);
OWN_SHARE(Puts, Together, 256);
OWN_SHARE(Puts, InTurn, 256);
OWN_SHARE(Txns, Together, 256);
OWN_SHARE(Txns, InTurn, 256);
OWN_SHARE(SmallDeletions, Synced, 256);
OWN_SHARE(SmallDeletions, Together, 256);
OWN_SHARE(SmallDeletions, InTurn, 256);
OWN_SHARE(LargeDeletion, Synced, 0);
OWN_SHARE(LargeDeletion, Synced, 256);
OWN_SHARE(LargeDeletion, Together, 0);
OWN_SHARE(LargeDeletion, Together, 256);
OWN_SHARE(LargeDeletion, InTurn, 256);
OWN_SHARE(CompactedDeletion, InTurn, 256);

}  // namespace
}  // namespace kvorum::mvcc
