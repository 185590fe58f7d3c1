#include "server/stages/read_pool.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/crc32c.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;

constexpr TimePoint AtMs(int ms) { return TimePoint(std::chrono::hours(1) + milliseconds(ms)); }

TEST(ReadPoolTest, QueuesABurstAndRunsShortReadsBesideIt) {
  absl::Notification release;
  absl::Notification short_read_done;
  ReadPool pool;
  pool.Start();
  int queued = 0;
  while (queued < 5000 && pool.Run([&] { release.WaitForNotification(); })) ++queued;
  EXPECT_EQ(queued, 5000);
  EXPECT_TRUE(pool.RunShort([&] { short_read_done.Notify(); }));
  short_read_done.WaitForNotification();
  release.Notify();
  pool.Stop();
}

TEST(LowPriorityPacerTest, DoesNotSleepWithoutClients) {
  LowPriorityPacer pace;
  pace.OnLowPriorityWork(AtMs(0), AtMs(5));
  EXPECT_LE(pace.paused_until(), AtMs(5));
}

TEST(LowPriorityPacerTest, SleepsTwiceItsWorkTimeWhileClientsAreActive) {
  LowPriorityPacer pace;
  pace.OnClientRead(AtMs(0));
  pace.OnLowPriorityWork(AtMs(10), AtMs(13));
  EXPECT_EQ(pace.paused_until(), AtMs(19));
  pace.OnLowPriorityWork(AtMs(51), AtMs(54));
  EXPECT_LE(pace.paused_until(), AtMs(54));
}

TEST(LowPriorityPacerTest, SleepsOfConcurrentWorkAddUp) {
  LowPriorityPacer pace;
  pace.OnClientRead(AtMs(0));
  pace.OnLowPriorityWork(AtMs(0), AtMs(3));
  pace.OnLowPriorityWork(AtMs(1), AtMs(4));
  EXPECT_EQ(pace.paused_until(), AtMs(15));
}

TEST(LowPriorityPacerTest, DiskStallDoesNotCauseALongSleep) {
  LowPriorityPacer pace;
  pace.OnClientRead(AtMs(0));
  pace.OnLowPriorityWork(AtMs(0), AtMs(60'000));
  EXPECT_EQ(pace.paused_until(), AtMs(60'000) + LowPriorityPacer::kMaxSleep);
}

// A chunk's sleep is known only after it has returned, so the next few chunks may start earlier.
TEST(ReadPoolTest, LowPriorityWorkSleepsWhileAClientReads) {
  constexpr int kChunks = 20;
  const std::string work(1 << 20, 'x');
  // A chunk that takes longer than this, as under a sanitizer, does not cause a longer sleep.
  Duration shortest = LowPriorityPacer::kMaxSleep / LowPriorityPacer::kPauseFactor;
  ReadPool pool;
  pool.Start();
  const TimePoint begin = SystemClock().Now();
  for (int i = 0; i < kChunks; ++i) {
    absl::Notification done;
    ASSERT_TRUE(pool.RunLowPriority([&] {
      EXPECT_TRUE(pool.Run([] {}));
      const TimePoint chunk_begin = SystemClock().Now();
      EXPECT_NE(Crc32cPortable(0, work), 0u);
      shortest = std::min(shortest, SystemClock().Now() - chunk_begin);
      done.Notify();
    }));
    done.WaitForNotification();
  }
  EXPECT_GE(SystemClock().Now() - begin, kChunks * shortest * 3 / 2);
  pool.Stop();
}

}  // namespace
}  // namespace kvorum::server
