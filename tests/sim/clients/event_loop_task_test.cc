// Tests api::EventLoop as a task of the simulator.

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "tests/sim/scheduler/seeded_scheduler.h"

namespace kvorum::sim {
namespace {

using std::chrono::seconds;

class EventLoopTaskTest : public testing::Test {
 protected:
  // Sleeps on `loop` for `delay`, and then records the time in whole seconds.
  api::Detached RecordAfter(api::EventLoop* loop, Duration delay) {
    const api::EventLoop::Hold hold(loop);
    co_await loop->Switch();
    api::Timer timer;
    co_await api::TimerAwaiter(&timer, loop, SystemClock().Now() + delay);
    times_.push_back(scheduler_.Now() / seconds(1));
  }

  Trace trace_;
  SeededScheduler scheduler_{1, &trace_};
  std::vector<int64_t> times_;
};

TEST_F(EventLoopTaskTest, PostedWorkWakesTheLoopAndFinishWaitsForTimers) {
  const Status status = scheduler_.Run([this] {
    api::EventLoop loop("loop");
    loop.Start();
    RecordAfter(&loop, seconds(5000));
    scheduler_.Sleep(seconds(10));
    RecordAfter(&loop, seconds(2));
    loop.Finish();
  });
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(times_, (std::vector<int64_t>{12, 5000}));
}

TEST_F(EventLoopTaskTest, TheLoopPausesWithItsProcess) {
  const Status status = scheduler_.Run([this] {
    api::EventLoop loop("loop");
    Process& member = scheduler_.NewProcess("member", /*drift_ppm=*/0);
    member.Post("main", [&loop] { loop.Start(); });
    scheduler_.Sleep(seconds(1));
    member.Pause(seconds(20));
    RecordAfter(&loop, seconds(2));
    loop.Finish();
  });
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(times_, std::vector<int64_t>{23});
}

}  // namespace
}  // namespace kvorum::sim
