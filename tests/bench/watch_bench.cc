// Benchmarks the fan-out of events to the watches on one key.

#include <benchmark/benchmark.h>

#include "base/random.h"
#include "mvcc/watch/watchable_store.h"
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

}  // namespace
}  // namespace kvorum::mvcc
