#include "server/membership/etcd_releases.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;

TEST(EtcdReleasesTest, DifferencesEndWithTheirPatchRelease) {
  const auto has = [](const char* version, ReleaseDifference difference) {
    return HasDifference(ParseServerVersion(version).value(), difference);
  };
  EXPECT_TRUE(has("3.6.8", ReleaseDifference::kNestedTxn));
  EXPECT_FALSE(has("3.6.9", ReleaseDifference::kNestedTxn));
  EXPECT_TRUE(has("3.5.29+git", ReleaseDifference::kPutInTxn));
  EXPECT_FALSE(has("3.5.30", ReleaseDifference::kPutInTxn));
  EXPECT_TRUE(has("3.6.16", ReleaseDifference::kRangeInTxn));
  EXPECT_FALSE(has("3.7.0-rc.0", ReleaseDifference::kRangeInTxn));
  EXPECT_FALSE(has("3.6.0", ReleaseDifference::kPermissionsInAlarm));
  EXPECT_TRUE(has("3.3.27", ReleaseDifference::kLearnerUpdate));
  for (const char* const version : {"3.4.45", "3.5.32", "3.6.13", "3.7.0"}) {
    EXPECT_TRUE(has(version, ReleaseDifference::kNestedPutInAlarm)) << version;
  }
  for (const char* const version : {"3.5.33", "3.6.14", "3.7.1"}) {
    EXPECT_FALSE(has(version, ReleaseDifference::kNestedPutInAlarm)) << version;
  }
  EXPECT_TRUE(has("3.5.37", ReleaseDifference::kOverlappingAlarms));
  EXPECT_FALSE(has("3.6.0", ReleaseDifference::kOverlappingAlarms));
}

TEST(EtcdReleasesTest, AWriteOnlyUserNeedsAPatchedRelease) {
  const ClusterUsage usage{.auth_enabled = true, .write_only_user = "log\n"};
  EXPECT_THAT(ForeseeDifference({3, 6, 8}, usage).value(),
              testing::AllOf(HasSubstr(R"("log\n")"), HasSubstr("etcd 3.6.11 or later")));
  EXPECT_THAT(ForeseeDifference({3, 5, 16}, usage).value(), HasSubstr("etcd 3.5.30 or later"));
  EXPECT_FALSE(ForeseeDifference({3, 6, 11}, usage));
  EXPECT_FALSE(ForeseeDifference({3, 7, 0}, usage));
  EXPECT_FALSE(ForeseeDifference({3, 6, 8}, {.auth_enabled = true}));
}

TEST(EtcdReleasesTest, OnlyReleasesFrom35To37CanBePeers) {
  EXPECT_THAT(RefuseRelease({3, 4, 45}).value(), HasSubstr("convert them in place"));
  EXPECT_THAT(RefuseRelease({3, 3, 0}).value(), HasSubstr("Upgrade it to etcd 3.4"));
  EXPECT_THAT(RefuseRelease({3, 8, 0}).value(), HasSubstr("downgrade every member to etcd 3.7"));
  EXPECT_FALSE(RefuseRelease({3, 5, 0}));
  EXPECT_FALSE(RefuseRelease({3, 7, 99}));
}

}  // namespace
}  // namespace kvorum::server
