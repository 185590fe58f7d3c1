#include "server/wait/log_timeline.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

TimePoint At(int seconds) { return TimePoint(std::chrono::seconds(seconds)); }

class LogTimelineTest : public ::testing::Test {
 protected:
  WriteTimes Of(uint64_t index) const {
    WriteTimes times;
    timeline_.Fill(Index(index), &times);
    return times;
  }
  LogTimeline timeline_;
};

TEST_F(LogTimelineTest, AnEntryHasTheTimesOfItsBatches) {
  timeline_.OnLogged(Index(10), At(1));
  timeline_.OnLogged(Index(12), At(2));
  timeline_.OnLogged(Index(20), At(3));
  timeline_.OnSynced(Index(10), At(2), At(3));
  timeline_.OnSynced(Index(20), At(4), At(6));
  timeline_.OnCommitted(Index(10), At(5));
  timeline_.OnCommitted(Index(15), At(7));
  const WriteTimes times = Of(12);
  EXPECT_EQ(times.logged, At(2));
  EXPECT_EQ(times.write_begun, At(4));
  EXPECT_EQ(times.synced, At(6));
  EXPECT_EQ(times.committed, At(7));
  EXPECT_EQ(Of(13).logged, At(3));
}

TEST_F(LogTimelineTest, UnknownTimesAreTheEpoch) {
  EXPECT_EQ(Of(1).logged, TimePoint());
  timeline_.OnLogged(Index(10), At(1));
  EXPECT_EQ(Of(9).logged, TimePoint()) << "may have come before the first batch";
  EXPECT_EQ(Of(10).logged, At(1));
  EXPECT_EQ(Of(11).logged, TimePoint());
  EXPECT_EQ(Of(10).synced, TimePoint());
}

TEST_F(LogTimelineTest, EntriesThatReplaceOthersHaveTheirOwnTimes) {
  timeline_.OnLogged(Index(10), At(1));
  timeline_.OnLogged(Index(20), At(2));
  timeline_.OnLogged(Index(30), At(3));
  timeline_.OnLogged(Index(15), At(4));
  EXPECT_EQ(Of(15).logged, At(4));
  EXPECT_EQ(Of(20).logged, TimePoint());
}

TEST_F(LogTimelineTest, OldBatchesAreForgotten) {
  for (size_t i = 1; i <= 2 * LogTimeline::kBatches; ++i) {
    timeline_.OnLogged(Index(2 * i), At(static_cast<int>(i)));
  }
  EXPECT_EQ(Of(2).logged, TimePoint());
  EXPECT_EQ(Of(4 * LogTimeline::kBatches).logged, At(2 * LogTimeline::kBatches));
}

}  // namespace
}  // namespace kvorum::server
