#include "server/versions/version_monitor.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

MemberVersions Of(const std::vector<std::optional<std::string>>& versions) {
  MemberVersions servers;
  for (const auto& version : versions) servers[MemberId(servers.size() + 1)] = version;
  return servers;
}

TEST(DecideClusterVersionTest, IsTheLowestMemberVersion) {
  EXPECT_EQ(DecideClusterVersion("", Of({"3.7.1", "3.6.4"}), {}), "3.6.0");
  EXPECT_EQ(DecideClusterVersion("", Of({"3.7.1", std::nullopt}), {}), "3.0.0");
  EXPECT_EQ(DecideClusterVersion("3.6.0", Of({"3.7.1", "3.7.0"}), {}), "3.7.0");
  EXPECT_EQ(DecideClusterVersion("3.6.0", Of({"3.7.1", std::nullopt}), {}), std::nullopt);
  EXPECT_EQ(DecideClusterVersion("3.7.0", Of({"3.7.1", "3.6.4"}), {}), std::nullopt);
}

TEST(DecideClusterVersionTest, StaysAt35UnlessAMemberRuns36) {
  EXPECT_EQ(DecideClusterVersion("3.5.0", Of({"3.7.1", "3.7.1"}), {}), std::nullopt);
  EXPECT_EQ(DecideClusterVersion("3.5.0", Of({"3.7.1", "3.6.4"}), {}), "3.6.0");
  EXPECT_EQ(DecideClusterVersion("3.4.0", Of({"3.7.1", "3.7.1"}), {}), "3.7.0");
}

TEST(DecideClusterVersionTest, DropsWithADowngradeAndStaysThere) {
  const Downgrade to_36{.enabled = true, .target_version = "3.6.0"};
  EXPECT_EQ(DecideClusterVersion("3.7.0", Of({"3.7.1", "3.7.1"}), to_36), "3.6.0");
  EXPECT_EQ(DecideClusterVersion("3.6.0", Of({"3.7.1", "3.7.1"}), to_36), std::nullopt);
  EXPECT_EQ(DecideClusterVersion("3.6.0", Of({"3.7.1", "3.6.4"}), to_36), std::nullopt);
  EXPECT_EQ(DecideClusterVersion("3.7.0", Of({"3.7.1", std::nullopt}), to_36), std::nullopt);
}

TEST(DecideClusterVersionTest, IgnoresATargetOtherThanThePreviousRelease) {
  for (const char* target : {"3.5.0", "3.8.0", "", "x"}) {
    const Downgrade downgrade{.enabled = true, .target_version = target};
    EXPECT_EQ(DecideClusterVersion("3.7.0", Of({"3.7.1"}), downgrade), std::nullopt) << target;
  }
}

}  // namespace
}  // namespace kvorum::server
