// Checks that the memory budgets hold when several threads use them. Also run this under
// ThreadSanitizer.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <deque>
#include <thread>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/transport/call_context.h"
#include "api/wire/message_budget.h"
#include "api/wire/response_budget.h"
#include "base/threads/notification.h"
#include "tests/testing/run_threads.h"

namespace kvorum::api {
namespace {

constexpr size_t kBudgetThreads = 8;

Detached NotifyWhenGranted(EventLoop* loop, ResponseBudget::Reservation* reservation,
                           Notification* done) {
  const EventLoop::Hold hold(loop);
  const bool granted = co_await reservation->Wait(loop, TimePoint::max());
  EXPECT_TRUE(granted);
  done->Notify();
}

TEST(BudgetConcurrencyTest, ThreadsCanTakeExactlyTheMessageBudget) {
  constexpr size_t kStep = 4 << 10;
  constexpr size_t kBytes = 32 << 20;
  MessageBudget budget(kBytes);
  std::atomic<size_t> taken = 0;
  const auto take_all = [&](size_t) {
    while (budget.Take(kStep)) taken += kStep;
  };
  RunThreads(kBudgetThreads, take_all);
  take_all(0);
  EXPECT_EQ(taken, kBytes);
  budget.GiveBack(kBytes);
  EXPECT_EQ(budget.taken(), 0u);
  EXPECT_FALSE(budget.scarce());
}

TEST(BudgetConcurrencyTest, ThreadsAreGrantedTheCapacityAndOneOverdraft) {
  constexpr int64_t kStep = 128 << 10;
  constexpr int64_t kCapacity = 64 << 20;
  ResponseBudget budget(kCapacity);
  std::array<ClientIdentity, kBudgetThreads> clients;
  std::array<std::deque<ResponseBudget::Reservation>, kBudgetThreads> reservations;
  RunThreads(kBudgetThreads, [&](size_t thread) {
    while (reservations[thread].emplace_back(&clients[thread]).Request(&budget, kStep)) {
    }
  });
  EXPECT_EQ(budget.held_bytes(), kCapacity + kStep);
  RunThreads(kBudgetThreads, [&](size_t thread) { reservations[thread].clear(); });
  EXPECT_EQ(budget.held_bytes(), 0);
}

// The budget switches between having waiters and having none. The test hangs if a release
// overlooks a waiter.
TEST(BudgetConcurrencyTest, EveryWaitingReservationIsGranted) {
  constexpr int64_t kCapacity = 4 << 20;
  constexpr int64_t kStep = kCapacity / 4;
  ResponseBudget budget(kCapacity);
  std::array<ClientIdentity, kBudgetThreads - 2> clients;
  std::atomic<int64_t> in_use = 0;
  EventLoop loop("loop-test");
  loop.Start();
  RunThreads(kBudgetThreads, [&](size_t thread) {
    for (int i = 0; i < 200; ++i) {
      ResponseBudget::Reservation reservation(&clients[thread % clients.size()]);
      if (!reservation.Request(&budget, kStep)) {
        Notification granted;
        NotifyWhenGranted(&loop, &reservation, &granted);
        granted.Wait();
      }
      EXPECT_LE(in_use += kStep, kCapacity + kStep);
      char* bytes = nullptr;
      const Slice slice = reservation.NewSlice(100, &bytes);
      if (i % 20 == 0) std::this_thread::yield();
      in_use -= kStep;
    }
  });
  loop.Finish();
  EXPECT_EQ(budget.held_bytes(), 0);
}

}  // namespace
}  // namespace kvorum::api
