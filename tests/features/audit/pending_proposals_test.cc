#include "features/audit/pending_proposals.h"

#include <gtest/gtest.h>

namespace kvorum::audit {
namespace {

TEST(PendingProposalsTest, EvictedProposalsAreStillRecognized) {
  PendingProposals pending(/*max_bytes=*/4096);
  const auto caller = std::make_shared<server::Caller>();
  for (uint64_t id = 100; id <= 1000; ++id) pending.Add(id, caller, TimePoint());
  EXPECT_LE(pending.size(), 16u);
  EXPECT_TRUE(pending.Take(100).value().evicted);
  EXPECT_EQ(pending.Take(1000).value().caller, caller);
  EXPECT_FALSE(pending.Take(1000));
  EXPECT_FALSE(pending.Take(99));
}

TEST(PendingProposalsTest, AMuchLaterProposalEvictsADroppedOne) {
  PendingProposals pending(/*max_bytes=*/4096);
  pending.Add(1, nullptr, TimePoint());
  pending.Add(2, nullptr, TimePoint(std::chrono::seconds(1)));
  pending.Add(3, nullptr, TimePoint(PendingProposals::kOvertaken));
  EXPECT_TRUE(pending.Take(2));
  EXPECT_EQ(pending.size(), 2u);
  EXPECT_TRUE(pending.Take(3));
  EXPECT_FALSE(pending.oldest());
}

}  // namespace
}  // namespace kvorum::audit
