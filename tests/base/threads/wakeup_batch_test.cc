#include "base/threads/wakeup_batch.h"

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "base/threads/bounded_queue.h"

namespace kvorum {
namespace {

struct CountingTarget final : public WakeupBatch::Target {
  void WakeIfFilled(InlinePolicy) override { ++woken; }
  int woken = 0;
};

TEST(WakeupBatchTest, CoalescesWakeupsPerTarget) {
  CountingTarget first, second;
  WakeupBatch batch;
  EXPECT_TRUE(batch.empty());
  EXPECT_TRUE(WakeupBatch::Add(&first));
  EXPECT_TRUE(WakeupBatch::Add(&second));
  EXPECT_TRUE(WakeupBatch::Add(&first));
  EXPECT_FALSE(batch.empty());
  EXPECT_EQ(first.woken, 0);
  batch.Flush();
  EXPECT_TRUE(batch.empty());
  batch.Flush();
  EXPECT_EQ(first.woken, 1);
  EXPECT_EQ(second.woken, 1);
}

TEST(WakeupBatchTest, DestructorWakesPendingTargets) {
  CountingTarget target;
  {
    WakeupBatch batch;
    EXPECT_TRUE(WakeupBatch::Add(&target));
  }
  EXPECT_EQ(target.woken, 1);
}

TEST(WakeupBatchTest, DefersNothingWithoutABatch) {
  CountingTarget target;
  EXPECT_FALSE(WakeupBatch::Add(&target));
  {
    WakeupBatch batch;
  }
  EXPECT_FALSE(WakeupBatch::Add(&target));
  WakeupBatch batch;
  std::thread([&] { EXPECT_FALSE(WakeupBatch::Add(&target)); }).join();
}

// This test hangs if an immediate push after a deferred one does not wake the consumer.
TEST(WakeupBatchTest, FirstNonDeferrablePushWakesTheConsumer) {
  BoundedQueue<int> queue(10);
  int taken = 0;
  std::thread consumer([&] {
    while (taken < 2) taken += static_cast<int>(queue.PopAll().size());
  });
  {
    WakeupBatch batch;
    EXPECT_TRUE(queue.TryPush(1, 1, Wakeup::kMayWait));
    EXPECT_TRUE(queue.TryPush(2));
    consumer.join();
  }
}

TEST(WakeupBatchTest, ConsumerIsWokenByTheFlush) {
  BoundedQueue<int> queue(10);
  std::thread consumer([&] {
    while (queue.PopAll().empty()) {
    }
  });
  WakeupBatch batch;
  EXPECT_TRUE(queue.TryPush(1, 1, Wakeup::kMayWait));
  batch.Flush();
  consumer.join();
}

TEST(WakeupBatchTest, PushWithoutABatchAlwaysWakesTheConsumer) {
  BoundedQueue<int> queue(10);
  std::thread consumer([&] {
    while (queue.PopAll().empty()) {
    }
  });
  EXPECT_TRUE(queue.TryPush(1, 1, Wakeup::kMayWait));
  consumer.join();
}

TEST(WakeupBatchTest, ATargetThatAddsItselfDuringTheFlushIsWokenAgain) {
  struct Twice final : public WakeupBatch::Target {
    void WakeIfFilled(InlinePolicy) override {
      if (++woken == 1) WakeupBatch::Add(this);
    }
    int woken = 0;
  } target;
  WakeupBatch batch;
  WakeupBatch::Add(&target);
  batch.Flush();
  EXPECT_EQ(target.woken, 2);
}

TEST(WakeupBatchTest, LastTargetRunsAfterTargetsAddedDuringTheFlush) {
  struct Doing final : public WakeupBatch::Target {
    void WakeIfFilled(InlinePolicy) override { work(); }
    std::function<void()> work;
  } first, second, last;
  std::string order;
  first.work = [&] { order += WakeupBatch::Add(&second) ? "first " : "no batch "; };
  second.work = [&] { order += "second "; };
  last.work = [&] { order += "last"; };
  EXPECT_FALSE(WakeupBatch::AddLast(&last));
  {
    const WakeupBatch batch;
    EXPECT_TRUE(WakeupBatch::AddLast(&last));
    WakeupBatch::Add(&first);
  }
  EXPECT_EQ(order, "first second last");
}

TEST(WakeupBatchTest, BusyConsumerIsNotRunInline) {
  BoundedQueue<int> queue(10, {.max_items = 1, .handle = [](const auto&) { ADD_FAILURE(); }});
  WakeupBatch batch;
  queue.Push(1, 1, Wakeup::kMayWait);
  batch.Flush();
  EXPECT_EQ(queue.PopAll().size(), 1);
}

TEST(WakeupBatchTest, BlockingConsumerRunsInlineOnlyOnAThreadThatMayBlock) {
  int ran_inline = 0;
  std::atomic<size_t> handled = 0;
  BoundedQueue<int> queue(10,
                          {.max_items = 1, .needs = InlinePolicy::kAny, .handle = [&](const auto&) {
                             ++ran_inline;
                             ++handled;
                           }});
  std::thread consumer([&] {
    while (!queue.closed()) handled += queue.PopAll().size();
  });
  const auto push = [&](InlinePolicy policy) {
    const size_t before = handled;
    WakeupBatch batch(policy);
    queue.Push(0, 1, Wakeup::kMayWait);
    batch.Flush();
    while (handled == before) std::this_thread::yield();
  };
  while (ran_inline < 20) {
    const int before = ran_inline;
    push(InlinePolicy::kWithoutBlocking);
    EXPECT_EQ(ran_inline, before);
    push(InlinePolicy::kAny);
  }
  queue.Close();
  consumer.join();
}

TEST(WakeupBatchTest, ConsumerAndInlineRunsAlternateInOrder) {
  int pushed = 0;
  int ran_inline = 0;
  std::atomic<int> handled = 0;
  const auto handle = [&](const std::vector<int>& items) {
    for (const int item : items) EXPECT_EQ(item, handled++);
  };
  BoundedQueue<int> queue(10, {.max_items = 1, .handle = [&](const std::vector<int>& items) {
                                 ++ran_inline;
                                 queue.Push(pushed++);
                                 std::this_thread::yield();
                                 handle(items);
                               }});
  std::thread consumer([&] {
    while (!queue.closed()) handle(queue.PopAll());
  });
  WakeupBatch batch;
  while (ran_inline < 200) {
    queue.Push(pushed++, 1, Wakeup::kMayWait);
    batch.Flush();
    while (handled < pushed) std::this_thread::yield();
  }
  queue.Close();
  consumer.join();
}

}  // namespace
}  // namespace kvorum
