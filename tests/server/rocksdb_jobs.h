#pragma once
// RocksDB flushes and compacts on real threads, even under a test that steps the member by hand.

#include <rocksdb/env.h>

#include <latch>
#include <memory>
#include <thread>

namespace kvorum::server {

// Returns when RocksDB has finished every flush and compaction that was scheduled before the call,
// for all databases of the process.
inline void WaitForRocksDbJobs() {
  rocksdb::Env& env = *rocksdb::Env::Default();
  using SharedLatch = std::shared_ptr<std::latch>;
  const auto arrive = [](void* argument) {
    const std::unique_ptr<SharedLatch> latch(static_cast<SharedLatch*>(argument));
    (*latch)->arrive_and_wait();
  };
  // Each pool is a FIFO queue, so it is drained once all of its threads are inside these jobs.
  for (const auto pool : {rocksdb::Env::HIGH, rocksdb::Env::LOW}) {
    const int threads = env.GetBackgroundThreads(pool);
    const auto all = std::make_shared<std::latch>(threads + 1);
    for (int i = 0; i < threads; ++i) env.Schedule(arrive, new SharedLatch(all), pool);
    all->arrive_and_wait();
  }
}

// Call this in each iteration of a loop that gives up after thousands of iterations, which take
// only milliseconds. It waits now and then, so that a slow thread cannot use them all up.
inline void YieldToRocksDb(int iteration) {
  constexpr int kIterationsPerWait = 1000;
  if (iteration % kIterationsPerWait == kIterationsPerWait - 1) {
    WaitForRocksDbJobs();
  } else {
    std::this_thread::yield();
  }
}

}  // namespace kvorum::server
