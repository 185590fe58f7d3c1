#include "mvcc/watch/watch_inbox.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <thread>

namespace kvorum::mvcc {
namespace {

EventBatch BatchAt(int64_t revision) { return {.revision = Revision(revision)}; }

TEST(WatchInboxTest, BatchesAreVisibleBeforeTheyAreFlushed) {
  WatchInbox inbox(1 << 20);
  inbox.PushBatch(BatchAt(2));
  inbox.PushBatch(BatchAt(3));
  inbox.Wait(TimePoint::max());  // returns at once
  EXPECT_EQ(inbox.Take().inputs.size(), 2);
  EXPECT_TRUE(inbox.Take().empty());
}

// This test hangs if Flush does not wake the stage.
TEST(WatchInboxTest, FlushWakesTheWaiter) {
  WatchInbox inbox(1 << 20);
  std::thread stage([&] { inbox.Wait(TimePoint::max()); });
  inbox.PushBatch(BatchAt(2));
  inbox.Flush(/*watched=*/true);
  stage.join();
}

// This test also hangs on failure. In some rounds the stage is asleep before the batch arrives.
TEST(WatchInboxTest, WithoutWatchesCompactionOrMemoryUseWakesTheWaiter) {
  EventBatch large = BatchAt(2);
  large.events.push_back({.row = SharedBytes(std::string(1 << 19, 'x'))});
  const EventBatch compaction = {.revision = Revision(2), .compacted = Revision(2)};
  for (int round = 0; round < 200; ++round) {
    WatchInbox inbox(1 << 20);
    absl::Notification begun;
    std::thread stage([&] {
      begun.Notify();
      inbox.Wait(TimePoint::max());
    });
    begun.WaitForNotification();
    inbox.PushBatch(round % 2 == 0 ? large : compaction);
    inbox.Flush(/*watched=*/false);
    stage.join();
  }
}

}  // namespace
}  // namespace kvorum::mvcc
