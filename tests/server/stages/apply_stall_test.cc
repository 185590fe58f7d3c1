// Tests how ApplyStall detects that the cluster has lost entries that this member has applied.

#include "server/stages/apply_stall.h"

#include <gtest/gtest.h>

#include "tests/raft/network.h"

namespace kvorum::server {
namespace {

class ApplyStallAheadTest : public testing::Test {
 protected:
  ApplyStallAheadTest() {
    net_.Elect(1);
    Apply();
  }

  void Apply() {
    net_.Propose(1, "a");
    EXPECT_FALSE(IsAhead());
  }
  Index applied() { return net_.node(2).applied(); }
  bool IsAhead() {
    return stall_.Tick(net_.node(2), {}, [](Index) { return true; }).ahead;
  }

  raft::testing::Network net_{{.voters = 3}};
  ApplyStall stall_{10};
};

TEST_F(ApplyStallAheadTest, ALowerCommitIndexIsProofUntilTheMemberAppliesAgain) {
  stall_.OnProbe(1);
  EXPECT_FALSE(stall_.OnResponse(2, applied() - 1));
  EXPECT_FALSE(IsAhead()) << "the response belongs to another request";
  EXPECT_TRUE(stall_.OnResponse(1, applied() - 1));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(IsAhead());
  Apply();
}

TEST_F(ApplyStallAheadTest, ItEndsWhenTheClusterReachesTheIndex) {
  stall_.OnProbe(1);
  stall_.OnResponse(1, applied() - 1);
  stall_.OnProbe(2);
  EXPECT_TRUE(IsAhead());
  stall_.OnResponse(2, applied());
  EXPECT_FALSE(IsAhead());
}

TEST_F(ApplyStallAheadTest, EntriesThatOvertakeTheResponseProveNothing) {
  const Index at_probe = applied();
  stall_.OnProbe(1);
  Apply();
  ASSERT_GT(applied(), at_probe);
  stall_.OnResponse(1, at_probe);
  EXPECT_FALSE(IsAhead());
}

}  // namespace
}  // namespace kvorum::server
