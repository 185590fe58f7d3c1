// ThreadSanitizer must report no race in these correct uses of absl::Condition.

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <thread>

namespace kvorum {
namespace {

// The threads take turns, so each evaluates the other's condition when it unlocks.
TEST(TsanAbslMutexTest, ConditionsAreOrderedWithCriticalSections) {
  constexpr int kTurns = 200;
  absl::Mutex mutex;
  int turn = 0;
  std::thread odd([&] {
    for (int mine = 1; mine < kTurns; mine += 2) {
      const auto reached = [&] { return turn == mine; };
      const absl::MutexLock lock(&mutex, absl::Condition(&reached));
      ++turn;
    }
  });
  for (int mine = 0; mine < kTurns; mine += 2) {
    const auto reached = [&] { return turn == mine; };
    const absl::MutexLock lock(&mutex);
    mutex.Await(absl::Condition(&reached));
    ++turn;
  }
  odd.join();
  EXPECT_EQ(turn, kTurns);
}

}  // namespace
}  // namespace kvorum
