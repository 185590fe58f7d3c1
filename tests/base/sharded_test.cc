// Tests the sharded primitives with more threads than shards. Also run this under ThreadSanitizer.
#include "base/sharded.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <atomic>
#include <set>
#include <thread>

#include "base/metrics/metrics.h"
#include "base/sharded_counter.h"
#include "base/threads/sharded_mutex.h"
#include "tests/testing/run_threads.h"

namespace kvorum {
namespace {

// Some of these threads share a shard.
constexpr size_t kCrowd = kShards + 6;

TEST(ShardedTest, ConsecutiveThreadsGetDifferentShards) {
  std::set<size_t> shards;
  for (size_t i = 0; i < kShards; ++i) {
    std::thread([&shards] {
      const size_t shard = ThisShard();
      EXPECT_EQ(ThisShard(), shard);
      EXPECT_LT(shard, ShardsInUse());
      shards.insert(shard);
    }).join();
  }
  EXPECT_EQ(shards.size(), kShards);
}

TEST(ShardedTest, ShardsHaveTheirOwnCacheLines) {
  const Sharded<char> bytes;
  std::set<uintptr_t> lines;
  for (size_t i = 0; i < kShards; ++i) {
    lines.insert(reinterpret_cast<uintptr_t>(&bytes[i]) / kCacheLineBytes);
  }
  EXPECT_EQ(lines.size(), kShards);
}

TEST(ShardedPtrTest, CopiesOnOtherThreadsUseAnotherCountAndKeepTheObjectAlive) {
  ShardedPtr<int> pointer(std::make_shared<int>(7));
  const std::weak_ptr<int> weak = pointer.weak();
  std::shared_ptr<int> first;
  std::shared_ptr<int> second;
  std::thread([&] { first = pointer.local(); }).join();
  std::thread([&] { second = pointer.local(); }).join();
  pointer = ShardedPtr<int>();
  EXPECT_EQ(first.use_count(), 1);
  first.reset();
  EXPECT_FALSE(weak.expired());
  EXPECT_EQ(*second, 7);
  second.reset();
  EXPECT_TRUE(weak.expired());
}

TEST(ShardedCounterTest, ComparesExactlyAlthoughNoShardHasReported) {
  ShardedCounter counter(1 << 20);
  RunThreads(kCrowd, [&](size_t) { counter.Add(100); });
  const auto total = static_cast<int64_t>(100 * kCrowd);
  EXPECT_EQ(counter.Sum(), total);
  EXPECT_TRUE(counter.Exceeds(total - 1));
  EXPECT_FALSE(counter.Exceeds(total));
  counter.Add(-total);
  EXPECT_FALSE(counter.Exceeds(0));
}

TEST(ShardedCounterTest, TheUpperBoundStaysCloseToTheAmount) {
  constexpr int64_t kLimit = 1 << 20;
  ShardedCounter counter(kLimit);
  for (const int64_t step : {1000, 3000, -500, -3500}) {
    RunThreads(kCrowd, [&](size_t) {
      for (int i = 0; i < 10; ++i) counter.Add(step);
    });
    EXPECT_GE(counter.UpperBound(), counter.Sum());
    EXPECT_LE(counter.UpperBound(), counter.Sum() + kLimit / 2);
  }
  EXPECT_EQ(counter.Sum(), 0);
}

TEST(ShardedCounterTest, ConcurrentThreadsDoNotPassALimitTogether) {
  constexpr int64_t kLimit = 100'000;
  constexpr int64_t kStep = 100;
  ShardedCounter counter(kLimit);
  std::atomic<int64_t> taken = 0;
  const auto take_all = [&](size_t) {
    for (counter.Add(kStep); !counter.Exceeds(kLimit); counter.Add(kStep)) taken += kStep;
    counter.Add(-kStep);
  };
  RunThreads(kCrowd, take_all);
  EXPECT_LE(taken, kLimit);
  take_all(0);
  EXPECT_EQ(taken, kLimit);
}

TEST(ShardedCounterTest, TheSumIsNotTooLowWhileAmountsMoveBetweenThreads) {
  ShardedCounter counter(1 << 20);
  std::atomic<int> removable = 0;
  RunThreads(4, [&](size_t thread) {
    for (int i = 0; i < 20'000; ++i) {
      if (thread % 2 == 0) {
        counter.Add(1);
        ++removable;
      } else {
        counter.Add(-removable.exchange(0));
      }
      ASSERT_GE(counter.Sum(), 0);
    }
  });
  EXPECT_EQ(counter.Sum(), removable);
}

TEST(ShardedMetricsTest, NoUpdateIsLost) {
  metrics::Registry registry;
  metrics::Counter& counter = registry.AddCounter("a_total", "A.");
  metrics::ShardedGauge& gauge = registry.AddShardedGauge("b", "B.");
  metrics::Histogram& histogram = registry.AddHistogram("c", "C.", {1});
  RunThreads(kCrowd, [&](size_t thread) {
    for (int i = 0; i < 100; ++i) {
      counter.Add();
      gauge.Add(thread % 2 == 0 ? 3 : -1);
      histogram.Observe(thread % 2 == 0 ? 0.5 : 1.5);
    }
    EXPECT_FALSE(registry.Text().empty());
  });
  static_assert(kCrowd == 70);
  EXPECT_EQ(registry.Text(),
            "# HELP a_total A.\n# TYPE a_total counter\na_total 7000\n"
            "# HELP b B.\n# TYPE b gauge\nb 7000\n"
            "# HELP c C.\n# TYPE c histogram\n"
            "c_bucket{le=\"1\"} 3500\nc_bucket{le=\"+Inf\"} 7000\nc_sum 7000\nc_count 7000\n");
}

// This test hangs if readers exclude each other.
TEST(ShardedMutexTest, ReadersHoldTheLockTogether) {
  ShardedMutex mutex;
  std::atomic<size_t> inside = 0;
  absl::Notification all_inside;
  RunThreads(kCrowd, [&](size_t) {
    ShardedReaderLock lock(&mutex);
    if (++inside == kCrowd) all_inside.Notify();
    all_inside.WaitForNotification();
  });
}

// The holders yield, so that the other side goes to sleep. A lost wakeup makes the test hang.
TEST(ShardedMutexTest, AWriterExcludesReadersAndWriters) {
  constexpr int kRounds = 2000;
  constexpr int kRoundsPerYield = 500;
  for (const size_t threads : {size_t{4}, kCrowd}) {
    ShardedMutex mutex;
    size_t left = 0;
    size_t right = 0;
    const auto pause = [](int round) {
      std::atomic_signal_fence(std::memory_order_seq_cst);
      if (round % kRoundsPerYield == 0) std::this_thread::yield();
    };
    RunThreads(threads, [&](size_t thread) {
      for (int round = 0; round < kRounds; ++round) {
        if (thread < 2) {
          ShardedWriterLock lock(&mutex);
          ++left;
          pause(round);
          ++right;
        } else {
          ShardedReaderLock lock(&mutex);
          const size_t seen = left;
          pause(round);
          ASSERT_EQ(right, seen);
        }
      }
    });
    EXPECT_EQ(right, size_t{2 * kRounds});
  }
}

// This test hangs if the writer starves.
TEST(ShardedMutexTest, AWriterProceedsAmongContinuousReaders) {
  ShardedMutex mutex;
  int writes = 0;
  std::atomic<int> reads = 0;
  RunThreads(4, [&](size_t thread) {
    while (thread == 0 && reads < 1000) std::this_thread::yield();
    for (bool done = false; !done;) {
      if (thread == 0) {
        ShardedWriterLock lock(&mutex);
        done = ++writes == 1000;
      } else {
        ShardedReaderLock lock(&mutex);
        done = writes == 1000;
        ++reads;
      }
    }
  });
}

}  // namespace
}  // namespace kvorum
