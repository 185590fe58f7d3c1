// Tests inline delivery of events on the store's thread while the stage is idle.

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <thread>

#include "base/threads/wakeup_batch.h"
#include "tests/mvcc/watch/watch_fixture.h"

namespace kvorum::mvcc {
namespace {

class WatchInlineTest : public WatchTest {
 protected:
  static constexpr int kTries = 100;  // the stage may not be asleep yet

  // Publishes the batch while another thread is in Wait. Returns true if it was delivered inline.
  bool RunsInlineFor(EventBatch batch, InlinePolicy policy = InlinePolicy::kAny) {
    const Revision revision = batch.revision;
    absl::Notification begun;
    std::thread stage([&] {
      begun.Notify();
      stage_->Wait(TimePoint::max());
    });
    begun.WaitForNotification();
    {
      const WakeupBatch wakeups(policy);
      stage_->Publish(std::move(batch));
      stage_->Flush();
    }
    const bool delivered = stage_->delivered_revision() == revision;
    if (delivered) stage_->Wake();  // Otherwise Flush must have woken it.
    stage.join();
    Run();
    stage_->Wait(TimePoint::min());  // Consumes a late Wake.
    return delivered;
  }
  // Returns true if any of kTries attempts is delivered inline. Each attempt must deliver all
  // changes to `watches` watches.
  bool EverRunsInline(const std::vector<Change>& changes, size_t watches,
                      InlinePolicy policy = InlinePolicy::kAny) {
    for (int i = 0; i < kTries; ++i) {
      const bool ran_inline = RunsInlineFor(store_->Write(changes), policy);
      const std::vector<WatchResponse> responses = Take();
      EXPECT_EQ(responses.size(), watches);
      for (const WatchResponse& response : responses) {
        EXPECT_EQ(response.revision, store_->current_revision());
        EXPECT_EQ(response.events.size(), changes.size());
      }
      if (ran_inline) return true;
    }
    return false;
  }
  // A busy host may need many more attempts, so retry for up to 30 seconds.
  bool HasTimeLeft() const { return SystemClock().Now() - began_ < std::chrono::seconds(30); }

  const TimePoint began_ = SystemClock().Now();
};

TEST_F(WatchInlineTest, DeliversOneEventToAFewWatchesInline) {
  for (int i = 0; i < 3; ++i) Watch({.key = "a"});
  bool ran_inline = false;
  while (!ran_inline && HasTimeLeft()) ran_inline = EverRunsInline({{"a", "1"}}, 3);
  EXPECT_TRUE(ran_inline);
}

TEST_F(WatchInlineTest, NotOnAThreadThatDisallowsInlineRuns) {
  Watch({.key = "a"});
  EXPECT_FALSE(EverRunsInline({{"a", "1"}}, 1, InlinePolicy::kNone));
}

TEST_F(WatchInlineTest, NotForManyWatches) {
  for (int i = 0; i < 50; ++i) Watch({.key = "a"});
  EXPECT_FALSE(EverRunsInline({{"a", "1"}}, 50));
}

TEST_F(WatchInlineTest, NotForSeveralEvents) {
  Watch({.key = "a", .range_end = "c"});
  EXPECT_FALSE(EverRunsInline({{"a", "1"}, {"b", "1"}}, 1));
}

// The model's events never include their previous row.
TEST_F(WatchInlineTest, NotIfThePreviousValueMustBeRead) {
  Put("a", "0");
  Watch({.key = "a", .prev_kv = true});
  EXPECT_FALSE(EverRunsInline({{"a", "1"}}, 1));
}

TEST_F(WatchInlineTest, AWatchWhoseSinkIsFullMissesNothing) {
  Watch({.key = "a"});
  sink_.set_capacity(0);
  std::vector<std::string> expected;
  for (bool ran_inline = false; !ran_inline;) {
    ASSERT_TRUE(HasTimeLeft());
    ran_inline = RunsInlineFor(store_->Write({{"a", "1"}}));
    expected.push_back("put a=1 @" + std::to_string(store_->current_revision().value()));
  }
  EXPECT_EQ(stage_->stats().slow_watchers, 1);
  sink_.set_capacity(10);
  stream_->OnCapacityAvailable();
  std::vector<std::string> heard;
  for (const WatchResponse& response : Take()) {
    for (const WatchEvent& event : response.events) heard.push_back(Describe(event));
  }
  EXPECT_EQ(heard, expected);
}

}  // namespace
}  // namespace kvorum::mvcc
