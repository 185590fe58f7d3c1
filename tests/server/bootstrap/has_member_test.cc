#include "server/bootstrap/has_member.h"

#include <gtest/gtest.h>

#include "server/bootstrap/bootstrap.h"
#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

// After a power failure at any point, HasMember must tell whether a start needs the initial
// cluster.
TEST(HasMemberTest, IsTrueWhenAStartNeedsNoInitialCluster) {
  int with = 0, without = 0, completed = 0;
  for (int64_t calls = 1; completed < 3; ++calls) {
    MemberHarness member;
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Bootstrap(member.config, member.env, member.clock).ok()) ++completed;
    member.env.Crash({.names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                      .seed = static_cast<uint64_t>(calls)});
    const bool has_member = HasMember(member.config, member.env);
    ++(has_member ? with : without);
    member.config.initial_cluster.clear();
    EXPECT_EQ(Bootstrap(member.config, member.env, member.clock).ok(), has_member)
        << "after " << calls << " calls";
    ASSERT_LT(calls, 1000);
  }
  EXPECT_GT(with, 3);
  EXPECT_GT(without, 3);
}

TEST(HasMemberTest, IsTrueAfterAMemberHasRun) {
  MemberHarness member;
  EXPECT_FALSE(HasMember(member.config, member.env));
  member.OpenAndWaitReady();
  member.Crash();
  EXPECT_TRUE(HasMember(member.config, member.env));
}

}  // namespace
}  // namespace kvorum::server
