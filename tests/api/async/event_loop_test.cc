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
  void await_suspend(std::coroutine_handle<> self) const { loop->PostInBatch(self); }
  EventLoop* loop;
};

Detached NotifyAfter(EventLoop* loop, Duration delay, absl::Notification* done) {
  const EventLoop::Hold hold(loop);
  Timer timer;
  co_await TimerAwaiter(&timer, loop, SystemClock().Now() + delay);
  done->Notify();
}

class EventLoopTest : public testing::Test {
 protected:
  void SetUp() override { loop_.Start(); }

  // Waits for the timer, then records `name` and whether the timer fired.
  Detached AwaitTimer(std::string name, Timer* timer, TimePoint time) {
    const EventLoop::Hold hold(&loop_);
    const bool fired = co_await TimerAwaiter(timer, &loop_, time);
    resumed_.push_back(name + (fired ? " rang" : " was cancelled"));
  }
  // Keeps the event loop busy until `stop` is notified.
  Detached Busy(const absl::Notification* stop) {
    const EventLoop::Hold hold(&loop_);
    while (!stop->HasBeenNotified()) co_await loop_.Switch();
  }
  Detached NotifyInBatch(absl::Notification* done) {
    const EventLoop::Hold hold(&loop_);
    const PostedInBatch posted = {{}, &loop_};
    co_await posted;
    done->Notify();
  }

  EventLoop loop_{{"queue-test", 0}};
  std::vector<std::string> resumed_;  // Accessed only on the event loop.
};

TEST_F(EventLoopTest, TimersFireInDeadlineOrder) {
  const TimePoint now = SystemClock().Now();
  Timer first;
  Timer second;
  Timer never;
  AwaitTimer("second", &second, now + std::chrono::milliseconds(20));
  AwaitTimer("first", &first, now + std::chrono::milliseconds(5));
  AwaitTimer("never", &never, TimePoint::max());
  absl::Notification late;
  NotifyAfter(&loop_, std::chrono::milliseconds(25), &late);
  late.WaitForNotification();
  never.Cancel();
  loop_.Finish();
  EXPECT_THAT(resumed_, ElementsAre("first rang", "second rang", "never was cancelled"));
  EXPECT_GE(SystemClock().Now(), now + std::chrono::milliseconds(25));
}

// Between two timers, the event loop sleeps without a timeout.
TEST_F(EventLoopTest, TimerSetByAnotherThreadWakesAnIdleLoop) {
  for (int i = 0; i < 100; ++i) {
    absl::Notification done;
    NotifyAfter(&loop_, std::chrono::milliseconds(1), &done);
    ASSERT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "alarm " << i;
  }
  loop_.Finish();
}

TEST_F(EventLoopTest, TimersFireWhileTheLoopIsBusy) {
  absl::Notification done;
  Busy(&done);
  NotifyAfter(&loop_, std::chrono::milliseconds(5), &done);
  done.WaitForNotification();
  loop_.Finish();
}

TEST_F(EventLoopTest, IsIdleOnceItsCoroutinesFinish) {
  absl::Notification stop;
  Busy(&stop);
  EXPECT_FALSE(loop_.AwaitIdle(std::chrono::milliseconds(1)));
  stop.Notify();
  EXPECT_TRUE(loop_.AwaitIdle(std::chrono::seconds(30)));
  loop_.Finish();
}

TEST(EventLoopLifecycleTest, CanBeDestroyedWithoutStarting) {
  EventLoop loop({"queue-test", 0});
  loop.Finish();
}

TEST_F(EventLoopTest, PostRunsAtBatchFlushOrImmediatelyWithoutABatch) {
  for (int i = 0; i < 200; ++i) {
    std::optional<WakeupBatch> batch;
    if (i % 2 == 0) batch.emplace();
    absl::Notification done;
    NotifyInBatch(&done);
    batch.reset();
    ASSERT_TRUE(done.WaitForNotificationWithTimeout(absl::Seconds(30))) << "post " << i;
  }
  loop_.Finish();
}

class EventLoopInlineTest : public testing::Test {
 protected:
  void SetUp() override { loop_.Start(); }
  void TearDown() override { loop_.Finish(); }

  // Runs `work` in a coroutine resumed by a batch. Returns true if it ran inline on this thread.
  bool RunInBatch(
      InlinePolicy policy, const std::function<void()>& work = [] {}) {
    std::thread::id thread;
    absl::Notification done;
    const std::function<void()> all = [&] {
      work();
      thread = std::this_thread::get_id();
    };
    {
      const WakeupBatch batch(policy);
      InBatch(&all, &done);
    }
    done.WaitForNotification();
    return thread == std::this_thread::get_id();
  }
  Detached InBatch(const std::function<void()>* work, absl::Notification* done) {
    const EventLoop::Hold hold(&loop_);
    const PostedInBatch posted = {{}, &loop_};
    co_await posted;
    (*work)();
    done->Notify();
  }
  Detached CountOnQueue() {
    const EventLoop::Hold hold(&loop_);
    co_await loop_.Switch();
    ++counted_;
  }

  EventLoop loop_{{.thread_name = "queue-test", .run_inline = true}};
  std::atomic<int> counted_ = 0;
};

TEST_F(EventLoopInlineTest, RunsInlineOnlyOnThreadsThatAllowIt) {
  for (int ran_inline = 0; ran_inline < 20;) {
    EXPECT_FALSE(RunInBatch(InlinePolicy::kNone));
    if (RunInBatch(InlinePolicy::kWithoutBlocking)) ++ran_inline;
  }
}

// The thread that runs the event loop inline wakes the loop's own thread and then yields the CPU.
TEST_F(EventLoopInlineTest, LoopThreadWaitsForAnInlineRun) {
  int posted = 0;
  const std::function<void()> post = [&] {
    CountOnQueue();
    std::this_thread::yield();
    EXPECT_EQ(counted_, posted++);
  };
  for (int ran_inline = 0; ran_inline < 200;) {
    if (RunInBatch(InlinePolicy::kWithoutBlocking, post)) ++ran_inline;
    while (counted_ < posted) std::this_thread::yield();
  }
}

// A stage that may block. When it runs inline, it blocks until LetGo is called.
class BlockingStage final : public WakeupBatch::Target {
 public:
  void WakeIfFilled(InlinePolicy policy) override {
    if (WakeupBatch::HandBack(this)) return;
    ran_inline_ = policy == InlinePolicy::kAny;
    told_.Notify();
    if (ran_inline_) let_go_.WaitForNotification();
  }
  // Returns true if the stage ran inline, or false if its own thread was woken.
  bool AwaitPlaceholder() {
    told_.WaitForNotification();
    return ran_inline_;
  }
  void LetGo() { let_go_.Notify(); }

 private:
  bool ran_inline_ = false;
  absl::Notification told_;
  absl::Notification let_go_;
};

class EventLoopSecondThreadTest : public testing::Test {
 protected:
  void SetUp() override { loop_.Start(); }
  void TearDown() override { loop_.Finish(); }

  Detached OnQueue(std::function<void()> work) {
    const EventLoop::Hold hold(&loop_);
    co_await loop_.Switch();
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
    return stage->AwaitPlaceholder() ? stage : nullptr;
  }
  // Retries, because the second thread may not be waiting yet.
  BlockingStage* Block(const std::function<void()>& before = [] {}) {
    BlockingStage* stage = nullptr;
    while (stage == nullptr) stage = Offer(before);
    return stage;
  }

  std::deque<BlockingStage> stages_;
  EventLoop loop_{{.thread_name = "queue-test", .second_thread = true}};
};

TEST_F(EventLoopSecondThreadTest, CoroutinesContinueWhileAThreadIsBlocked) {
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

TEST_F(EventLoopSecondThreadTest, SocketsAreReadWhileAThreadIsBlocked) {
  struct Readable final : IoHandler {
    void OnEvents(uint32_t events) override {
      if ((events & EPOLLIN) != 0) heard.Notify();
    }
    absl::Notification heard;
  };
  const auto readable = std::make_shared<Readable>();
  const int fd = eventfd(0, EFD_CLOEXEC);
  OnQueue([&] { EXPECT_TRUE(loop_.Watch(fd, readable)); });
  BlockingStage* const stage = Block();
  EXPECT_EQ(eventfd_write(fd, 1), 0);
  EXPECT_TRUE(readable->heard.WaitForNotificationWithTimeout(absl::Seconds(30)));
  stage->LetGo();
  OnQueue([this, fd] {
    loop_.Unwatch(fd);
    close(fd);
  });
}

TEST_F(EventLoopSecondThreadTest, EarlierTimerFiresWhileAThreadIsBlocked) {
  std::deque<absl::Notification> fired;
  BlockingStage* const stage =
      Block([&] { NotifyAfter(&loop_, std::chrono::milliseconds(20), &fired.emplace_back()); });
  for (const absl::Notification& one : fired) {
    EXPECT_TRUE(one.WaitForNotificationWithTimeout(absl::Seconds(30)));
  }
  stage->LetGo();
}

TEST_F(EventLoopSecondThreadTest, LastThreadRefusesBlockingWork) {
  BlockingStage* const first = Block();
  BlockingStage* const second = Offer();
  EXPECT_EQ(second, nullptr);
  first->LetGo();
  if (second != nullptr) second->LetGo();
}

}  // namespace
}  // namespace kvorum::api
