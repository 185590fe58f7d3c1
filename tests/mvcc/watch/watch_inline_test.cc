// Tests which batches Flush delivers on the store's thread.

#include <gmock/gmock.h>

#include <thread>

#include "tests/mvcc/watch/watch_fixture.h"

namespace kvorum::mvcc {
namespace {

class InlineWatchTest : public WatchTest {
 protected:
  // Returns once `waiter_` sleeps in Wait, which an inline delivery proves. It never calls Step.
  void StartWaiter() {
    Watch({.key = "probe"});
    for (int yields = 1; yields < 10000; ++yields) {
      waiter_ = std::thread([this] { stage_->Wait(TimePoint::max()); });
      for (int i = 0; i < yields; ++i) std::this_thread::yield();
      Put("probe", "");
      if (Flush() == 1) return;
      waiter_.join();
      Take();
    }
    FAIL() << "no batch was delivered inline";
  }
  // Returns the number of responses that were delivered inline.
  size_t Flush() {
    stage_->Flush();
    return sink_.TakeAll().size();
  }

  std::thread waiter_;
};

TEST_F(InlineWatchTest, StopsBeforeAnEventThatNeedsTheStore) {
  Watch({.key = "a", .prev_kv = true});
  StartWaiter();
  Put("a", "1");
  Put("a", "2");
  Put("probe", "");
  EXPECT_EQ(Flush(), 1);
  Put("probe", "");
  EXPECT_EQ(Flush(), 0);
  waiter_.join();
  const std::vector<WatchResponse> rest = Take();
  ASSERT_EQ(rest.size(), 3);
  EXPECT_THAT(Describe(rest[0].events[0]), testing::EndsWith("was 1"));
  EXPECT_EQ(rest[1].revision, rest[0].revision + 1);
  EXPECT_EQ(rest[2].revision, rest[0].revision + 2);
}

TEST_F(InlineWatchTest, LeavesAnEventWithManyRecipientsToTheStage) {
  for (int i = 0; i < 100; ++i) Watch({.key = "popular"});
  StartWaiter();
  Put("popular", "");
  EXPECT_EQ(Flush(), 0);
  waiter_.join();
  EXPECT_EQ(Take().size(), 100);
}

TEST_F(InlineWatchTest, AFullSinkLosesNoEvent) {
  StartWaiter();
  sink_.set_capacity(0);
  Put("probe", "held");
  Put("probe", "skipped");
  EXPECT_EQ(Flush(), 0);
  EXPECT_EQ(stage_->stats().slow_watchers, 1);
  sink_.set_capacity(10);
  stream_->OnCapacityAvailable();
  waiter_.join();
  EXPECT_EQ(Take().size(), 2);
}

}  // namespace
}  // namespace kvorum::mvcc
