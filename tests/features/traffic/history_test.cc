#include "features/traffic/history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::traffic {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ElementsAre;

class TrafficHistoryTest : public ::testing::Test {
 protected:
  TrafficHistoryTest() { history_.Add(reading_); }

  // Records 1 read and 2 writes per second.
  void Run(Duration time) {
    for (; time > Duration::zero(); time -= History::kStep) {
      reading_.time += History::kStep;
      reading_.reads += 5;
      reading_.writes += 10;
      reading_.latency_counts[1] += 10;
      history_.Add(reading_);
    }
  }
  kvorumpb::TrafficResponse Report(Duration window) const {
    kvorumpb::TrafficResponse response;
    history_.Report(reading_.time + seconds(1), window, &response);
    return response;
  }

  Reading reading_ = {.reads = 1000, .latency_counts = {7, 7, 7}, .fsync_counts = {3, 3}};
  History history_;
};

TEST_F(TrafficHistoryTest, AnIntervalHasTheIncreaseOfEachCounter) {
  EXPECT_EQ(Report(minutes(5)).intervals_size(), 0);
  Run(seconds(10));
  const kvorumpb::TrafficResponse response = Report(minutes(5));
  ASSERT_EQ(response.intervals_size(), 2);
  const kvorumpb::TrafficInterval& oldest = response.intervals(0);
  EXPECT_EQ(oldest.age_milliseconds(), 6000);
  EXPECT_EQ(oldest.duration_milliseconds(), 5000);
  EXPECT_EQ(oldest.reads(), 5);
  EXPECT_EQ(oldest.writes(), 10);
  EXPECT_THAT(oldest.latency_counts(), ElementsAre(0, 10));
  EXPECT_THAT(oldest.fsync_counts(), ElementsAre());
}

TEST_F(TrafficHistoryTest, EveryWindowIsCoveredByAtMost360Intervals) {
  Run(hours(30));
  for (const Duration window :
       std::initializer_list<Duration>{minutes(5), minutes(15), minutes(16), hours(1), hours(3),
                                       hours(4), hours(12), hours(99)}) {
    const kvorumpb::TrafficResponse response = Report(window);
    int64_t writes = 0;
    for (const kvorumpb::TrafficInterval& interval : response.intervals())
      writes += interval.writes();
    EXPECT_EQ(writes, 2 * (std::min(window, History::kMaxWindow) / seconds(1)));
    EXPECT_LE(response.intervals_size(), 360);
  }
}

TEST_F(TrafficHistoryTest, APauseOfTheProcessIsOneLongInterval) {
  reading_.time += minutes(1);
  Run(seconds(5));
  EXPECT_EQ(Report(minutes(5)).intervals(0).duration_milliseconds(), 65'000);
}

}  // namespace
}  // namespace kvorum::traffic
