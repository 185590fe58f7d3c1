// Compares gets on two threads of one process with gets in two processes, which share no writable
// memory. A ratio below 1 is the cost of the cache lines that the threads share.

#include <benchmark/benchmark.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <ctime>
#include <vector>

#include "api/wire/message_budget.h"
#include "server/apply/range.h"
#include "server/auth/simple_tokens.h"
#include "server/metrics.h"
#include "server/state/store_slot.h"
#include "tests/bench/bench_store.h"
#include "tests/testing/run_threads.h"

namespace kvorum::server {
namespace {

constexpr size_t kWorkers = 2;
constexpr size_t kGetsPerWorker = 500'000;

struct WorkerTimes {
  double wall_seconds = 0;
  double cpu_seconds = 0;
};
using RoundTimes = std::array<WorkerTimes, kWorkers>;

double SecondsOf(clockid_t clock) {
  timespec time = {};
  CHECK_EQ(clock_gettime(clock, &time), 0);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

// The objects that the event loops share when they serve an authenticated get.
class GetPath {
 public:
  explicit GetPath(int64_t keys) {
    for (int64_t n = 0; n < keys; ++n) {
      store_.Put(mvcc::BenchKey(n), std::string(256, 'v'));
      requests_.emplace_back().set_key(mvcc::BenchKey(n));
    }
    store_.Commit();
    slot_.Set(std::shared_ptr<mvcc::Store>(&*store_, [](mvcc::Store*) {}));
    tokens_.Assign({.username = "user"}, tokens_.NewPrefix(), Index(2), &token_);
  }

  WorkerTimes Run(size_t worker) {
    const WorkerTimes begin = {SecondsOf(CLOCK_MONOTONIC), SecondsOf(CLOCK_THREAD_CPUTIME_ID)};
    const size_t stride = worker == 0 ? 7919 : 104'729;
    for (size_t n = 0; n < kGetsPerWorker; ++n) Get(requests_[n * stride % requests_.size()]);
    return {SecondsOf(CLOCK_MONOTONIC) - begin.wall_seconds,
            SecondsOf(CLOCK_THREAD_CPUTIME_ID) - begin.cpu_seconds};
  }

 private:
  void Get(const etcdserverpb::RangeRequest& request) {
    constexpr size_t kCallBytes = 4 << 10;
    CHECK(calls_.Take(kCallBytes));
    RequestMeter meter(Operation::kRange);
    CHECK(tokens_.Find(token_, 1).has_value());
    std::optional<mvcc::RangeResult> found =
        slot_.GetReadable()->TryRangeInMemory({.key = request.key()}, StoreOptionsOf(request));
    CHECK(found.has_value());
    RangeResult result;
    FinishRange(request, *std::move(found), &result);
    CHECK_EQ(result.count, 1);
    CountRange(true, meter.elapsed());
    meter.Succeeded();
    calls_.GiveBack(kCallBytes);
  }

  mvcc::BenchStore store_;
  StoreSlot slot_;
  api::MessageBudget calls_{32 << 20};
  SimpleTokens tokens_{std::chrono::hours(1), &SystemClock()};
  std::string token_;
  std::vector<etcdserverpb::RangeRequest> requests_;
};

RoundTimes RunOnThreads(GetPath& path) {
  RoundTimes times;
  RunThreads(kWorkers, [&](size_t worker) { times[worker] = path.Run(worker); });
  return times;
}

// The children read only cached rows, so they do not need RocksDB's threads.
RoundTimes RunInProcesses(GetPath& path) {
  void* const memory =
      mmap(nullptr, sizeof(RoundTimes), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(memory != MAP_FAILED);
  RoundTimes& shared = *new (memory) RoundTimes();
  std::array<pid_t, kWorkers> children = {};
  for (size_t worker = 0; worker < kWorkers; ++worker) {
    children[worker] = fork();
    CHECK_GE(children[worker], 0);
    if (children[worker] != 0) continue;
    shared[worker] = path.Run(worker);
    _exit(0);
  }
  for (const pid_t child : children) {
    int status = 0;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
  }
  const RoundTimes times = shared;
  CHECK_EQ(munmap(memory, sizeof(RoundTimes)), 0);
  return times;
}

double GetsPerSecond(const RoundTimes& times, double WorkerTimes::* seconds) {
  double rate = 0;
  for (const WorkerTimes& worker : times) rate += kGetsPerWorker / (worker.*seconds);
  return rate;
}

// `ratio` is the throughput of the threads divided by that of the processes, and needs two idle
// CPUs. `cpu_ratio` is the same per second of CPU time.
void GetsOnTwoThreads(benchmark::State& state) {
  GetPath path(state.range(0));
  for (auto _ : state) {
    const RoundTimes threads = RunOnThreads(path);
    const RoundTimes processes = RunInProcesses(path);
    const auto ratio = [&](double WorkerTimes::* seconds) {
      return GetsPerSecond(threads, seconds) / GetsPerSecond(processes, seconds);
    };
    state.counters["gets_per_second"] = GetsPerSecond(threads, &WorkerTimes::wall_seconds);
    state.counters["ratio"] = ratio(&WorkerTimes::wall_seconds);
    state.counters["cpu_ratio"] = ratio(&WorkerTimes::cpu_seconds);
  }
}
BENCHMARK(GetsOnTwoThreads)
    ->ArgName("keys")
    ->Arg(1)
    ->Arg(10'000)
    ->Iterations(1)
    ->Repetitions(5)
    ->ReportAggregatesOnly()
    ->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace kvorum::server
