#include "api/services/downgrade_target.h"

#include <gtest/gtest.h>

#include "tests/api/front_end_fixture.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;

TEST(DowngradeTargetTest, IsAMinorReleaseOrASemanticVersion) {
  for (const char* text : {"3.6", "3.6.0", "3.6.17", "03.06.1", "3.6.0-rc.1", "3.6.1+a-b.c"}) {
    const auto target = ParseDowngradeTarget(text);
    ASSERT_TRUE(target) << text;
    EXPECT_EQ(target->cluster_version(), "3.6.0") << text;
  }
  for (const char* text : {"", "3", "3.", ".6", "3.6.", "3.6.0.0", "v3.6", "3.6-rc.1", "3.+6",
                           "3. 6", "3.6.0-a_b", "3.6.99999999999999999999"}) {
    EXPECT_FALSE(ParseDowngradeTarget(text)) << text;
  }
}

TEST(DowngradeTargetTest, MustBeThePreviousReleaseWithNoDowngradeInProgress) {
  const DowngradeTarget to_36{.major = 3, .minor = 6};
  EXPECT_TRUE(CheckDowngrade(to_36, "3.7.0", /*under_way=*/false).ok());
  EXPECT_STATUS(CheckDowngrade(to_36, "3.7.0", /*under_way=*/true), StatusCode::FAILED_PRECONDITION,
                "etcdserver: cluster has a downgrade job in progress");
  EXPECT_FALSE(CheckDowngrade({3, 4}, "3.5.0", /*under_way=*/false).ok());
  for (const DowngradeTarget other : {DowngradeTarget{3, 5}, {3, 7}, {3, 8}, {2, 6}, {4, 6}}) {
    EXPECT_STATUS(CheckDowngrade(other, "3.7.0", /*under_way=*/true), StatusCode::INVALID_ARGUMENT,
                  "etcdserver: invalid downgrade target version");
  }
}

}  // namespace
}  // namespace kvorum::api
