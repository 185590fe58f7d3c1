#include "server/stages/log_retention.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kStep = LogRetention::kStepBytes;

// Adds entries [first, last], each of `bytes` including the overhead.
void Add(LogRetention* log, uint64_t first, uint64_t last, uint64_t bytes) {
  std::vector<LogEntry> entries;
  for (uint64_t i = first; i <= last; ++i) {
    entries.push_back(
        {.index = Index(i), .data = SharedBytes(std::string(bytes - kEntryOverheadBytes, 'x'))});
    EXPECT_EQ(LogBytes(entries.back()), bytes);
  }
  log->Add(entries);
}

TEST(LogRetentionTest, FewSmallEntriesAreAllKept) {
  LogRetention log(100, LogBounds());
  Add(&log, 1, 100, 200);
  const auto ends = log.At(Index(100), false);
  EXPECT_EQ(ends.forgotten, Index(0));
  EXPECT_EQ(ends.evicted, Index(0));
}

TEST(LogRetentionTest, DropsEntriesBeyondTheCatchUpCount) {
  LogRetention log(100, LogBounds());
  Add(&log, 1, 1000, 200);
  EXPECT_EQ(log.At(Index(1000), false).forgotten, Index(900));
  EXPECT_EQ(log.At(Index(100), false).forgotten, Index(0));
  EXPECT_EQ(log.At(Index(101), false).forgotten, Index(1));
  EXPECT_EQ(log.At(Index(1000), true).forgotten, Index(0)) << "a snapshot travels";
}

TEST(LogRetentionTest, OlderEntriesStayInMemoryOnlyForAFollowerThatLacksThem) {
  constexpr uint64_t kEntry = LogRetention::kRecentBytes / 4;
  LogRetention log(1000, {.memory_bytes = 20 * kEntry});
  Add(&log, 1, 30, kEntry);
  EXPECT_EQ(log.At(Index(30), false, /*replicated=*/Index(30)).evicted, Index(26));
  EXPECT_EQ(log.At(Index(30), false, /*replicated=*/Index(15)).evicted, Index(15));
  EXPECT_EQ(log.At(Index(30), false, /*replicated=*/Index(2)).evicted, Index(10));
  EXPECT_EQ(log.At(Index(12), false, /*replicated=*/Index(30)).evicted, Index(12));
  EXPECT_EQ(log.At(Index(30), false, /*replicated=*/Index(30)).forgotten, Index(0));
}

TEST(LogRetentionTest, LargeEntriesAreEvictedFirstAndDroppedLater) {
  LogRetention log(1000, {.memory_bytes = 10 * kStep, .catchup_bytes = 50 * kStep});
  Add(&log, 1, 30, kStep);
  auto ends = log.At(Index(30), false);
  EXPECT_EQ(ends.evicted, Index(20)) << "the newest ten stay";
  EXPECT_EQ(ends.forgotten, Index(0));
  Add(&log, 31, 100, kStep);
  for (const bool travels : {false, true}) {
    ends = log.At(Index(100), travels);
    EXPECT_EQ(ends.evicted, Index(90));
    EXPECT_EQ(ends.forgotten, Index(50));
  }
  log.Forget(Index(50));
  EXPECT_EQ(log.At(Index(100), false).evicted, Index(90)) << "as before";
}

TEST(LogRetentionTest, HonorsAMemoryLimitBelowOneStep) {
  LogRetention log(1000, {.memory_bytes = 1000});
  Add(&log, 1, 100, 200);
  EXPECT_EQ(log.At(Index(100), false).evicted, Index(95));
}

TEST(LogRetentionTest, KeepsUnappliedEntries) {
  LogRetention log(10, {.memory_bytes = 10 * kStep, .catchup_bytes = 20 * kStep});
  Add(&log, 1, 100, kStep);
  const auto ends = log.At(Index(40), false);
  EXPECT_EQ(ends.evicted, Index(40));
  EXPECT_EQ(ends.forgotten, Index(40)) << "by the bytes behind it";
}

// With mixed entry sizes, the retained bytes never exceed the limits by more than a step.
TEST(LogRetentionTest, TheBoundsHoldForAnyEntries) {
  const auto random = NewSeededRandom(1);
  const LogBounds bounds{.memory_bytes = 8 * kStep, .catchup_bytes = 40 * kStep};
  LogRetention log(1'000'000, bounds);
  std::vector<uint64_t> sizes = {0};
  Index forgotten;
  for (uint64_t i = 1; i <= 3000; ++i) {
    sizes.push_back(kEntryOverheadBytes + random->Uniform(random->Uniform(2 * kStep) + 1));
    Add(&log, i, i, sizes.back());
    const auto ends = log.At(Index(i), false);
    forgotten = std::max(forgotten, ends.forgotten);
    log.Forget(forgotten);
    if (i % 50 != 0) continue;
    uint64_t in_memory = 0;
    uint64_t offered = 0;
    for (uint64_t k = i; k > forgotten.value(); --k) {
      offered += sizes[k];
      if (k > ends.evicted.value()) in_memory += sizes[k];
    }
    EXPECT_LE(in_memory, bounds.memory_bytes + 3 * kStep);
    EXPECT_LE(offered, bounds.catchup_bytes + 3 * kStep);
    if (i > 1000) {
      EXPECT_GE(in_memory, bounds.memory_bytes);
      EXPECT_GE(offered, bounds.catchup_bytes);
    }
  }
}

TEST(LogRetentionTest, SingleMemberKeepsFewEntriesAndOnlyInMemory) {
  LogRetention log(1000, LogBounds());
  Add(&log, 1, 100, LogRetention::kRecentBytes / 8);
  EXPECT_EQ(log.At(Index(100), false).evicted, Index(0));
  EXPECT_EQ(log.AloneAt(Index(100)).evicted, Index(92));
  EXPECT_EQ(log.AloneAt(Index(100)).forgotten, Index(92));
  EXPECT_EQ(log.AloneAt(Index(50)).forgotten, Index(50));
}

}  // namespace
}  // namespace kvorum::server
