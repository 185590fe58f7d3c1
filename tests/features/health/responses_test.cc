#include "features/health/responses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/features/health/views.h"

namespace kvorum::health {
namespace {

TEST(ResponsesTest, SeparatesAlarmsFromOtherErrors) {
  etcdserverpb::StatusResponse response;
  for (const char* const error :
       {"etcdserver: no leader", "memberID:18446744073709551615  alarm:NOSPACE ", "alarm:CORRUPT",
        "a false alarm:NOSPACE", "memberID:x alarm:NOSPACE"}) {
    response.add_errors(error);
  }
  const MemberState state = StateOf(response);
  ASSERT_EQ(state.alarms.size(), 2u);
  EXPECT_EQ(state.alarms[0].member, MemberId(UINT64_MAX));
  EXPECT_EQ(state.alarms[0].type, "NOSPACE");
  EXPECT_EQ(state.alarms[1].member, MemberId());
  EXPECT_EQ(state.alarms[1].type, "CORRUPT");
  EXPECT_THAT(state.errors,
              ::testing::ElementsAre("a false alarm:NOSPACE", "memberID:x alarm:NOSPACE"));
}

TEST(ResponsesTest, TheViewHasTheAlarmsOfTheMostAdvancedMemberAndIsSortedByName) {
  ClusterView view = HealthyView();
  view.members[0].name = "";
  view.members[1].name = "z";
  view.members[1].state->applied = view.committed + 1;
  view.members[1].state->alarms = {{MemberId(0xa1), "NOSPACE"}};
  view.members[2].state->alarms = {{MemberId(0xa1), "CORRUPT"}};
  CompleteView(&view);
  ASSERT_EQ(view.alarms.size(), 1u);
  EXPECT_EQ(view.alarms[0].type, "NOSPACE");
  EXPECT_EQ(view.members[0].name, "m3");
  EXPECT_EQ(view.members[1].name, "z");
}

}  // namespace
}  // namespace kvorum::health
