#include "api/async/task.h"

#include <gtest/gtest.h>

#include <atomic>
#include <coroutine>
#include <functional>
#include <memory>
#include <set>
#include <thread>
#include <vector>

namespace kvorum::api {
namespace {

// A coroutine's parameters live as long as its frame, so the token's use count counts frames.
using FrameToken = std::shared_ptr<int>;

// A thread that polls for coroutines, so that it resumes one while its previous thread still runs.
class PollingThread {
 public:
  // The thread exits after it has resumed `count` coroutines.
  explicit PollingThread(size_t count) : slots_(count) {}

  void Take(std::coroutine_handle<> coroutine) { slots_[taken_++].store(coroutine); }

 private:
  void Run() {
    for (const std::atomic<std::coroutine_handle<>>& slot : slots_) {
      while (!slot.load()) {
      }
      slot.load().resume();
    }
  }

  std::vector<std::atomic<std::coroutine_handle<>>> slots_;
  size_t taken_ = 0;
  std::jthread thread_{[this] { Run(); }};
};

// Moves a coroutine to the thread. Compilers generate different code for each type that
// await_suspend may return.
template <typename Result>
struct MoveTo : std::suspend_always {
  Result await_suspend(std::coroutine_handle<> self) const {
    thread->Take(self);
    if constexpr (std::is_same_v<Result, bool>) return true;
    if constexpr (std::is_same_v<Result, std::coroutine_handle<>>) return std::noop_coroutine();
  }
  PollingThread* thread;
};

template <typename Result>
Task<void> MovingTask(PollingThread* thread, FrameToken /*token*/) {
  co_await MoveTo<Result>{{}, thread};
}

template <typename Result>
Detached MovingDetached(PollingThread* thread, FrameToken token, bool through_task) {
  if (through_task) {
    co_await MovingTask<Result>(thread, token);
  } else {
    co_await MoveTo<Result>{{}, thread};
  }
  ++*token;
}

template <typename Result>
class CoroutineFrames : public testing::Test {};
using SuspendResults = testing::Types<void, bool, std::coroutine_handle<>>;
TYPED_TEST_SUITE(CoroutineFrames, SuspendResults);

TYPED_TEST(CoroutineFrames, AreAllFreedAfterMovingToAnotherThread) {
  constexpr int kCalls = 200'000;
  const FrameToken token = std::make_shared<int>(0);
  {
    PollingThread thread(kCalls);
    for (int i = 0; i < kCalls; ++i) MovingDetached<TypeParam>(&thread, token, i % 2 == 0);
  }
  EXPECT_EQ(*token, kCalls);
  EXPECT_EQ(token.use_count(), 1);
}

// Lets another thread end the coroutine, and then counts the frames that remain.
struct FinishElsewhere : std::suspend_always {
  void await_suspend(std::coroutine_handle<> self) const {
    const FinishElsewhere copy = *this;  // This object is a part of the frame.
    std::jthread([self] { self.resume(); }).join();
    *copy.frames = copy.token->use_count();
  }
  const std::weak_ptr<int>* token;
  int64_t* frames;
};

// If the call still shared the frame with the body, both threads would race to free it.
TEST(DetachedTest, TheThreadThatEndsTheBodyFreesTheFrame) {
  FrameToken token = std::make_shared<int>(0);
  const std::weak_ptr<int> observer = token;
  int64_t frames = -1;
  [](FrameToken /*token*/, FinishElsewhere awaiter) -> Detached { co_await awaiter; }(
                                                        std::move(token), {{}, &observer, &frames});
  EXPECT_EQ(frames, 0);
}

TEST(DetachedTest, StartsBeforeTheTemporariesOfItsCallAreDestroyed) {
  std::weak_ptr<int> temporary;
  bool was_alive = false;
  const auto observe = [&](FrameToken token) {
    temporary = token;
    return token;
  };
  [](const FrameToken& /*token*/, const std::weak_ptr<int>* observer, bool* alive) -> Detached {
    *alive = !observer->expired();
    co_return;
  }(observe(std::make_shared<int>(0)), &temporary, &was_alive);
  EXPECT_TRUE(was_alive);
  EXPECT_TRUE(temporary.expired());
}

// Compilers have miscompiled each of the following forms of co_await, which the source may use.
class AwaitForms : public testing::Test {
 protected:
  // Fails if it is copied bitwise, destroyed twice or leaked.
  class Tracked {
   public:
    explicit Tracked(std::set<const void*>* live) : live_(live) { live_->insert(this); }
    Tracked(const Tracked& other) : Tracked(other.live_) { EXPECT_TRUE(live_->contains(&other)); }
    ~Tracked() { EXPECT_EQ(live_->erase(this), 1u); }

   private:
    std::set<const void*>* live_;
  };
  struct Aggregate {
    Tracked tracked;
    int value;
  };
  struct Pause : std::suspend_always {
    void await_suspend(std::coroutine_handle<> self) {
      *paused = self;
      ++count;
    }
    std::coroutine_handle<>* paused;
    int count = 0;
  };

  Task<int> Yield(int value) {
    awaited_.push_back(value);
    co_await Pause{{}, &paused_};
    co_return value;
  }
  Task<int> Call(auto function) { co_return co_await Yield(function()); }
  Task<int> Unpack(Aggregate aggregate) { co_return co_await Yield(aggregate.value); }
  Task<void> YieldInCondition() {
    if (co_await Yield(1)) awaited_.push_back(2);
  }
  Pause& SharedPause() { return pause_; }

  // Runs the coroutine to its end.
  void Run(const std::function<Task<void>()>& body) {
    bool finished = false;
    [](Task<void> task, bool* done) -> Detached {
      co_await task;
      *done = true;
    }(body(), &finished);
    while (paused_) std::exchange(paused_, nullptr).resume();
    EXPECT_TRUE(finished);
    EXPECT_TRUE(live_.empty());
  }

  std::set<const void*> live_;
  std::vector<int> awaited_;
  std::coroutine_handle<> paused_;
  Pause pause_{{}, &paused_};
};

TEST_F(AwaitForms, InConditions) {
  Run([this]() -> Task<void> {
    if (co_await Yield(1) != 1) ADD_FAILURE();
    if (!co_await Yield(0)) awaited_.push_back(2);
    while (co_await Yield(static_cast<int>(awaited_.size())) < 4) {
    }
    for (int i = 5; co_await Yield(i) < 6; ++i) {
    }
    switch (co_await Yield(7)) {
      case 7:
        break;
      default:
        ADD_FAILURE();
    }
  });
  EXPECT_EQ(awaited_, (std::vector{1, 0, 2, 3, 4, 5, 6, 7}));
}

TEST_F(AwaitForms, InAConditionOfACoroutineWithoutVariables) {
  Run([this] { return YieldInCondition(); });
  EXPECT_EQ(awaited_, (std::vector{1, 2}));
}

TEST_F(AwaitForms, BesideBranchingOperators) {
  Run([this]() -> Task<void> {
    const bool no = !awaited_.empty();
    const bool both = no && co_await Yield(-1);
    const bool either = co_await Yield(1) || co_await Yield(-2);
    const int chosen = no ? co_await Yield(-3) : co_await Unpack({Tracked(&live_), 2});
    const int tested = co_await Yield(3) ? 4 : co_await Yield(-4);
    EXPECT_EQ((std::vector<int>{both, either, chosen, tested}), (std::vector{0, 1, 2, 4}));
  });
  EXPECT_EQ(awaited_, (std::vector{1, 2, 3}));
}

TEST_F(AwaitForms, WithALambdaThatOwnsItsCaptures) {
  Run([this]() -> Task<void> { co_await Call([tracked = Tracked(&live_)] { return 1; }); });
  EXPECT_EQ(awaited_, std::vector{1});
}

TEST_F(AwaitForms, WithATemporaryAggregate) {
  Run([this]() -> Task<void> { co_await Unpack(Aggregate{Tracked(&live_), 1}); });
  EXPECT_EQ(awaited_, std::vector{1});
}

TEST_F(AwaitForms, OnAReferenceToAnAwaiter) {
  Run([this]() -> Task<void> { co_await SharedPause(); });
  EXPECT_EQ(pause_.count, 1);
}

}  // namespace
}  // namespace kvorum::api
