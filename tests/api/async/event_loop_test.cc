#include "api/async/event_loop.h"

#include <absl/synchronization/notification.h>
#include <absl/time/time.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "api/async/task.h"

namespace kvorum::api {
namespace {

using testing::ElementsAre;

struct PostedInBatch : std::suspend_always {
  void await_suspend(std::coroutine_handle<> self) const { queue->PostInBatch(self); }
  CallQueue* queue;
};

Detached NotifyAfter(CallQueue* queue, Duration delay, absl::Notification* done) {
  const CallQueue::Hold hold(queue);
  Alarm alarm;
  co_await Ring(&alarm, queue, SystemClock().Now() + delay);
  done->Notify();
}

class CallQueueTest : public testing::Test {
 protected:
  void SetUp() override { queue_.Start(); }

  // Waits for the timer, then records `name` and whether the timer fired.
  Detached AwaitAlarm(std::string name, Alarm* alarm, TimePoint time) {
    const CallQueue::Hold hold(&queue_);
    const bool rang = co_await Ring(alarm, &queue_, time);
    resumed_.push_back(name + (rang ? " rang" : " was cancelled"));
  }
  // Keeps the event loop busy until `stop` is notified.
  Detached Busy(const absl::Notification* stop) {
    const CallQueue::Hold hold(&queue_);
    while (!stop->HasBeenNotified()) co_await queue_.Switch();
  }
  Detached NotifyInBatch(absl::Notification* done) {
    const CallQueue::Hold hold(&queue_);
    const PostedInBatch posted = {{}, &queue_};
    co_await posted;
    done->Notify();
  }

  CallQueue queue_{{"queue-test", 0}};
  std::vector<std::string> resumed_;  // Accessed only on the event loop.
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
  NotifyAfter(&queue_, std::chrono::milliseconds(25), &late);
  late.WaitForNotification();
  never.Cancel();
  queue_.Finish();
  EXPECT_THAT(resumed_, ElementsAre("first rang", "second rang", "never was cancelled"));
  EXPECT_GE(SystemClock().Now(), now + std::chrono::milliseconds(25));
}

// Between two timers, the event loop sleeps without a timeout.
TEST_F(CallQueueTest, AnAlarmOfAnotherThreadWakesAnIdleQueue) {
  for (int i = 0; i < 100; ++i) {
    absl::Notification done;
    NotifyAfter(&queue_, std::chrono::milliseconds(1), &done);
    ASSERT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "alarm " << i;
  }
  queue_.Finish();
}

TEST_F(CallQueueTest, AlarmsRingThoughTheQueueIsNeverIdle) {
  absl::Notification done;
  Busy(&done);
  NotifyAfter(&queue_, std::chrono::milliseconds(5), &done);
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

  // Runs `work` in a coroutine resumed by a batch. Returns true if it ran inline on this thread.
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

// The thread that runs the event loop inline wakes the loop's own thread and then yields the CPU.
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

// A stage that may block. When it runs inline, it blocks until LetGo is called.
class BlockingStage final : public WakeupBatch::Target {
 public:
  void WakeIfFilled(Help help) override {
    if (WakeupBatch::HandBack(this)) return;
    stood_in_ = help == Help::kAny;
    told_.Notify();
    if (stood_in_) let_go_.WaitForNotification();
  }
  // Returns true if the stage ran inline, or false if its own thread was woken.
  bool AwaitStandIn() {
    told_.WaitForNotification();
    return stood_in_;
  }
  void LetGo() { let_go_.Notify(); }

 private:
  bool stood_in_ = false;
  absl::Notification told_;
  absl::Notification let_go_;
};

class CallQueueSecondThreadTest : public testing::Test {
 protected:
  void SetUp() override { queue_.Start(); }
  void TearDown() override { queue_.Finish(); }

  Detached OnQueue(std::function<void()> work) {
    const CallQueue::Hold hold(&queue_);
    co_await queue_.Switch();
    work();
  }
  // Runs `before` on the event loop and then hands work to a new stage. Returns null if the stage
  // did not run inline.
  BlockingStage* Offer(const std::function<void()>& before = [] {}) {
    BlockingStage* const stage = &stages_.emplace_back();
    OnQueue([&] {
      before();
      WakeupBatch::Add(stage);
    });
    return stage->AwaitStandIn() ? stage : nullptr;
  }
  // Retries, because the second thread may not be waiting yet.
  BlockingStage* Block(const std::function<void()>& before = [] {}) {
    BlockingStage* stage = nullptr;
    while (stage == nullptr) stage = Offer(before);
    return stage;
  }

  std::deque<BlockingStage> stages_;
  CallQueue queue_{{.thread_name = "queue-test", .second_thread = true}};
};

TEST_F(CallQueueSecondThreadTest, CoroutinesGoOnWhileAThreadIsBlocked) {
  int counted = 0;  // Needs no lock, because only one thread runs the event loop at a time.
  for (int i = 0; i < 200; ++i) {
    BlockingStage* const stage = Block([&] { ++counted; });
    absl::Notification done;
    if (i % 2 == 0) stage->LetGo();  // Both threads then compete for the event loop.
    OnQueue([&] {
      ++counted;
      done.Notify();
    });
    EXPECT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "round " << i;
    if (i % 2 != 0) stage->LetGo();
  }
  EXPECT_EQ(counted, 200 + std::ssize(stages_));
}

TEST_F(CallQueueSecondThreadTest, SocketsAreReadWhileAThreadIsBlocked) {
  struct Readable final : Watched {
    void OnEvents(uint32_t events) override {
      if ((events & EPOLLIN) != 0) heard.Notify();
    }
    absl::Notification heard;
  };
  const auto readable = std::make_shared<Readable>();
  const int fd = eventfd(0, EFD_CLOEXEC);
  OnQueue([&] { EXPECT_TRUE(queue_.Watch(fd, readable)); });
  BlockingStage* const stage = Block();
  EXPECT_EQ(eventfd_write(fd, 1), 0);
  EXPECT_TRUE(readable->heard.WaitForNotificationWithTimeout(absl::Seconds(30)));
  stage->LetGo();
  OnQueue([this, fd] {
    queue_.Unwatch(fd);
    close(fd);
  });
}

TEST_F(CallQueueSecondThreadTest, AnAlarmOfBeforeRingsWhileAThreadIsBlocked) {
  std::deque<absl::Notification> rung;
  BlockingStage* const stage =
      Block([&] { NotifyAfter(&queue_, std::chrono::milliseconds(20), &rung.emplace_back()); });
  for (const absl::Notification& one : rung) {
    EXPECT_TRUE(one.WaitForNotificationWithTimeout(absl::Seconds(30)));
  }
  stage->LetGo();
}

TEST_F(CallQueueSecondThreadTest, TheLastThreadStays) {
  BlockingStage* const first = Block();
  BlockingStage* const second = Offer();
  EXPECT_EQ(second, nullptr);
  first->LetGo();
  if (second != nullptr) second->LetGo();
}

}  // namespace
}  // namespace kvorum::api
