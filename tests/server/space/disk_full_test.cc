// On a full backend disk, writes fail, reads continue, no entry is skipped, and the leadership
// moves to another member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/space/disk_space_guard.h"
#include "server/stages/disk_health.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using ::testing::IsEmpty;

// Fails only the store's writes and leaves the reported free space unchanged, so that requests are
// not rejected earlier.
void Fill(FaultEnv& env) {
  env.Inject({.op = FaultEnv::Op::kWrite,
              .and_all_after = true,
              .path_part = "/member/store-",
              .status = absl::ResourceExhaustedError("no space left on device")});
}
void Empty(FaultEnv& env) { env.ClearFaults(); }
// Retries in real time, because RocksDB's threads do not use the test's clock.
template <typename Harness>
bool StepUntilSpaceIsFound(Harness& harness, const std::function<bool()>& done) {
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (std::chrono::steady_clock::now() < give_up) {
    if (harness.StepUntil(done)) return true;
  }
  return false;
}

class DiskFullTest : public ::testing::Test {
 protected:
  void SetUp() override {
    member_.OpenAndWaitReady();
    ASSERT_EQ(member_.Put("before", "1"), Error::kOk);
  }

  void FillDisk() { Fill(member_.env); }
  void ReclaimSpace() { Empty(member_.env); }
  // Puts and flushes until a put fails. The store notices a full disk only when it flushes.
  int PutUntilFailure() {
    int puts = 0;
    EXPECT_TRUE(member_.StepUntil([&] {
      (void)member_.server->state().store()->backend().RequestFlush();
      return member_.Put(StrCat("k", puts++), "1") != Error::kOk;
    }));
    return puts;
  }

  MemberHarness member_;
};

TEST_F(DiskFullTest, WritesReportAFullDiskAndAllApplyOnceThereIsSpace) {
  FillDisk();
  const int puts = PutUntilFailure();
  const Index applied = member_.server->status().raft_applied_index;

  // The write fails immediately, not at its deadline.
  const TimePoint asked = member_.clock.Now();
  EXPECT_EQ(member_.Put("late", "1"), Error::kNoSpace);
  EXPECT_LT(member_.clock.Now() - asked, std::chrono::seconds(1));
  EXPECT_EQ(member_.Value("before"), "1");
  EXPECT_EQ(member_.server->status().raft_applied_index, applied);

  ReclaimSpace();
  ASSERT_TRUE(
      StepUntilSpaceIsFound(member_, [&] { return member_.Put("after", "1") == Error::kOk; }));
  for (int i = 0; i < puts; ++i) EXPECT_EQ(member_.Value(StrCat("k", i)), "1") << i;
  member_.Stop();
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("after"), "1");
}

TEST_F(DiskFullTest, ProposedWritesTimeOutBecauseTheyMayBeApplied) {
  FillDisk();
  std::vector<std::unique_ptr<TestCall>> calls;
  ASSERT_TRUE(member_.StepUntil([&] {
    (void)member_.server->state().store()->backend().RequestFlush();
    calls.push_back(member_.Start(MemberHarness::PutRequest("x", StrCat(calls.size()))));
    calls.push_back(member_.Start(MemberHarness::PutRequest("y", StrCat(calls.size()))));
    member_.StepUntilIdle();
    return calls.back()->done() && calls.back()->error != Error::kOk;
  }));
  for (const auto& call : calls) {
    EXPECT_TRUE(call->done());
    EXPECT_TRUE(call->error == Error::kOk || call->error == Error::kTimeout);
  }
}

TEST_F(DiskFullTest, CompactionWaitsForSpaceAndReportsIt) {
  for (int i = 0; i < 50; ++i) ASSERT_EQ(member_.Put("a", StrCat(i)), Error::kOk);
  FillDisk();
  ASSERT_EQ(member_.Compact(50), Error::kOk);
  TestWait done;
  member_.server->WaitCompacted(&done);
  ASSERT_TRUE(StepUntilSpaceIsFound(member_, [&] { return done.done(); }));
  EXPECT_EQ(done.error, Error::kDiskFull);
  ReclaimSpace();
  EXPECT_TRUE(StepUntilSpaceIsFound(member_, [&] {
    TestWait again;
    member_.server->WaitCompacted(&again);
    return member_.StepUntil([&] { return again.done(); }) && again.error == Error::kOk;
  }));
  EXPECT_EQ(member_.Value("a"), "49");
}

TEST_F(DiskFullTest, BackendWithoutAccessToItsDirectoryWaitsForIt) {
  member_.env.Inject({.op = FaultEnv::Op::kOpen,
                      .and_all_after = true,
                      .path_part = ".sst",
                      .status = absl::InternalError("open: Permission denied")});
  const int puts = PutUntilFailure();
  EXPECT_EQ(member_.Value("before"), "1");
  member_.env.ClearFaults();
  ASSERT_TRUE(
      StepUntilSpaceIsFound(member_, [&] { return member_.Put("after", "1") == Error::kOk; }));
  for (int i = 0; i < puts; ++i) EXPECT_EQ(member_.Value(StrCat("k", i)), "1") << i;
}

TEST_F(DiskFullTest, MemberWithoutAccessStartsNoPeriodicFlush) {
  member_.server->host().conditions.Raise(
      {.type = ConditionType::kDiskFailing, .subject = kNoAccessSubject});
  mvcc::Backend& backend = member_.server->state().store()->backend();
  ASSERT_OK(backend.Flush());
  const auto is_flushed = [&] { return *backend.FlushedIndex() == member_.server->applied(); };
  ASSERT_EQ(member_.Put("a", "1"), Error::kOk);
  EXPECT_FALSE(member_.StepUntil(is_flushed));
  member_.server->host().conditions.Clear(ConditionType::kDiskFailing, kNoAccessSubject);
  EXPECT_TRUE(StepUntilSpaceIsFound(member_, is_flushed));
}

// Compactions and deletions free space, but need some first.
TEST_F(DiskFullTest, ReservesTheLastSpaceForCompactionsAndDeletions) {
  for (int i = 0; i < 50; ++i) ASSERT_EQ(member_.Put("a", StrCat(i)), Error::kOk);
  member_.Stop();
  member_.env.Inject({.op = FaultEnv::Op::kWrite,  // Leaves the WAL without a spare segment.
                      .and_all_after = true,
                      .path_part = "/0.tmp",
                      .status = absl::ResourceExhaustedError("no space left on device")});
  member_.OpenAndWaitReady();
  member_.env.SetFreeBytes(DiskSpaceGuard::kReservedBytes / 2);
  member_.clock.Advance(DiskSpaceGuard::kInterval);  // The last check was at startup.
  ASSERT_TRUE(member_.StepUntil([&] { return member_.Put("b", "1") == Error::kNoSpace; }));
  EXPECT_EQ(member_.Value("b"), std::nullopt);
  etcdserverpb::InternalRaftRequest deletion;
  deletion.mutable_delete_range()->set_key("before");
  EXPECT_EQ(member_.Do(std::move(deletion))->error, Error::kOk);
  EXPECT_EQ(member_.Compact(50), Error::kOk);
  TestWait done;
  member_.server->WaitCompacted(&done);
  ASSERT_TRUE(member_.StepUntil([&] { return done.done(); }));
  EXPECT_EQ(done.error, Error::kOk);
  member_.env.SetFreeBytes(uint64_t{1} << 40);
  EXPECT_TRUE(member_.StepUntil([&] { return member_.Put("b", "1") == Error::kOk; }));
}

TEST_F(DiskFullTest, OneLogLineAndTheStatusReportTheSpaceThatWritesNeed) {
  constexpr uint64_t kFree = 5 << 20;
  member_.Stop();
  member_.env.Inject({.op = FaultEnv::Op::kWrite,  // Leaves the WAL without a spare segment.
                      .and_all_after = true,
                      .path_part = "/0.tmp",
                      .status = absl::ResourceExhaustedError("no space left on device")});
  member_.OpenAndWaitReady();
  EXPECT_THAT(member_.server->status().errors, IsEmpty());
  ASSERT_OK(log::Configure({}));  // The fixtures of other tests raise the level.
  testing::internal::CaptureStderr();
  member_.env.SetFreeBytes(kFree);
  ASSERT_TRUE(member_.StepUntil([&] { return member_.Put("b", "1") == Error::kNoSpace; }));
  EXPECT_EQ(member_.Put("b", "1"), Error::kNoSpace);
  const std::vector<std::string> errors = member_.server->status().errors;
  ASSERT_EQ(errors.size(), 1u);
  const std::string free = StrCat("in /data: ", kFree, " bytes are free, writes need ");
  const size_t at = errors[0].find(free);
  ASSERT_NE(at, std::string::npos) << errors[0];
  const uint64_t needed = std::stoull(errors[0].substr(at + free.size()));
  EXPECT_GE(needed, static_cast<uint64_t>(DiskSpaceGuard::kReservedBytes));
  member_.env.SetFreeBytes(needed + (1 << 20));  // The memtables may have grown.
  // The status recovers without a write.
  EXPECT_TRUE(member_.StepUntil([&] { return member_.server->status().errors.empty(); }));
  EXPECT_EQ(member_.Put("b", "1"), Error::kOk);
  const std::string lines = testing::internal::GetCapturedStderr();
  for (const char* line :
       {"disk space is low", "disk space is available again; accepting all requests"}) {
    const size_t first = lines.find(line);
    EXPECT_NE(first, std::string::npos) << line << " in " << lines;
    EXPECT_EQ(lines.find(line, first + 1), std::string::npos) << line << " in " << lines;
  }
  EXPECT_NE(lines.find(StrCat("\"free-bytes\":", kFree, ",\"needed-bytes\":")), std::string::npos);
}

// ---- In a cluster -------------------------------------------------------------------------------

class DiskFullClusterTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kBoundBytes = 1 << 20;

  void SetUp() override {
    cluster_.Configure([](Config* config) {
      config->log_bounds.memory_bytes = kBoundBytes;
      config->log_bounds.uncommitted_bytes = kBoundBytes;
    });
    cluster_.OpenAndWaitReady();
    first_ = cluster_.leader();
    ASSERT_NE(first_, kNobody);
  }
  size_t Other(int n) const { return (first_ + static_cast<size_t>(n)) % cluster_.nodes.size(); }
  // Fills the disks of `members` and writes through them until `done` returns true.
  void FillUntil(const std::vector<size_t>& members, const std::function<bool()>& done) {
    for (const size_t i : members) Fill(cluster_.nodes[i]->env);
    ASSERT_TRUE(cluster_.StepUntil([&] {
      for (const size_t i : members) (void)NoticesThatItIsFull(i);
      return done();
    }));
  }
  bool NoticesThatItIsFull(size_t i) {
    (void)cluster_.at(i).state().store()->backend().RequestFlush();
    calls_.push_back(cluster_.StartPut(i, "during", StrCat(calls_.size())));
    return calls_.back()->done() && calls_.back()->error == Error::kNoSpace;
  }
  Duration ElectionTimeout() const {
    return std::chrono::milliseconds(cluster_.nodes[0]->config.election_timeout_ms);
  }

  std::vector<std::unique_ptr<TestCall>> calls_;
  ClusterHarness cluster_{3};
  size_t first_ = 0;  // The initial leader.
};

TEST_F(DiskFullClusterTest, LeaderTransfersLeadership) {
  FillUntil({first_}, [this] { return cluster_.LeaderBut(first_) != kNobody; });
  const size_t next = cluster_.LeaderBut(first_);
  EXPECT_EQ(cluster_.Put(next, "after", "1"), Error::kOk);
  EXPECT_EQ(cluster_.Get(next, "after"), "1");
}

TEST_F(DiskFullClusterTest, LeadershipMovesToTheMemberWithSpace) {
  const bool in_order = cluster_.IdOf(Other(1)) < cluster_.IdOf(Other(2));
  const size_t full = Other(in_order ? 1 : 2);  // The first transfer target.
  const size_t has_space = Other(in_order ? 2 : 1);
  FillUntil({first_, full}, [&] { return cluster_.leader() == has_space; });
  EXPECT_EQ(cluster_.Put(has_space, "after", "1"), Error::kOk);
  EXPECT_EQ(cluster_.leader(), has_space);
}

TEST_F(DiskFullClusterTest, LeaderStaysIfAllDisksAreFull) {
  FillUntil({0, 1, 2}, [this] {
    return NoticesThatItIsFull(0) && NoticesThatItIsFull(1) && NoticesThatItIsFull(2);
  });
  cluster_.StepFor(3 * ElectionTimeout());  // A member may take over before it notices.
  const size_t leader = cluster_.leader();
  ASSERT_NE(leader, kNobody);
  const Term term = cluster_.at(leader).status().raft_term;
  cluster_.StepFor(10 * ElectionTimeout());
  EXPECT_EQ(cluster_.leader(), leader);
  EXPECT_EQ(cluster_.at(leader).status().raft_term, term);
}

TEST_F(DiskFullClusterTest, FollowerShedsItsClientsButStillProposesACleanup) {
  const size_t full = Other(1);
  FillUntil({full}, [&] { return NoticesThatItIsFull(full); });
  ASSERT_EQ(cluster_.Put(first_, "a", "1"), Error::kOk);
  cluster_.StepFor(2 * ElectionTimeout());
  EXPECT_EQ(cluster_.at(full).SheddingReason(), Error::kDiskExhausted);
  TestWait read;
  cluster_.at(full).ReadIndex(TimePoint::max(), &read);
  ASSERT_TRUE(cluster_.StepUntil([&] { return read.done(); }));
  EXPECT_EQ(read.error, Error::kDiskExhausted);

  TestCall& cleanup = *calls_.emplace_back(std::make_unique<TestCall>());
  cleanup.is_cleanup = true;
  auto deletion = std::make_unique<etcdserverpb::InternalRaftRequest>();
  deletion->mutable_delete_range()->set_key("a");
  cluster_.at(full).Propose(std::move(deletion), TimePoint::max(), &cleanup);
  cluster_.StepFor(Duration::zero());
  EXPECT_EQ(cluster_.Get(first_, "a"), std::nullopt);

  Empty(cluster_.nodes[full]->env);
  EXPECT_TRUE(StepUntilSpaceIsFound(
      cluster_, [&] { return cluster_.at(full).SheddingReason() == Error::kOk; }));
}

TEST_F(DiskFullClusterTest, NobodyShedsClientsIfAllDisksAreFull) {
  FillUntil({0, 1, 2}, [this] {
    return NoticesThatItIsFull(0) && NoticesThatItIsFull(1) && NoticesThatItIsFull(2);
  });
  cluster_.StepFor(10 * ElectionTimeout());
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster_.at(i).SheddingReason(), Error::kOk) << i;
}

TEST_F(DiskFullClusterTest, MemberThatKeepsItsReserveShedsWritersWhileAnotherHasSpace) {
  const auto shed_after_filling = [&](size_t i) {
    cluster_.nodes[i]->env.SetFreeBytes(0);
    cluster_.nodes[i]->env.Inject({.op = FaultEnv::Op::kWrite,  // Allows no new spare segment.
                                   .and_all_after = true,
                                   .path_part = ".tmp",
                                   .status = absl::ResourceExhaustedError("no space left")});
    EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.Put(i, "a", "1") == Error::kNoSpace; }));
    cluster_.StepFor(3 * ElectionTimeout());
    return cluster_.at(i).SheddingReason();
  };
  EXPECT_EQ(shed_after_filling(first_), Error::kNoSpace);
  EXPECT_EQ(shed_after_filling(Other(1)), Error::kNoSpace);
  EXPECT_EQ(shed_after_filling(Other(2)), Error::kOk);
  EXPECT_EQ(cluster_.at(first_).SheddingReason(), Error::kOk);
}

TEST_F(DiskFullClusterTest, FollowerAcceptsBoundedDataUntilThereIsSpace) {
  const size_t full = Other(1);
  FillUntil({full}, [&] { return NoticesThatItIsFull(full); });
  const std::string value(kBoundBytes / 4, 'x');
  for (int i = 0; i < 40; ++i) ASSERT_EQ(cluster_.Put(first_, "large", value), Error::kOk);
  EXPECT_LT(cluster_.at(full).status().raft_index + 20, cluster_.at(first_).status().raft_index);

  Empty(cluster_.nodes[full]->env);
  ASSERT_TRUE(StepUntilSpaceIsFound(cluster_, [&] {
    return cluster_.at(full).status().raft_applied_index ==
           cluster_.at(first_).status().raft_applied_index;
  }));
  EXPECT_EQ(cluster_.HashKv(full), cluster_.HashKv(first_));
}

}  // namespace
}  // namespace kvorum::server
