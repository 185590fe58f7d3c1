// Benchmarks the key index at various sizes. No operation may grow faster than O(log n).

#include <benchmark/benchmark.h>

#include "base/random.h"
#include "mvcc/index/tree_index.h"
#include "tests/bench/bench_store.h"

namespace kvorum::mvcc {
namespace {

IndexPut PutAt(int64_t revision) {
  return {.revision = {Revision(revision), 0},
          .created = Revision(revision),
          .version = 1,
          .lease = LeaseId(0),
          .row_bytes = 300};
}

class IndexBench : public benchmark::Fixture {
 public:
  void SetUp(benchmark::State& state) override {
    keys_ = static_cast<uint64_t>(state.range(0));
    index_ = std::make_unique<TreeIndex>();
    for (int64_t n = 0; n < state.range(0); ++n) index_->Put(BenchKey(n), PutAt(n + 2));
  }
  void TearDown(benchmark::State&) override { index_.reset(); }

 protected:
  std::string AnyKey() { return BenchKey(static_cast<int64_t>(random_->Uniform(keys_))); }

  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  uint64_t keys_ = 0;
  std::unique_ptr<TreeIndex> index_;
};

BENCHMARK_DEFINE_F(IndexBench, Find)(benchmark::State& state) {
  for (auto _ : state) benchmark::DoNotOptimize(index_->Find(AnyKey()));
}
BENCHMARK_REGISTER_F(IndexBench, Find)->RangeMultiplier(10)->Range(10'000, 10'000'000);

BENCHMARK_DEFINE_F(IndexBench, CountLive)(benchmark::State& state) {
  for (auto _ : state) {
    const std::string first = AnyKey();
    const std::string end = AnyKey();
    benchmark::DoNotOptimize(index_->CountLive({first, end}));
  }
}
BENCHMARK_REGISTER_F(IndexBench, CountLive)->RangeMultiplier(10)->Range(10'000, 10'000'000);

}  // namespace
}  // namespace kvorum::mvcc
