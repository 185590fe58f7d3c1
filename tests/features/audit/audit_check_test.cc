#include "features/audit/audit_check.h"

#include <gtest/gtest.h>

namespace kvorum::audit {
namespace {

TEST(AuditCheckTest, ANoSpaceErrorExpiresOnceSpaceIsFreeButOtherErrorsDoNot) {
  server::Conditions conditions;
  AuditCheck check(conditions, MemberId(1), "/audit/log");
  const auto fails_after = [&](const AuditCheck::Observation& observed) {
    for (int i = 0; i <= AuditCheck::kNoSpaceSamples; ++i) check.Sample(observed);
    return conditions.HasAny(server::ConditionType::kAuditFailing);
  };
  const Status full = absl::ResourceExhaustedError("full");
  constexpr uint64_t kPlenty = 1 << 30;
  EXPECT_FALSE(fails_after({.free_bytes = kPlenty}));
  EXPECT_TRUE(fails_after({.stalled = true, .free_bytes = kPlenty}));
  EXPECT_TRUE(fails_after({.free_bytes = kPlenty, .error = full})) << "as with a quota";
  EXPECT_TRUE(fails_after({.free_bytes = kPlenty, .out_of_inodes = true, .error = full}));
  EXPECT_TRUE(fails_after({.free_bytes = 0}));
  EXPECT_FALSE(fails_after({.free_bytes = kPlenty, .error = full, .failures = 1}));
  check.Sample({.free_bytes = kPlenty, .error = full, .failures = 2});
  EXPECT_TRUE(conditions.HasAny(server::ConditionType::kAuditFailing));
  EXPECT_TRUE(
      fails_after({.free_bytes = kPlenty, .error = absl::InternalError("EIO"), .failures = 3}));
}

}  // namespace
}  // namespace kvorum::audit
