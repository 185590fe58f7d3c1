#include "base/threads/worker_pool.h"

#include <absl/synchronization/blocking_counter.h>
#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <thread>

#include "base/metrics/metrics.h"
#include "tests/testing/no_more_threads.h"

namespace kvorum {
namespace {

uint64_t PoolThreadFailures() {
  return metrics::Default().AddCounter("kvorum_pool_thread_start_failures_total", "").value();
}

TEST(WorkerPoolTest, StartsAThreadForEachWaitingItemUpToItsLimit) {
  constexpr size_t kLimit = 4;
  absl::Notification release;
  absl::BlockingCounter running(kLimit);
  WorkerPool pool;
  pool.Start(kLimit);
  EXPECT_EQ(pool.thread_count(), 1u);
  for (size_t items = 1; items <= kLimit; ++items) {
    EXPECT_TRUE(pool.Run([&] {
      running.DecrementCount();
      release.WaitForNotification();
    }));
    EXPECT_EQ(pool.thread_count(), items);
  }
  running.Wait();
  bool ran = false;
  EXPECT_TRUE(pool.Run([&] { ran = true; }));
  EXPECT_EQ(pool.thread_count(), kLimit);
  release.Notify();
  pool.Stop();
  EXPECT_TRUE(ran);
}

// A thread counts as busy until shortly after its work has returned, so a few extra may start.
TEST(WorkerPoolTest, ReusesIdleThreads) {
  constexpr size_t kItems = 200;
  WorkerPool pool;
  pool.Start(kItems);
  for (size_t i = 0; i < kItems; ++i) {
    absl::Notification done;
    ASSERT_TRUE(pool.Run([&] { done.Notify(); }));
    done.WaitForNotification();
  }
  EXPECT_LT(pool.thread_count(), kItems / 2);
}

TEST(WorkerPoolTest, ExistingThreadsDoTheWorkAtTheThreadLimit) {
  absl::Notification release;
  std::atomic<int> done = 0;
  WorkerPool pool;
  pool.Start(8);
  const uint64_t failures = PoolThreadFailures();
  const NoMoreThreads full;
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(pool.Run([&] {
      release.WaitForNotification();
      ++done;
    }));
  }
  EXPECT_EQ(pool.thread_count(), 1u);
  EXPECT_GT(PoolThreadFailures(), failures);
  release.Notify();
  pool.Stop();
  EXPECT_EQ(done, 20);
}

TEST(WorkerPoolTest, RejectsWorkUntilItsFirstThreadCanStart) {
  int done = 0;
  WorkerPool pool;
  {
    const NoMoreThreads full;
    pool.Start(2);
    EXPECT_FALSE(pool.Run([&] { ++done; }));
  }
  EXPECT_TRUE(pool.Run([&] { ++done; }));
  pool.Stop();
  EXPECT_EQ(done, 1);
}

// Such a thread would serve clients at low priority for the rest of its life.
TEST(WorkerPoolTest, LowPriorityWorkerDoesNotStartThreads) {
  absl::Notification release;
  const auto block = [&] { release.WaitForNotification(); };
  WorkerPool clients;
  clients.Start(8);
  EXPECT_TRUE(clients.Run(block));
  WorkerPool backups;
  backups.Start(1, {.low_priority = true});
  EXPECT_TRUE(backups.Run([&] { EXPECT_TRUE(clients.Run(block)); }));
  backups.Stop();
  EXPECT_EQ(clients.thread_count(), 1u);
  // The next caller also starts the missing thread, so that its own work does not wait.
  EXPECT_TRUE(clients.Run(block));
  EXPECT_EQ(clients.thread_count(), 3u);
  release.Notify();
}

TEST(WorkerPoolTest, RejectsWorkWhenFullOrNotRunning) {
  absl::Notification started;
  absl::Notification release;
  WorkerPool pool(/*queue_length=*/1);
  EXPECT_FALSE(pool.Run([] {}));
  pool.Start(1);
  EXPECT_TRUE(pool.Run([&] {
    started.Notify();
    release.WaitForNotification();
  }));
  started.WaitForNotification();
  EXPECT_TRUE(pool.Run([] {}));
  EXPECT_FALSE(pool.Run([] {}));
  release.Notify();
  pool.Stop();
  EXPECT_FALSE(pool.Run([] {}));
}

TEST(WorkerPoolTest, EnsureThreadReportsTheThreadLimit) {
  WorkerPool pool;
  pool.Start(2, {.lifetime = WorkerPool::Lifetime::kDetached});
  EXPECT_EQ(pool.thread_count(), 0u);
  {
    const NoMoreThreads full;
    EXPECT_TRUE(absl::IsResourceExhausted(pool.EnsureThread()));
  }
  EXPECT_TRUE(pool.EnsureThread().ok());
  EXPECT_TRUE(pool.EnsureThread().ok());
  EXPECT_EQ(pool.thread_count(), 1u);
}

TEST(WorkerPoolTest, DetachedThreadsFinishTheQueueAfterThePoolIsDestroyed) {
  for (const auto lifetime : {WorkerPool::Lifetime::kDetached, WorkerPool::Lifetime::kTransient}) {
    const auto release = std::make_shared<absl::Notification>();
    const auto done = std::make_shared<absl::Notification>();
    {
      WorkerPool pool;
      pool.Start(1, {.lifetime = lifetime});
      ASSERT_TRUE(pool.Run([release] { release->WaitForNotification(); }));
      ASSERT_TRUE(pool.Run([done] { done->Notify(); }));
    }
    EXPECT_FALSE(done->HasBeenNotified());
    release->Notify();
    done->WaitForNotification();
  }
}

TEST(WorkerPoolTest, TransientThreadsExitWhenIdleAndStartAgain) {
  WorkerPool pool;
  pool.Start(4, {.lifetime = WorkerPool::Lifetime::kTransient});
  std::atomic<int> done = 0;
  for (int round = 1; round <= 3; ++round) {
    ASSERT_TRUE(pool.Run([&] { ++done; }));
    while (pool.thread_count() > 0) std::this_thread::yield();
    EXPECT_EQ(done, round);
  }
}

}  // namespace
}  // namespace kvorum
