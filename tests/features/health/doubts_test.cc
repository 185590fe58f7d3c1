#include "features/health/doubts.h"

#include <gtest/gtest.h>

namespace kvorum::health {
namespace {

TEST(IneffectiveSettingsTest, RaisesAConditionForEachOfTheFirstEightEvenOfOneFlag) {
  Doubts doubts(10, {.flag = "prefix-quota", .text = "It matches no key.", .ineffective = true});
  doubts[0] = {.flag = "audit-log", .text = "It is only unusual."};
  server::Conditions conditions;
  const IneffectiveSettings settings(doubts, conditions);
  const std::vector<server::Condition> active = conditions.Active();
  ASSERT_EQ(active.size(), 8U);
  EXPECT_STREQ(server::ConditionName(active[0].type), "setting_ineffective");
  EXPECT_EQ(active[0].subject, "prefix-quota");
  EXPECT_EQ(active[0].detail, "It matches no key.");
}

}  // namespace
}  // namespace kvorum::health
