#include "api/grpc/queue.h"

#include <absl/synchronization/notification.h>
#include <absl/time/time.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "api/grpc/task.h"

namespace kvorum::api {
namespace {

using testing::ElementsAre;

struct PostedInBatch : std::suspend_always {
  void await_suspend(std::coroutine_handle<> self) const { queue->PostInBatch(self); }
  CallQueue* queue;
};

class CallQueueTest : public testing::Test {
 protected:
  void SetUp() override { queue_.Start(); }

  // Adds its name when it goes on, and whether it was time.
  Detached AwaitAlarm(std::string name, Alarm* alarm, TimePoint time) {
    const CallQueue::Hold hold(&queue_);
    const bool rang = co_await Ring(alarm, &queue_, time);
    resumed_.push_back(name + (rang ? " rang" : " was cancelled"));
  }
  // While there is always something else to do.
  Detached Busy(const absl::Notification* stop) {
    const CallQueue::Hold hold(&queue_);
    while (!stop->HasBeenNotified()) co_await queue_.Switch();
  }
  Detached Notify(absl::Notification* done, TimePoint time) {
    const CallQueue::Hold hold(&queue_);
    Alarm alarm;
    co_await Ring(&alarm, &queue_, time);
    done->Notify();
  }
  Detached NotifyInBatch(absl::Notification* done) {
    const CallQueue::Hold hold(&queue_);
    const PostedInBatch posted = {{}, &queue_};
    co_await posted;
    done->Notify();
  }

  CallQueue queue_{{"queue-test", 0}};
  std::vector<std::string> resumed_;  // the queue's thread's
};

TEST_F(CallQueueTest, AlarmsRingInTheOrderOfTheirTimes) {
  const TimePoint now = SystemClock().Now();
  Alarm first;
  Alarm second;
  Alarm never;
  AwaitAlarm("second", &second, now + std::chrono::milliseconds(20));
  AwaitAlarm("first", &first, now + std::chrono::milliseconds(5));
  AwaitAlarm("never", &never, TimePoint::max());
  absl::Notification late;
  Notify(&late, now + std::chrono::milliseconds(25));
  late.WaitForNotification();
  never.Cancel();
  queue_.Finish();
  EXPECT_THAT(resumed_, ElementsAre("first rang", "second rang", "never was cancelled"));
  EXPECT_GE(SystemClock().Now(), now + std::chrono::milliseconds(25));
}

// The queue's thread sleeps for good between two of them.
TEST_F(CallQueueTest, AnAlarmOfAnotherThreadWakesAnIdleQueue) {
  for (int i = 0; i < 100; ++i) {
    absl::Notification done;
    Notify(&done, SystemClock().Now() + std::chrono::milliseconds(1));
    ASSERT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "alarm " << i;
  }
  queue_.Finish();
}

TEST_F(CallQueueTest, AlarmsRingThoughTheQueueIsNeverIdle) {
  absl::Notification done;
  Busy(&done);
  Notify(&done, SystemClock().Now() + std::chrono::milliseconds(5));
  done.WaitForNotification();
  queue_.Finish();
}

TEST_F(CallQueueTest, IsIdleOnceItsCoroutinesAreGone) {
  absl::Notification stop;
  Busy(&stop);
  EXPECT_FALSE(queue_.AwaitIdle(std::chrono::milliseconds(1)));
  stop.Notify();
  EXPECT_TRUE(queue_.AwaitIdle(std::chrono::seconds(30)));
  queue_.Finish();
}

TEST(CallQueueLifeTest, EndsWithoutHavingStarted) {
  CallQueue queue({"queue-test", 0});
  queue.Finish();
}

TEST_F(CallQueueTest, APostInABatchRunsOnceThatIsFlushedOrAtOnceWithoutOne) {
  for (int i = 0; i < 200; ++i) {
    std::optional<WakeupBatch> batch;
    if (i % 2 == 0) batch.emplace();
    absl::Notification done;
    NotifyInBatch(&done);
    batch.reset();
    ASSERT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "post " << i;
  }
  queue_.Finish();
}

class CallQueueStandInTest : public testing::Test {
 protected:
  void SetUp() override { queue_.Start(); }
  void TearDown() override { queue_.Finish(); }

  // Has `work` done by a coroutine of a batch. True: on this thread.
  bool RunInBatch(
      Help help, const std::function<void()>& work = [] {}) {
    std::thread::id thread;
    absl::Notification done;
    const std::function<void()> all = [&] {
      work();
      thread = std::this_thread::get_id();
    };
    {
      const WakeupBatch batch(help);
      InBatch(&all, &done);
    }
    done.WaitForNotification();
    return thread == std::this_thread::get_id();
  }
  Detached InBatch(const std::function<void()>* work, absl::Notification* done) {
    const CallQueue::Hold hold(&queue_);
    const PostedInBatch posted = {{}, &queue_};
    co_await posted;
    (*work)();
    done->Notify();
  }
  Detached CountOnQueue() {
    const CallQueue::Hold hold(&queue_);
    co_await queue_.Switch();
    ++counted_;
  }

  CallQueue queue_{{.thread_name = "queue-test", .stand_in = true}};
  std::atomic<int> counted_ = 0;
};

TEST_F(CallQueueStandInTest, OnlyAThreadThatOffersItStandsIn) {
  for (int stood_in = 0; stood_in < 20;) {
    EXPECT_FALSE(RunInBatch(Help::kNone));
    if (RunInBatch(Help::kWithoutBlocking)) ++stood_in;
  }
}

// The stand-in itself wakes the queue's thread, and then gives it the processor.
TEST_F(CallQueueStandInTest, TheQueuesThreadWaitsForItsStandIn) {
  int posted = 0;
  const std::function<void()> post = [&] {
    CountOnQueue();
    std::this_thread::yield();
    EXPECT_EQ(counted_, posted++);
  };
  for (int stood_in = 0; stood_in < 200;) {
    if (RunInBatch(Help::kWithoutBlocking, post)) ++stood_in;
    while (counted_ < posted) std::this_thread::yield();
  }
}

}  // namespace
}  // namespace kvorum::api
