#include "server/snapshot/snapshot_pacer.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class SnapshotPacerTest : public ::testing::Test {
 protected:
  static constexpr MemberId kPeer{7};

  // A try that takes so long and fails; how long raft then waits to hear of it.
  Duration RestAfterTry(Duration took) {
    pacer_.OnBegun(kPeer);
    clock_.Advance(took);
    pacer_.OnFailed(kPeer);
    const TimePoint failed = clock_.Now();
    for (const size_t before = reports_.size(); reports_.size() == before;) {
      clock_.Advance(std::chrono::milliseconds(100));
      delayed_.Step(clock_.Now());
    }
    return clock_.Now() - failed;
  }

  ManualClock clock_;
  DelayedCalls delayed_{clock_};
  std::vector<MemberId> reports_;
  SnapshotPacer pacer_{clock_, delayed_, [this](MemberId to) { reports_.push_back(to); }};
};

TEST_F(SnapshotPacerTest, BackoffGrowsWithTheCostAndNumberOfAttempts) {
  using std::chrono::seconds;
  EXPECT_EQ(RestAfterTry(seconds(0)), SnapshotPacer::kMinPause);
  pacer_.OnTaken(kPeer);
  EXPECT_EQ(RestAfterTry(seconds(5)), seconds(5));
  EXPECT_EQ(RestAfterTry(seconds(5)), seconds(10));
  EXPECT_EQ(RestAfterTry(seconds(5)), seconds(20));
  for (int i = 0; i < 20; ++i) RestAfterTry(seconds(5));
  EXPECT_EQ(RestAfterTry(seconds(5)), SnapshotPacer::kMaxPause);
  pacer_.OnTaken(kPeer);
  EXPECT_EQ(RestAfterTry(seconds(5)), seconds(5));
}

TEST_F(SnapshotPacerTest, QuickFailuresDoNotMultiplyThePauseAfterATimeout) {
  using std::chrono::seconds;
  for (int i = 0; i < 4; ++i) RestAfterTry(std::chrono::milliseconds(1));
  EXPECT_EQ(RestAfterTry(seconds(7)), seconds(7));
  EXPECT_EQ(RestAfterTry(seconds(7)), seconds(14));
}

TEST_F(SnapshotPacerTest, CheapAttemptsKeepAShortPause) {
  for (int i = 0; i < 30; ++i) {
    EXPECT_EQ(RestAfterTry(std::chrono::microseconds(500)), SnapshotPacer::kMinPause);
  }
}

TEST_F(SnapshotPacerTest, RestartedMemberDoesNotWait) {
  pacer_.OnBegun(kPeer);
  clock_.Advance(std::chrono::minutes(1));
  pacer_.OnFailed(kPeer);
  pacer_.OnProcessEnded(MemberId(8));
  EXPECT_TRUE(reports_.empty());
  pacer_.OnProcessEnded(kPeer);
  EXPECT_EQ(reports_, std::vector<MemberId>{kPeer});
  clock_.Advance(std::chrono::hours(1));
  delayed_.Step(clock_.Now());
  EXPECT_EQ(reports_.size(), 1u) << "each failure is reported once";
}

TEST_F(SnapshotPacerTest, ShutdownSkipsTheWait) {
  delayed_.Close();
  pacer_.OnBegun(kPeer);
  clock_.Advance(std::chrono::minutes(1));
  pacer_.OnFailed(kPeer);
  EXPECT_EQ(reports_.size(), 1u);
}

}  // namespace
}  // namespace kvorum::server
