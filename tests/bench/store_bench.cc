// Benchmarks the MVCC store's writes, as the apply stage performs them, and its range reads.

#include <benchmark/benchmark.h>

#include "base/sharded.h"
#include "tests/bench/bench_store.h"
#include "tests/testing/run_threads.h"

namespace kvorum::mvcc {
namespace {

// Commits a batch of Raft entries at once, as happens under load.
void ApplyPuts(benchmark::State& state) {
  BenchStore store;
  const std::string value(256, 'v');
  int64_t puts = 0;
  for (auto _ : state) {
    for (int64_t i = 0; i < state.range(0); ++i) store.Put(BenchKey(puts++ % 100'000), value);
    store.Commit();
  }
  state.SetItemsProcessed(puts);
}
BENCHMARK(ApplyPuts)->Arg(1)->Arg(10)->Arg(100);

// A writer visits every shard of the store's lock that a thread has used. The process keeps these
// shards, so ApplyPuts must run first.
void ApplyPutsWithAllShards(benchmark::State& state) {
  RunThreads(kShards, [](size_t) { ThisShard(); });
  ApplyPuts(state);
}
BENCHMARK(ApplyPutsWithAllShards)->Arg(1)->Arg(10)->Arg(100);

// Benchmarks range reads with a limit, on a store with 100,000 keys in memory.
void List(benchmark::State& state) {
  BenchStore store;
  for (int64_t n = 0; n < 100'000; ++n) {
    store.Put(BenchKey(n), "value");
    if (n % 1000 == 999) store.Commit();
  }
  const std::string first = BenchKey(50'000);
  int64_t rows = 0;
  for (auto _ : state) {
    const auto page = store->Range({first, std::string_view("\0", 1)}, {.limit = state.range(0)});
    CHECK_OK(page.status());
    rows += std::ssize(page->rows);
  }
  state.SetItemsProcessed(rows);
}
BENCHMARK(List)->Arg(1)->Arg(500)->Arg(10'000);

}  // namespace
}  // namespace kvorum::mvcc
