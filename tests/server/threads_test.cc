// Tests a member as it runs in production, with its own threads, a real disk and the system clock.

#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <thread>
#include <vector>

#include "base/threads/notification.h"
#include "base/threads/thread_id.h"
#include "base/threads/wakeup_batch.h"
#include "server/server.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

class BlockingWrite : public ProposalWaiter, private Resumer {
 public:
  BlockingWrite() : ProposalWaiter(static_cast<Resumer&>(*this)) {}
  Error Run(Server& server, const std::string& key, const std::string& value) {
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_put()->set_key(key);
    request->mutable_put()->set_value(value);
    return Run(server, std::move(request));
  }
  Error Run(Server& server, std::unique_ptr<etcdserverpb::InternalRaftRequest> request) {
    {
      const WakeupBatch like_an_event_loop;
      server.Propose(std::move(request), TimePoint::max(), this);
    }
    done_.Wait();
    return error;
  }
  std::string completed_on;  // The name of the thread.

 private:
  void Resume(std::span<Waiter* const>) override {
    char name[16] = {};
    pthread_getname_np(pthread_self(), name, sizeof(name));
    completed_on = name;
    done_.Notify();
  }
  Notification done_;
};

class BlockingRead : public Waiter, private Resumer {
 public:
  BlockingRead() : Waiter(static_cast<Resumer&>(*this)) {}
  Error Run(Server& server) {
    server.ReadIndex(TimePoint::max(), this);
    done_.Wait();
    return error;
  }

 private:
  void Resume(std::span<Waiter* const>) override { done_.Notify(); }
  Notification done_;
};

class BlockingTimeToLive : public LeaseTimeToLiveWaiter, private Resumer {
 public:
  BlockingTimeToLive() : LeaseTimeToLiveWaiter(static_cast<Resumer&>(*this)) {}
  Error Run(Server& server, LeaseId id) {
    server.LeaseTimeToLive(id, /*with_keys=*/true, TimePoint::max(), this);
    done_.Wait();
    return error;
  }
  std::thread::id completed_on;

 private:
  void Resume(std::span<Waiter* const>) override {
    completed_on = std::this_thread::get_id();
    done_.Notify();
  }
  Notification done_;
};

class ThreadsTest : public ::testing::Test {
 protected:
  std::unique_ptr<Server> Open() {
    Config config;
    config.data_dir = dir_ / "data";
    config.snapshot_count = 50;
    auto server =
        Server::Open(config, {.env = &PosixEnv(), .clock = &SystemClock(), .new_random = [] {
                                return NewSystemRandom();
                              }});
    EXPECT_OK(server);
    (*server)->Start();
    EXPECT_TRUE((*server)->WaitReady());
    return *std::move(server);
  }
  static int64_t Count(Server& server) {
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_range_end(std::string(1, '\0'));
    request.set_count_only(true);
    RangeResult result;
    EXPECT_EQ(server.Range(request, &result), Error::kOk);
    return result.count;
  }

  TempDir dir_;
};

TEST_F(ThreadsTest, ConcurrentWritersAndReaders) {
  constexpr int kThreads = 4;
  constexpr int kPuts = 50;
  auto server = Open();
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&server, t] {
      for (int i = 0; i < kPuts; ++i) {
        const std::string key = std::to_string(t) + "/" + std::to_string(i);
        EXPECT_EQ(BlockingWrite().Run(*server, key, "v"), Error::kOk);
        if (!server->ReadIndexNow()) {
          EXPECT_EQ(BlockingRead().Run(*server), Error::kOk);
        }
        etcdserverpb::RangeRequest request;
        request.set_key(key);
        RangeResult result;
        EXPECT_EQ(server->Range(request, &result), Error::kOk);
        EXPECT_EQ(result.kvs.size(), 1u);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Count(*server), kThreads * kPuts);
  EXPECT_EQ(server->revision(), Revision(1 + kThreads * kPuts));
  server->Stop();
  server.reset();
  server = Open();
  EXPECT_EQ(Count(*server), kThreads * kPuts);
}

// This does not hold for every put, because a tick or a snapshot may intervene.
TEST_F(ThreadsTest, SinglePutIsAppliedAndCompletedOnTheWalThread) {
  auto server = Open();
  int applied_inline = 0;
  for (int i = 0; i < 1000 && applied_inline < 10; ++i) {
    BlockingWrite put;
    ASSERT_EQ(put.Run(*server, "key", "v"), Error::kOk);
    if (put.completed_on == "wal") ++applied_inline;
  }
  EXPECT_EQ(applied_inline, 10);
  server->Stop();
}

TEST_F(ThreadsTest, StopUnderLoadCompletesEveryRequest) {
  auto server = Open();
  std::atomic<bool> stopped = false;
  std::vector<std::thread> threads;
  for (int t = 0; t < 3; ++t) {
    threads.emplace_back([&, t] {
      Error error = Error::kOk;
      while (error == Error::kOk) error = BlockingWrite().Run(*server, std::to_string(t), "v");
      EXPECT_EQ(error, Error::kStopped);
      EXPECT_TRUE(stopped.load());
    });
  }
  while (server->revision() < Revision(50)) std::this_thread::yield();
  stopped = true;
  server->Stop();
  for (std::thread& thread : threads) thread.join();
}

TEST_F(ThreadsTest, SecondProcessOnTheSameDirectoryIsRefused) {
  auto server = Open();
  Config config;
  config.data_dir = dir_ / "data";
  EXPECT_FALSE(Server::Open(config, {.env = &PosixEnv(),
                                     .clock = &SystemClock(),
                                     .new_random = [] { return NewSystemRandom(); }})
                   .ok());
  server->Stop();
}

TEST_F(ThreadsTest, ReadPoolRunsWork) {
  auto server = Open();
  Notification ran;
  ASSERT_TRUE(server->RunOnReadPool([&] { ran.Notify(); }));
  ran.Wait();
  server->Stop();
  EXPECT_FALSE(server->RunOnReadPool([] {}));
}

TEST_F(ThreadsTest, FewLargeKeysOfALeaseAreNotCopiedOnTheCallingThread) {
  auto server = Open();
  auto grant = std::make_unique<etcdserverpb::InternalRaftRequest>();
  grant->mutable_lease_grant()->set_id(1);
  grant->mutable_lease_grant()->set_ttl(1000);
  ASSERT_EQ(BlockingWrite().Run(*server, std::move(grant)), Error::kOk);
  for (const char letter : {'a', 'b', 'c'}) {
    auto put = std::make_unique<etcdserverpb::InternalRaftRequest>();
    put->mutable_put()->set_key(std::string(1 << 20, letter));
    put->mutable_put()->set_lease(1);
    ASSERT_EQ(BlockingWrite().Run(*server, std::move(put)), Error::kOk);
  }
  BlockingTimeToLive lookup;
  ASSERT_EQ(lookup.Run(*server, LeaseId(1)), Error::kOk);
  EXPECT_EQ(lookup.result.keys.size(), 3u);
  EXPECT_NE(lookup.completed_on, std::this_thread::get_id());
  server->Stop();
}

TEST_F(ThreadsTest, LowPriorityWorkHasAHigherNiceValue) {
  auto server = Open();
  const auto niceness = [] {
    return getpriority(PRIO_PROCESS, static_cast<id_t>(KernelThreadId()));
  };
  const int usual = niceness();
  std::promise<int> low_priority;
  ASSERT_TRUE(server->RunLowPriority([&] { low_priority.set_value(niceness()); }));
  EXPECT_EQ(low_priority.get_future().get(), std::min(usual + 10, 19));
  std::promise<int> reading;
  ASSERT_TRUE(server->RunOnReadPool([&] { reading.set_value(niceness()); }));
  EXPECT_EQ(reading.get_future().get(), usual);
  server->Stop();
  EXPECT_FALSE(server->RunLowPriority([] {}));
}

}  // namespace
}  // namespace kvorum::server
