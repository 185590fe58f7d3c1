#include "base/backoff.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

namespace kvorum {
namespace {

// Returns the next `count` delays in nanoseconds.
std::vector<int64_t> NextDelays(Backoff& backoff, const BackoffPolicy& policy, size_t count) {
  std::vector<int64_t> delays;
  while (delays.size() < count) delays.push_back(backoff.Next(policy).count());
  return delays;
}

TEST(BackoffTest, DoublesFromTheMinimumToTheMaximum) {
  Backoff backoff;
  EXPECT_EQ(NextDelays(backoff, {.min = Duration(1), .max = Duration(10)}, 6),
            (std::vector<int64_t>{1, 2, 4, 8, 10, 10}));
}

TEST(BackoffTest, AddsTheIncrementAfterDoubling) {
  Backoff backoff;
  EXPECT_EQ(NextDelays(backoff, {.increment = Duration(1), .max = Duration(10)}, 5),
            (std::vector<int64_t>{1, 3, 7, 10, 10}));
}

TEST(BackoffTest, ResetReturnsToTheShortestDelay) {
  const BackoffPolicy policy = {.min = Duration(5)};
  Backoff backoff;
  EXPECT_FALSE(backoff.active());
  NextDelays(backoff, policy, 3);
  EXPECT_TRUE(backoff.active());
  EXPECT_EQ(backoff.delay(), Duration(20));
  backoff.Reset();
  EXPECT_FALSE(backoff.active());
  EXPECT_EQ(backoff.Next(policy), Duration(5));
}

TEST(BackoffTest, ChangedBoundsApplyAtOnce) {
  Backoff backoff;
  EXPECT_EQ(backoff.Next({.min = Duration(1)}), Duration(1));
  EXPECT_EQ(backoff.Next({.min = Duration(50)}), Duration(50));
  EXPECT_EQ(backoff.Next({.min = Duration(50), .max = Duration(7)}), Duration(7));
  EXPECT_EQ(backoff.Next({.increment = Duration(50), .max = Duration(9)}), Duration(9));
  EXPECT_EQ(backoff.Next({}), Duration(18));
}

TEST(BackoffTest, DoesNotOverflow) {
  Backoff backoff;
  EXPECT_EQ(NextDelays(backoff, {.min = Duration(1)}, 100).back(), kLongestWait.count());
  EXPECT_EQ(backoff.Next({.increment = kLongestWait}), kLongestWait);
}

TEST(BackoffTest, JitterCoversItsWholeRange) {
  EXPECT_EQ(Jitter(Duration::zero()), Duration::zero());
  std::set<int64_t> seen;
  for (int i = 0; i < 1000; ++i) seen.insert(Jitter(Duration(2)).count());
  EXPECT_EQ(seen, (std::set<int64_t>{0, 1, 2}));
}

}  // namespace
}  // namespace kvorum
