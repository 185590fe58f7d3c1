// The table of what a member can still do.

#include "server/own_facts.h"

#include <gtest/gtest.h>

#include <atomic>

namespace kvorum::server {
namespace {

static_assert(std::atomic<OwnFacts>::is_always_lock_free);

TEST(OwnFactsTest, TableOfCapabilities) {
  using enum Error;
  struct Row {
    const char* name;
    OwnFacts facts;
    Error write, cleanup, wait, shedding;
    bool reads_disk, accepts_leadership;
  };
  // clang-format off
  const Row rows[] = {
      {"healthy", {}, kOk, kOk, kOk, kOk, true, true},
      {"a stalled WAL, while it applies from memory",
       {.wal_stalled = true, .data_stalled = true},
       kOk, kOk, kOk, kOk, true, true},
      {"a stalled WAL without a quorum",
       {.wal_stalled = true, .blocked = true},
       kDiskStalled, kOk, kDiskStalled, kOk, true, true},
      {"one stalled disk for everything",
       {.wal_stalled = true, .data_stalled = true, .blocked = true, .others_serve = true},
       kDiskStalled, kOk, kDiskStalled, kDiskStalled, false, true},
      {"a stalled backend",
       {.backend_stalled = true, .data_stalled = true, .blocked = true, .others_serve = true},
       kDiskStalled, kOk, kDiskStalled, kDiskStalled, false, false},
      {"all disks are full",
       {.disk_full = true, .space_low = true, .blocked = true},
       kNoSpace, kNoSpace, kOk, kOk, true, false},
      {"only this disk is full",
       {.disk_full = true, .space_low = true, .blocked = true, .others_serve = true},
       kNoSpace, kOk, kDiskExhausted, kDiskExhausted, true, false},
      {"only this disk is full, and nothing is written",
       {.disk_full = true, .others_serve = true},
       kNoSpace, kOk, kOk, kNoSpace, true, false},
      // DiskSpaceGuard refuses the writes that need space.
      {"all disks are low", {.space_low = true}, kOk, kOk, kOk, kOk, true, true},
      {"only this disk is low",
       {.space_low = true, .others_serve = true},
       kOk, kOk, kOk, kNoSpace, true, true},
      // The closed wait list refuses the writes.
      {"fenced with the only copy",
       {.fenced = true, .blocked = true},
       kOk, kOk, kOk, kOk, true, true},
      {"fenced and current",
       {.fenced = true, .others_serve = true},
       kOk, kOk, kOk, kStopped, true, true},
      {"fenced and left behind",
       {.fenced = true, .blocked = true, .others_serve = true},
       kOk, kOk, kStopped, kStopped, true, true},
      {"removed", {.removed = true}, kStopped, kStopped, kStopped, kRemoved, true, true},
      {"rejected after an empty bootstrap", {.rejected = true},
       kEmptyBootstrap, kOk, kEmptyBootstrap, kEmptyBootstrap, true, true},
      // RaftFence keeps it from leading.
      {"outvoted", {.outvoted = true}, kOutvoted, kOk, kOutvoted, kOutvoted, true, true},
      {"a lag without a known cause",
       {.blocked = true, .others_serve = true},
       kOk, kOk, kOk, kTimeoutWaitAppliedIndex, true, true},
  };
  // clang-format on
  for (const Row& row : rows) {
    SCOPED_TRACE(row.name);
    EXPECT_EQ(WriteRefusal(row.facts, /*is_cleanup=*/false), row.write);
    EXPECT_EQ(WriteRefusal(row.facts, /*is_cleanup=*/true), row.cleanup);
    EXPECT_EQ(WaitRefusal(row.facts), row.wait);
    EXPECT_EQ(SheddingReason(row.facts), row.shedding);
    EXPECT_EQ(!RefusesDiskReads(row.facts), row.reads_disk);
    EXPECT_EQ(AcceptsLeadership(row.facts), row.accepts_leadership);
  }
}

TEST(OwnFactsTest, AFencedMemberHasNoLeader) {
  EXPECT_TRUE(HasLeader({.knows_leader = true}));
  EXPECT_FALSE(HasLeader({.knows_leader = true, .fenced = true}));
  EXPECT_FALSE(HasLeader({}));
}

TEST(OwnFactsTest, ReportsOnlyItsOwnFaults) {
  const MemberId self(1);
  const auto with = [&](ConditionType type, MemberId member) {
    const Condition condition{.type = type, .members = {member}};
    return ReportedFault({}, {.self = self, .conditions = {condition}, .ready = true});
  };
  EXPECT_EQ(with(ConditionType::kDiskStalled, self), "disk_stalled");
  EXPECT_EQ(with(ConditionType::kStateDiverged, self), "state_diverged");
  EXPECT_EQ(with(ConditionType::kStateDiverged, MemberId(2)), "");
  EXPECT_EQ(with(ConditionType::kAuditFailing, self), "");
  EXPECT_EQ(with(ConditionType::kDiskFailing, self), "disk_failing");
  const Condition no_access{.type = ConditionType::kDiskFailing, .subject = kNoAccessSubject};
  EXPECT_EQ(ReportedFault({}, {.conditions = {no_access}, .ready = true}), "");
  EXPECT_EQ(ReportedFault({.disk_full = true}, {.corrupt = true, .ready = true}), "corrupt");
  EXPECT_EQ(ReportedFault({.disk_full = true}, {.ready = true}), "disk_full");
  EXPECT_EQ(ReportedFault({.space_low = true}, {.ready = true}), "disk_full");
  EXPECT_EQ(ReportedFault({.fenced = true}, {.ready = true}), "not_ready");
  EXPECT_EQ(ReportedFault({.removed = true}, {.ready = true}), "not_ready");
  EXPECT_EQ(ReportedFault({}, {.ready = false}), "not_ready");
}

}  // namespace
}  // namespace kvorum::server
