#include "base/threads/cond_var.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>
#include <vector>

#include "base/threads/notification.h"

namespace kvorum {
namespace {

TEST(CondVarTest, ReturnsFalseOnlyAfterTheDeadline) {
  absl::Mutex mutex;
  CondVar changed;
  absl::MutexLock lock(&mutex);
  EXPECT_FALSE(changed.WaitUntil(mutex, TimePoint::min()));
  const TimePoint deadline = SystemClock().Now() + std::chrono::milliseconds(20);
  int wakeups = 0;
  while (changed.WaitUntil(mutex, deadline)) ++wakeups;
  EXPECT_GE(SystemClock().Now(), deadline);
  EXPECT_LT(wakeups, 10) << "it must block, not spin";
}

// The threads take turns, so one lost wakeup makes the test hang.
TEST(CondVarTest, LosesNoSignalSentAfterTheUnlock) {
  constexpr int kThreads = 3;
  constexpr int kTurns = 3000;
  absl::Mutex mutex;
  CondVar changed;
  int turn = 0;
  std::vector<std::thread> threads;
  for (int first = 0; first < kThreads; ++first) {
    threads.emplace_back([&, first] {
      for (int mine = first; mine < kTurns; mine += kThreads) {
        {
          absl::MutexLock lock(&mutex);
          while (turn != mine) changed.Wait(mutex);
          ++turn;
        }
        changed.SignalAll();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(turn, kTurns);
}

TEST(NotificationTest, TimesOutUntilNotified) {
  Notification event;
  EXPECT_FALSE(event.WaitFor(std::chrono::milliseconds(1)));
  EXPECT_FALSE(event.WaitFor(std::chrono::seconds(-1)));
  std::thread notifier([&] { event.Notify(); });
  EXPECT_TRUE(event.WaitFor(Duration::max()));
  notifier.join();
  event.Notify();
  EXPECT_TRUE(event.WaitUntil(TimePoint::min()));
}

}  // namespace
}  // namespace kvorum
