#include "server/stages/leader_transfers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/stages/job_stage.h"
#include "tests/server/cluster_harness.h"
#include "tests/server/member_harness.h"
#include "tests/server/member_ids.h"

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr MemberId kOther(2);
constexpr MemberId kLearner(3);

// Member 1 is the leader and member 2 a follower. The test simulates Raft.
class LeaderTransfersTest : public ::testing::Test {
 protected:
  LeaderTransfersTest() {
    stage_.Add(transfers_);
    Settle();
  }
  void Settle() {
    while (stage_.Step(Wait::kNo)) {
    }
  }
  void Pass(Duration time) {
    clock_.Advance(time);
    Settle();
  }
  void Begin(MemberId target, TimePoint deadline = TimePoint::max()) {
    transfers_.Begin(target, deadline, &call_);
    Settle();
  }

  ManualClock clock_;
  JobStage stage_{clock_};
  MemberId leader_ = kSelf;
  std::vector<uint64_t> tried_;
  LeaderTransfers transfers_{{.self = kSelf,
                              .clock = &clock_,
                              .interval = milliseconds(100),
                              .leader = [this] { return leader_; },
                              .is_voter = [](MemberId id) { return id == kSelf || id == kOther; },
                              .transfer = [this](MemberId id) { tried_.push_back(id.value()); }}};
  TestWait call_;
};

TEST_F(LeaderTransfersTest, IsAbandonedWhenTheTargetExits) {
  Begin(kOther);
  transfers_.GiveUp(kLearner);
  EXPECT_FALSE(call_.done()) << "that was somebody else";
  transfers_.GiveUp(kOther);
  ASSERT_TRUE(call_.done());
  EXPECT_EQ(call_.error, Error::kTimeoutLeaderTransfer);
  EXPECT_FALSE(transfers_.Abandon(&call_));
}

TEST_F(LeaderTransfersTest, CompletesWhenTheTargetLeads) {
  testing::internal::CaptureStderr();
  Begin(kOther);
  EXPECT_THAT(tried_, ElementsAre(2));
  Pass(milliseconds(100));
  EXPECT_FALSE(call_.done());
  leader_ = raft::kNone;
  Pass(milliseconds(100));
  EXPECT_FALSE(call_.done()) << "nobody leads yet";
  leader_ = kOther;
  Pass(milliseconds(100));
  ASSERT_TRUE(call_.done());
  EXPECT_EQ(call_.error, Error::kOk);
  EXPECT_THAT(tried_, ElementsAre(2)) << "asked once";
  const std::string lines = testing::internal::GetCapturedStderr();
  EXPECT_THAT(lines, HasSubstr("\"msg\":\"leadership transfer starting\",\"local-member-id\":\"1\","
                               "\"current-leader-member-id\":\"1\","
                               "\"transferee-member-id\":\"2\"}"));
  EXPECT_THAT(lines, HasSubstr("\"msg\":\"leadership transfer finished\",\"local-member-id\":\"1\","
                               "\"old-leader-member-id\":\"1\",\"new-leader-member-id\":\"2\","
                               "\"took\":\"300ms\"}"));
}

TEST_F(LeaderTransfersTest, RejectsNonVoters) {
  for (const MemberId target : {kLearner, MemberId(0), MemberId(4711)}) {
    TestWait call;
    transfers_.Begin(target, TimePoint::max(), &call);
    ASSERT_TRUE(call.done());
    EXPECT_EQ(call.error, Error::kBadLeaderTransferee);
  }
  EXPECT_THAT(tried_, IsEmpty());
}

TEST_F(LeaderTransfersTest, OnlyALeaderCanTransfer) {
  leader_ = kOther;
  Begin(MemberId(4711));
  EXPECT_EQ(call_.error, Error::kNotLeader) << "before it looks for the member";
}

TEST_F(LeaderTransfersTest, TimesOutAtTheClientsDeadline) {
  Begin(kOther, clock_.Now() + milliseconds(250));
  Pass(milliseconds(200));
  EXPECT_FALSE(call_.done());
  Pass(milliseconds(100));
  ASSERT_TRUE(call_.done());
  EXPECT_EQ(call_.error, Error::kTimeoutLeaderTransfer);
}

TEST_F(LeaderTransfersTest, ClientDisconnectAbandonsTheRequest) {
  Begin(kOther);
  EXPECT_TRUE(transfers_.Abandon(&call_));
  EXPECT_FALSE(transfers_.Abandon(&call_));
  leader_ = kOther;
  Pass(milliseconds(100));
  EXPECT_FALSE(call_.done());
}

TEST_F(LeaderTransfersTest, StopFailsAllTransfersAndRejectsNewOnes) {
  Begin(kOther);
  transfers_.Close(Error::kStopped);
  ASSERT_TRUE(call_.done());
  EXPECT_EQ(call_.error, Error::kStopped);
  TestWait late;
  transfers_.Begin(kOther, TimePoint::max(), &late);
  ASSERT_TRUE(late.done());
  EXPECT_EQ(late.error, Error::kStopped);
}

TEST(MoveLeaderTest, SingleMemberCanTransferOnlyToItself) {
  MemberHarness member;
  member.OpenAndWaitReady();
  const auto move = [&](MemberId target) {
    TestWait call;
    member.server->MoveLeader(target, TimePoint::max(), &call);
    EXPECT_TRUE(member.StepUntil([&] { return call.done(); }));
    return call.error;
  };
  EXPECT_EQ(move(MemberId(4711)), Error::kBadLeaderTransferee);
  EXPECT_EQ(move(member.server->member_id()), Error::kOk);
  EXPECT_EQ(member.Put("a", "1"), Error::kOk) << "it leads as before";
}

// Each member receives a put at every step of a transfer, so some puts reach a leader that is
// transferring, and some reach one that has stepped down and knows no successor yet.
TEST(MoveLeaderTest, EveryPutDuringTheTransferIsAppliedOnce) {
  for (const bool succeeds : {true, false}) {
    SCOPED_TRACE(succeeds ? "the other takes over" : "the transfer is given up");
    TestWait move;
    std::vector<std::unique_ptr<TestCall>> puts;
    ClusterHarness cluster(3);
    cluster.OpenAndWaitReady();
    const size_t first = cluster.leader(), next = (first + 1) % 3;
    cluster.network.lose = [succeeds](const raft::Message& message) {
      return !succeeds && message.type == raft::MessageType::kTimeoutNow;
    };
    cluster.at(first).MoveLeader(cluster.IdOf(next), TimePoint::max(), &move);
    for (int step = 0; step < 20; ++step) {
      for (size_t i = 0; i < 3; ++i) puts.push_back(cluster.StartPut(i, "a", "1"));
      cluster.Step();
    }
    cluster.StepFor(milliseconds(succeeds ? 0 : 1500));
    EXPECT_EQ(cluster.leader(), succeeds ? next : first);
    for (const auto& put : puts) {
      ASSERT_TRUE(put->done());
      EXPECT_EQ(put->error, Error::kOk);
    }
    etcdserverpb::HashKVResponse hash;
    ASSERT_EQ(cluster.at(first).HashKv(Revision(0), &hash), Error::kOk);
    EXPECT_EQ(hash.hash_revision(), 1 + std::ssize(puts));
  }
}

}  // namespace
}  // namespace kvorum::server
