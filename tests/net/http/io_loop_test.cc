#include "net/http/io_loop.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <functional>
#include <future>
#include <thread>
#include <vector>

#include <boost/asio/io_context.hpp>

namespace kvorum::http {
namespace {

constexpr int kThreads = 4;
constexpr int kPosts = 5000;

TEST(IoLoopTest, WorkOfEachThreadRunsInItsOrder) {
  http::IoThread io("test");
  std::vector<std::vector<int>> seen(kThreads);  // by the loop alone
  std::vector<std::thread> posters;
  for (int t = 0; t < kThreads; ++t) {
    posters.emplace_back([&io, &seen, t] {
      for (int i = 0; i < kPosts; ++i) {
        EXPECT_TRUE(io.loop().Post([&seen, t, i] { seen[t].push_back(i); }));
      }
      EXPECT_TRUE(io.loop().PostAndWait([&seen, t] { EXPECT_EQ(seen[t].size(), kPosts); }));
    });
  }
  for (std::thread& poster : posters) poster.join();
  io.Stop();
  for (const std::vector<int>& of_one : seen) {
    ASSERT_EQ(of_one.size(), kPosts);
    for (int i = 0; i < kPosts; ++i) EXPECT_EQ(of_one[i], i);
  }
}

TEST(IoLoopTest, WorkThatKeepsPostingStarvesNoTimer) {
  http::IoThread io("test");
  http::Timer timer(&io.loop());
  bool fired = false;
  std::promise<void> done;
  std::function<void()> repeat = [&] {
    if (fired) return done.set_value();
    io.loop().Post(repeat);
  };
  io.loop().Post([&] {
    timer.After(std::chrono::milliseconds(1), [&] { fired = true; });
    repeat();
  });
  EXPECT_EQ(done.get_future().wait_for(std::chrono::minutes(2)), std::future_status::ready);
  io.Stop();
}

// Otherwise an Exchange would defer the work's calls, and later calls could overtake them.
TEST(IoLoopTest, WorkThatTheLoopPostsToItselfRunsInsideItsContext) {
  http::IoThread io("test");
  std::promise<bool> inside;
  io.loop().Post([&] {
    io.loop().Post(
        [&] { inside.set_value(io.loop().context().get_executor().running_in_this_thread()); });
  });
  EXPECT_TRUE(inside.get_future().get());
  io.Stop();
}

TEST(IoLoopTest, AcceptedWorkRunsEvenIfTheLoopStops) {
  for (int round = 0; round < 50; ++round) {
    http::IoThread io("test");
    std::atomic<int> begun = 0;
    std::atomic<int> taken = 0;
    std::atomic<int> run = 0;
    std::vector<std::thread> posters;
    for (int t = 0; t < kThreads; ++t) {
      posters.emplace_back([&] {
        ++begun;
        for (int i = 0; i < kPosts && io.loop().Post([&run] { ++run; }); ++i) ++taken;
      });
    }
    while (begun < kThreads) std::this_thread::yield();
    io.Stop();
    for (std::thread& poster : posters) poster.join();
    EXPECT_EQ(run, taken);
  }
}

TEST(IoLoopTest, WorkMayPostAndSetTimersDuringShutdown) {
  http::IoThread io("test");
  http::Timer timer(&io.loop());
  int runs = 0;
  io.loop().Post([&] {
    timer.After(std::chrono::hours(1), [&runs] { runs += 100; });
    io.loop().Finish();
    io.loop().Post([&] {
      ++runs;
      timer.After(std::chrono::hours(1), [&runs] { runs += 100; });
      io.loop().Post([&runs] { ++runs; });
    });
  });
  io.Stop();
  EXPECT_EQ(runs, 2);
  EXPECT_FALSE(io.loop().Post([] {}));
}

TEST(IoLoopTest, CreationFailsWithoutDescriptors) {
  rlimit before = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  int refused = 0;
  for (rlimit low = before;; ++low.rlim_cur) {
    if (refused == 0) low.rlim_cur = 3;
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
    const Status status = http::IoLoop::New().status();
    if (status.ok()) break;
    EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
    ++refused;
  }
  EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_GT(refused, 3) << "it needs several";
}

}  // namespace
}  // namespace kvorum::http
