#include "server/versions/downgrade_monitor.h"

#include <gtest/gtest.h>

#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

TEST(IsDowngradedTest, IsTrueOnceAllMembersRunTheTargetRelease) {
  const Downgrade to_37{.enabled = true, .target_version = "3.7.0"};
  EXPECT_TRUE(IsDowngraded({{MemberId(1), "3.7.1"}, {MemberId(2), "3.7.4"}}, to_37));
  EXPECT_FALSE(IsDowngraded({{MemberId(1), "3.7.1"}, {MemberId(2), "3.8.0"}}, to_37));
  EXPECT_FALSE(IsDowngraded({{MemberId(1), "3.7.1"}, {MemberId(2), std::nullopt}}, to_37));
  EXPECT_FALSE(IsDowngraded({{MemberId(1), "3.7.1"}}, {.enabled = true, .target_version = "x"}));
  EXPECT_FALSE(IsDowngraded({{MemberId(1), "3.7.1"}}, {.target_version = "3.7.0"}));
}

class DowngradeMonitorTest : public ::testing::Test {
 protected:
  // Enables a downgrade, as former members of a later release would have done.
  void Announce(const std::string& version) {
    membershippb::DowngradeInfoSetRequest request;
    request.set_enabled(true);
    request.set_ver(version);
    ReplicatedState& state = member_.server->state();
    state.membership().ApplyDowngrade(request, state.store()->backend().batch());
    ASSERT_EQ(member_.server->status().downgrade_target, version);
  }
  bool Announced() { return !member_.server->status().downgrade_target.empty(); }

  MemberHarness member_;
};

TEST_F(DowngradeMonitorTest, LeaderCompletesTheDowngradeInTime) {
  member_.config.downgrade_check_time = std::chrono::seconds(30);
  member_.OpenAndWaitReady();
  Announce("3.7.0");
  const TimePoint announced = member_.clock.Now();
  EXPECT_TRUE(member_.StepUntil([&] { return !Announced(); }));
  EXPECT_GT(member_.clock.Now() - announced, std::chrono::seconds(20));
  EXPECT_LT(member_.clock.Now() - announced, std::chrono::seconds(31));
}

TEST_F(DowngradeMonitorTest, RequiresAllMembersAtTheTargetAndACheckInterval) {
  member_.OpenAndWaitReady();
  Announce("3.6.0");
  EXPECT_FALSE(member_.StepUntil([&] { return !Announced(); }));
  member_.Stop();
  member_.config.downgrade_check_time = Duration::zero();
  member_.OpenAndWaitReady();
  Announce("3.7.0");
  EXPECT_FALSE(member_.StepUntil([&] { return !Announced(); }));
}

}  // namespace
}  // namespace kvorum::server
