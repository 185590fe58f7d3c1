#include "features/join/service/replacement_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/kvorum.pb.h"
#include "tests/features/join/fixture.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::join {
namespace {

TEST(ReplacementStatusTest, CountsOnlySparesThatCouldTakeOver) {
  ManualClock clock;
  ReplacementStatus status({.size = 3}, &clock, std::chrono::seconds(9));
  const auto summary = [&] {
    status.Update(HealthyCluster(3));
    kvorumpb::DescribeResponse response;
    status.Describe(&response);
    EXPECT_EQ(status.LackOfSpares().empty(), response.replacement().newcomers() > 0);
    std::string text = StrCat(response.replacement().newcomers());
    for (const std::string& one : response.replacement().rejected_newcomers()) text += " " + one;
    return text;
  };
  Request request = JoinRequestOf(4, MemberId(4));
  status.OnRequest(request);
  EXPECT_EQ(summary(), "0");
  EXPECT_THAT(status.LackOfSpares(), testing::Not(testing::HasSubstr("start a new host")));
  status.OnResponse(request, {.reason = Reason::kUrlUnverified, .detail = "no route"});
  status.OnRequest(request);
  EXPECT_EQ(summary(), "0 m4: url_unverified: no route");
  status.OnResponse(request, {.reason = Reason::kClusterFull});
  EXPECT_EQ(summary(), "1");
  clock.Advance(std::chrono::seconds(10));
  status.OnRequest(request);
  EXPECT_EQ(summary(), "0") << "a survey does not renew the leader's acceptance";

  status.OnResponse(request, {.reason = Reason::kClusterFull});
  request.obstacle = "two clusters";
  status.OnRequest(request);
  EXPECT_EQ(summary(), "0 m4: two clusters");
  clock.Advance(std::chrono::seconds(10));
  EXPECT_EQ(summary(), "0");
}

}  // namespace
}  // namespace kvorum::join
