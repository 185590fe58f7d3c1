#include "tests/sim/scheduler/seeded_scheduler.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <thread>

#include "base/threads/bounded_queue.h"
#include "base/threads/notification.h"
#include "base/threads/worker_pool.h"

namespace kvorum::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class SeededSchedulerTest : public testing::Test {
 protected:
  Trace trace_;
  SeededScheduler scheduler_{1, &trace_};
};

// Returns the order in which three tasks run, followed by random bytes from the kernel.
std::string OrderAndEntropy(uint64_t seed) {
  Trace trace;
  SeededScheduler scheduler(seed, &trace);
  std::string result;
  const Status status = scheduler.Run([&] {
    for (const char c : {'a', 'b', 'c'}) scheduler.world().Post("task", [&, c] { result += c; });
    scheduler.Sleep(seconds(1));
    result += SecretBytes(8);
  });
  EXPECT_TRUE(status.ok());
  return result;
}

TEST_F(SeededSchedulerTest, TheSeedAloneDecidesOrderAndEntropy) {
  std::set<std::string> orders;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    EXPECT_EQ(OrderAndEntropy(seed), OrderAndEntropy(seed));
    orders.insert(OrderAndEntropy(seed).substr(0, 3));
  }
  EXPECT_EQ(orders.size(), 6u);
}

TEST_F(SeededSchedulerTest, TimeoutsFollowTheDriftingClockOfTheProcess) {
  Duration local{0};
  Duration real{0};
  const Status status = scheduler_.Run([&] {
    scheduler_.NewProcess("fast", /*drift_ppm=*/250'000).Post("wait", [&] {
      const TimePoint began = SystemClock().Now();
      EXPECT_FALSE(Notification().WaitFor(seconds(100)));
      local = SystemClock().Now() - began;
      real = scheduler_.Now();
    });
    scheduler_.Sleep(seconds(200));
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(local / seconds(1), 100);
  EXPECT_EQ(real / seconds(1), 80);
}

TEST_F(SeededSchedulerTest, APausedProcessRunsLateAndAKilledOneNever) {
  Duration ran_at{0};
  bool survived = false;
  const Status status = scheduler_.Run([&] {
    Process& process = scheduler_.NewProcess("victim", 0);
    process.Pause(seconds(5));
    process.After(seconds(7), "later", [&] { survived = true; });
    process.Post("kill", [&] {
      ran_at = scheduler_.Now();
      process.Kill();
      survived = true;
    });
    scheduler_.Sleep(seconds(10));
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(ran_at / seconds(1), 5);
  EXPECT_FALSE(survived);
}

TEST_F(SeededSchedulerTest, APausedThreadRunsLateAndTheOthersOnTime) {
  Duration paused_ran_at{0};
  Duration other_ran_at{0};
  const Status status = scheduler_.Run([&] {
    Process& process = scheduler_.NewProcess("victim", 0);
    process.PauseThread("paused", seconds(5));
    process.After(seconds(1), "paused", [&] { paused_ran_at = scheduler_.Now(); });
    process.After(seconds(1), "other", [&] { other_ran_at = scheduler_.Now(); });
    scheduler_.Sleep(seconds(10));
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(paused_ran_at / seconds(1), 5);
  EXPECT_EQ(other_ran_at / seconds(1), 1);
}

TEST_F(SeededSchedulerTest, APoolRunsItsWorkAsTasksAndStopWaitsForThem) {
  int finished = 0;
  const Status status = scheduler_.Run([&] {
    WorkerPool pool(/*queue_length=*/2);
    pool.Start(1);
    const auto work = [&] {
      scheduler_.Sleep(seconds(1));
      ++finished;
    };
    EXPECT_TRUE(pool.Run(work) && pool.Run(work));
    EXPECT_FALSE(pool.Run(work));
    pool.Stop();
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(finished, 2);
}

TEST_F(SeededSchedulerTest, EachTaskHasItsOwnWakeupBatchAndRunsIdleConsumersInline) {
  std::string handled_by;
  BoundedQueue<int> queue(
      1, {.max_items = 1, .handle = [&](const auto&) { handled_by = scheduler_.task_name(); }});
  const Status status = scheduler_.Run([&] {
    scheduler_.world().Post("consumer", [&] {
      const WakeupBatch batch;
      queue.PopAll();
    });
    WakeupBatch batch;
    scheduler_.Sleep(milliseconds(1));
    queue.Push(1, 1, Wakeup::kMayWait);
    batch.Flush();
  });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(handled_by, "main");
}

TEST_F(SeededSchedulerTest, ADeadlockFailsTheRun) {
  const Status status = scheduler_.Run([] { Notification().Wait(); });
  EXPECT_EQ(status.message(), "deadlock: every task is blocked without a timeout");
}

TEST_F(SeededSchedulerTest, AnOsThreadFailsTheRun) {
  const Status status = scheduler_.Run([] { std::thread([] {}).join(); });
  EXPECT_EQ(status.message(), "a task has started an OS thread");
}

}  // namespace
}  // namespace kvorum::sim
