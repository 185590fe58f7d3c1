#include "server/wait/request_id.h"

#include <gtest/gtest.h>

#include <set>

namespace kvorum::server {
namespace {

constexpr WallTime kThen{std::chrono::milliseconds(0x0123456789)};

TEST(RequestIdTest, ALeaseIdIsMemberTimeCounter) {
  RequestIdGenerator ids(MemberId(0xABCD123456787234), kThen, /*random=*/7);
  EXPECT_EQ(ids.NextLeaseId(), LeaseId(0x7234012345678901));
  EXPECT_EQ(ids.NextLeaseId(), LeaseId(0x7234012345678902));
}

TEST(RequestIdTest, RequestIdsAscendFromTheHighestStart) {
  RequestIdGenerator ids(MemberId(0xABCD12345678F234), kThen, /*random=*/0x1111FFFFFFFFFFFE);
  EXPECT_EQ(ids.Next(), 0xF2347FFFFFFFFFFFu);
  EXPECT_EQ(ids.Next(), 0xF234800000000000u);
}

TEST(RequestIdTest, ProcessesThatStartAtTheSameTimeShareNoRequestId) {
  std::set<uint64_t> seen;
  for (const uint64_t random : {0x5EED00000001u, 0x0BAD00000002u}) {
    RequestIdGenerator ids(MemberId(1), kThen, random);
    for (int i = 0; i < 1000; ++i) seen.insert(ids.Next());
  }
  EXPECT_EQ(seen.size(), 2000u);
}

TEST(RequestIdTest, LeaseIdsArePositive) {
  RequestIdGenerator ids(MemberId(0xFFFF), kThen, /*random=*/0);
  EXPECT_GT(ids.NextLeaseId(), LeaseId(0));
}

}  // namespace
}  // namespace kvorum::server
