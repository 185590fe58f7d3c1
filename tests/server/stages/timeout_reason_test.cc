#include "server/stages/timeout_reason.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/server/member_ids.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kElectionTimeout = seconds(1);

class TimeoutReasonTest : public ::testing::Test {
 protected:
  TimeoutReasonTest() {
    Join(3);
    clock_.Advance(seconds(60));
  }
  // Creates members 1 to `count`, all connected as of now.
  void Join(uint64_t count) {
    members_.clear();
    for (uint64_t id = 1; id <= count; ++id) {
      members_.push_back({.id = MemberId(id)});
      active_since_[MemberId(id)] = clock_.Now();
    }
  }
  void Disconnect(uint64_t id) { active_since_.erase(MemberId(id)); }
  void Reconnect(uint64_t id) { active_since_[MemberId(id)] = clock_.Now(); }
  TimePoint Ago(Duration time) { return clock_.Now() - time; }
  Error Of(TimePoint began) { return reason_.Of(began); }

  ManualClock clock_;
  MemberId leader_{2};
  std::vector<MemberInfo> members_;
  std::map<MemberId, TimePoint> active_since_;
  TimeoutReason reason_{{.self = kSelf,
                         .election_timeout = kElectionTimeout,
                         .leader = [this] { return leader_; },
                         .members = [this] { return members_; },
                         .active_since = [this](MemberId id) -> std::optional<TimePoint> {
                           const auto it = active_since_.find(id);
                           if (it == active_since_.end()) return std::nullopt;
                           return it->second;
                         }}};
};

TEST_F(TimeoutReasonTest, ConnectedFollowerReportsNoReason) {
  EXPECT_EQ(Of(Ago(seconds(7))), Error::kTimeout);
}

TEST_F(TimeoutReasonTest, FollowerReasonDependsOnItsConnectionToTheLeader) {
  const TimePoint began = clock_.Now();
  Disconnect(3);
  EXPECT_EQ(Of(began), Error::kTimeout);
  Disconnect(2);
  EXPECT_EQ(Of(began), Error::kTimeoutDueToConnectionLost);
  Reconnect(2);
  EXPECT_EQ(Of(began), Error::kTimeoutDueToConnectionLost) << "not without interruption";
  clock_.Advance(milliseconds(1));
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeout);
}

TEST_F(TimeoutReasonTest, WithoutALeaderThereIsNoReason) {
  leader_ = MemberId(0);
  Disconnect(2);
  Disconnect(3);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeout);
}

TEST_F(TimeoutReasonTest, ALeaderNeedsAMajorityOfTheMembers) {
  leader_ = kSelf;
  Disconnect(2);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeout);
  Disconnect(3);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeoutDueToConnectionLost);
  Join(4);
  clock_.Advance(seconds(1));
  Disconnect(4);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeout);
  Disconnect(3);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeoutDueToConnectionLost) << "half is not enough";
  Join(1);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeout);
}

TEST_F(TimeoutReasonTest, BlamesThePreviousLeaderWithinTwoTimeoutsBeforeAnElection) {
  leader_ = kSelf;
  const TimePoint elected = clock_.Now();
  reason_.OnElected(elected);
  clock_.Advance(seconds(7));
  EXPECT_EQ(Of(elected - 2 * kElectionTimeout), Error::kTimeout);
  EXPECT_EQ(Of(elected - 2 * kElectionTimeout + milliseconds(1)), Error::kTimeoutDueToLeaderFail);
  EXPECT_EQ(Of(elected - milliseconds(1)), Error::kTimeoutDueToLeaderFail);
  EXPECT_EQ(Of(elected), Error::kTimeout);
}

TEST_F(TimeoutReasonTest, ThePreviousLeadersFailureComesBeforeLostConnections) {
  leader_ = kSelf;
  Disconnect(2);
  Disconnect(3);
  const TimePoint began = clock_.Now();
  clock_.Advance(milliseconds(500));
  reason_.OnElected(clock_.Now());
  EXPECT_EQ(Of(began), Error::kTimeoutDueToLeaderFail);
  EXPECT_EQ(Of(clock_.Now()), Error::kTimeoutDueToConnectionLost);
}

}  // namespace
}  // namespace kvorum::server
