#include "api/async/event_loop.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "api/async/edge_watch.h"
#include "api/async/event_loops.h"
#include "api/async/task.h"
#include "base/sharded.h"
#include "base/threads/notification.h"
#include "tests/testing/run_threads.h"

namespace kvorum::api {
namespace {

using testing::ElementsAre;

Detached NotifyAfter(EventLoop* loop, Duration delay, Notification* done) {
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
  Detached Busy(const Notification* stop) {
    const EventLoop::Hold hold(&loop_);
    while (!stop->WaitFor(Duration::zero())) co_await loop_.Switch();
  }
  Detached NotifyInBatch(Notification* done) {
    const EventLoop::Hold hold(&loop_);
    co_await loop_.Yield();
    done->Notify();
  }

  Detached Run(bool background, std::function<void()> work) {
    const EventLoop::Hold hold(&loop_);
    if (background) {
      co_await loop_.Yield();
    } else {
      co_await loop_.Switch();
    }
    work();
  }
  Detached RunPaced(std::function<void()> work) {
    const EventLoop::Hold hold(&loop_);
    co_await loop_.Switch();
    co_await loop_.Pace();
    work();
  }
  Detached PaceOnThisThread(std::thread::id* resumed_on) {
    co_await loop_.Pace();
    *resumed_on = std::this_thread::get_id();
  }
  void UseUpSlice() {
    while (!loop_.SliceExpired()) std::this_thread::yield();
  }

  EventLoop loop_{"loop-test"};
  std::vector<std::string> resumed_;  // Accessed only on the event loop.
};

TEST_F(EventLoopTest, TimersFireInDeadlineOrder) {
  const TimePoint now = SystemClock().Now();
  Timer first;
  Timer second;
  Timer never;
  Notification late;
  Run(/*background=*/false, [&] {  // No timer can fire before all are set.
    AwaitTimer("second", &second, now + std::chrono::milliseconds(20));
    AwaitTimer("first", &first, now + std::chrono::milliseconds(5));
    AwaitTimer("never", &never, TimePoint::max());
    NotifyAfter(&loop_, std::chrono::milliseconds(25), &late);
  });
  late.Wait();
  never.Cancel();
  loop_.Finish();
  EXPECT_THAT(resumed_, ElementsAre("first rang", "second rang", "never was cancelled"));
  EXPECT_GE(SystemClock().Now(), now + std::chrono::milliseconds(25));
}

// The order must not depend on the timers' addresses, or a simulation could not be replayed.
TEST_F(EventLoopTest, TimersOfEqualTimeFireInTheOrderSet) {
  const TimePoint now = SystemClock().Now();
  Timer timers[3];
  Run(/*background=*/false, [&] {
    AwaitTimer("a", &timers[2], now);
    AwaitTimer("b", &timers[0], now);
    AwaitTimer("c", &timers[1], now);
  });
  loop_.Finish();
  EXPECT_THAT(resumed_, ElementsAre("a rang", "b rang", "c rang"));
}

// Between two timers, the event loop sleeps without a timeout.
TEST_F(EventLoopTest, TimerSetByAnotherThreadWakesAnIdleLoop) {
  for (int i = 0; i < 100; ++i) {
    Notification done;
    NotifyAfter(&loop_, std::chrono::milliseconds(1), &done);
    ASSERT_TRUE(done.WaitFor(std::chrono::seconds(30))) << "alarm " << i;
  }
  loop_.Finish();
}

TEST_F(EventLoopTest, TimersFireWhileTheLoopIsBusy) {
  Notification done;
  Busy(&done);
  NotifyAfter(&loop_, std::chrono::milliseconds(5), &done);
  done.Wait();
  loop_.Finish();
}

TEST(EventLoopLifecycleTest, LoopsHaveDifferentShardsAlthoughPoolsGrowBeforeTheirFirstRequests) {
  EventLoops loops(2);
  loops.Start();
  loops.RunOnEach([](size_t /*index*/) {});
  std::vector<size_t> shards;
  for (size_t index = 0; index < loops.size(); ++index) {
    loops.RunOn(index, [&shards] { shards.push_back(ThisShard()); });
    RunThreads(kShards - 1, [](size_t /*thread*/) { ThisShard(); });
  }
  loops.Finish();
  EXPECT_NE(shards[0], shards[1]);
}

TEST(EventLoopLifecycleTest, CanBeDestroyedWithoutStarting) {
  EventLoop loop("loop-test");
  loop.Finish();
}

TEST_F(EventLoopTest, PostRunsAtBatchFlushOrImmediatelyWithoutABatch) {
  for (int i = 0; i < 200; ++i) {
    std::optional<WakeupBatch> batch;
    if (i % 2 == 0) batch.emplace();
    Notification done;
    NotifyInBatch(&done);
    batch.reset();
    ASSERT_TRUE(done.WaitFor(std::chrono::seconds(30))) << "post " << i;
  }
  loop_.Finish();
}

TEST_F(EventLoopTest, ResumesOnItsOwnThread) {
  struct Resumed : std::suspend_always {
    void await_suspend(std::coroutine_handle<> self) const { loop->Resume({&self, 1}); }
    EventLoop* loop;
  };
  const auto record = [](EventLoop* loop, std::thread::id* thread) -> Detached {
    const EventLoop::Hold hold(loop);
    const Resumed resumed = {{}, loop};
    co_await resumed;
    *thread = std::this_thread::get_id();
  };
  std::thread::id resumed_on;
  std::thread::id asio_on;
  record(&loop_, &resumed_on);
  Notification done;
  boost::asio::post(loop_.io(), [&] {
    asio_on = std::this_thread::get_id();
    done.Notify();
  });
  done.Wait();
  loop_.Finish();
  EXPECT_EQ(resumed_on, asio_on);
}

// Background work may take as long as the rest of a round, so the test allows for several rounds.
TEST_F(EventLoopTest, OtherWorkOvertakesBackgroundWork) {
  struct Readable final : IoHandler {
    void OnEvents(uint32_t events) override {
      if ((events & EPOLLIN) != 0) heard = true;
    }
    bool heard = false;
  };
  const auto socket = std::make_shared<Readable>();
  const int fd = eventfd(0, EFD_CLOEXEC);
  bool posted = false;
  bool handled = false;
  int overtaken = 0;
  const auto step = [&] {
    if (socket->heard && posted && handled) {
      ++overtaken;
    } else {
      UseUpSlice();
    }
  };
  Run(/*background=*/false, [&] {
    EXPECT_TRUE(loop_.Watch(fd, socket));
    Run(/*background=*/true, [&] {
      EXPECT_EQ(eventfd_write(fd, 1), 0);
      Run(/*background=*/false, [&] { posted = true; });
      boost::asio::post(loop_.io(), [&] { handled = true; });
    });
    for (int i = 0; i < 10000; ++i) Run(/*background=*/true, step);
    Run(/*background=*/true, [&] { loop_.Unwatch(fd); });
  });
  loop_.Finish();
  close(fd);
  EXPECT_GT(overtaken, 0);
}

// This test hangs if the loop sleeps while its epoll set still holds events.
TEST_F(EventLoopTest, ServesMoreSocketsThanOnePollReturns) {
  struct Closer final : IoHandler {
    explicit Closer(EventLoop* loop) : loop(loop) {}
    void OnEvents(uint32_t /*events*/) override {
      loop->Unwatch(fd);
      close(fd);
    }
    EventLoop* loop;
    int fd = eventfd(1, EFD_CLOEXEC);
  };
  Run(/*background=*/false, [&] {
    for (int i = 0; i < 900; ++i) {
      const auto closer = std::make_shared<Closer>(&loop_);
      EXPECT_TRUE(loop_.Watch(closer->fd, closer));
    }
  });
  loop_.Finish();
}

TEST(EdgeWatchTest, ReportsEachWriteOnceAlthoughNothingIsRead) {
  const int fd = eventfd(0, EFD_CLOEXEC);
  {
    boost::asio::io_context io;
    bool signaled = false;
    const EdgeWatch watch(io, fd, &signaled);
    for (int i = 0; i < 3; ++i) {
      EXPECT_EQ(eventfd_write(fd, 1), 0);
      for (int poll = 0; poll < 4; ++poll) io.poll_one();
      EXPECT_TRUE(std::exchange(signaled, false));
      EXPECT_EQ(io.poll_one(), 0);
    }
  }
  close(fd);
}

TEST_F(EventLoopTest, OtherWorkOvertakesAPacedBatch) {
  constexpr int kTasks = 1000;
  int finished = 0;
  std::vector<int> finished_before_others;
  const auto other = [&] { finished_before_others.push_back(finished); };
  Run(/*background=*/false, [&] {
    for (int i = 0; i < kTasks; ++i) {
      RunPaced([&, i] {
        EXPECT_EQ(finished++, i);
        if (finished_before_others.size() < 3) UseUpSlice();
      });
    }
    Run(/*background=*/false, [&] {
      Run(/*background=*/false, other);
      Run(/*background=*/true, other);
      boost::asio::post(loop_.io(), other);
    });
  });
  loop_.Finish();
  EXPECT_EQ(finished, kTasks);
  EXPECT_EQ(finished_before_others.size(), 3u);
  EXPECT_THAT(finished_before_others, testing::Each(testing::Lt(kTasks / 4)));
}

TEST_F(EventLoopTest, AnotherThreadIsNotPaced) {
  Notification batch_expired;
  Notification paced;
  Run(/*background=*/false, [&] {
    for (auto i = EventLoop::kBatchTime / EventLoop::kSlice; i >= 0; --i) {
      Run(/*background=*/false, [&] { UseUpSlice(); });
    }
    Run(/*background=*/false, [&] {
      batch_expired.Notify();
      paced.Wait();
    });
  });
  batch_expired.Wait();
  std::thread::id resumed_on;
  PaceOnThisThread(&resumed_on);
  paced.Notify();
  loop_.Finish();
  EXPECT_EQ(resumed_on, std::this_thread::get_id());
}

TEST_F(EventLoopTest, BackgroundWorkAndAsioRunWhileTheLoopIsBusy) {
  Notification stop;
  Busy(&stop);
  boost::asio::post(loop_.io(), [&] { NotifyInBatch(&stop); });
  stop.Wait();
  loop_.Finish();
}

TEST_F(EventLoopTest, TimersFireWhileAsioIsBusy) {
  Notification fired;
  Notification stopped;
  std::function<void()> repeat = [&] {
    if (fired.WaitFor(Duration::zero())) return stopped.Notify();
    boost::asio::post(loop_.io(), repeat);
  };
  boost::asio::post(loop_.io(), repeat);
  NotifyAfter(&loop_, std::chrono::milliseconds(5), &fired);
  stopped.Wait();
  loop_.Finish();
}

}  // namespace
}  // namespace kvorum::api
