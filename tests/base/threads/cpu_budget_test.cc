#include "base/threads/cpu_budget.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace kvorum {
namespace {

size_t BudgetOf(size_t affinity, std::optional<double> quota, const std::string& gomaxprocs = "") {
  return CpuLimits{.affinity = affinity, .quota = quota, .gomaxprocs = gomaxprocs}.Budget();
}

TEST(CpuBudgetTest, IsTheSmallerOfAffinityAndQuota) {
  EXPECT_EQ(BudgetOf(192, std::nullopt), 192u);
  EXPECT_EQ(BudgetOf(192, 1), 1u);
  EXPECT_EQ(BudgetOf(2, 16), 2u);
  EXPECT_EQ(BudgetOf(2, 1e30), 2u);
}

TEST(CpuBudgetTest, RoundsTheQuotaUp) {
  EXPECT_EQ(BudgetOf(8, 0.01), 1u);
  EXPECT_EQ(BudgetOf(8, 2.5), 3u);
}

TEST(CpuBudgetTest, GomaxprocsOverridesInEitherDirection) {
  EXPECT_EQ(BudgetOf(192, 8, "3"), 3u);
  EXPECT_EQ(BudgetOf(2, 1, "16"), 16u);
  EXPECT_EQ(BudgetOf(2, 1, "+016"), 16u);
  EXPECT_EQ(BudgetOf(2, 1, "2147483647"), kMaxCpuBudget);
}

TEST(CpuBudgetTest, IgnoresTheValuesThatGoIgnores) {
  for (const char* const value :
       {"", "0", "-2", "+", "+-2", "++2", " 2", "2 ", "2.5", "500m", "0x2", "1_0", "2147483648"}) {
    EXPECT_EQ(BudgetOf(8, 5, value), 5u) << value;
  }
}

}  // namespace
}  // namespace kvorum
