// Tests that a lost write is repeated, and that no write is applied twice.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class RepeatedWriteTest : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.Configure([](Config* config) {
      config->snapshot_count = 20;
      config->snapshot_catchup_entries = 5;
      config->log_bounds.catchup_bytes = 0;
    });
    ASSERT_NO_FATAL_FAILURE(cluster_.OpenAndWaitReady());
    cluster_.StepFor(std::chrono::seconds(1));
    leader_ = cluster_.leader();
    ASSERT_NE(leader_, kNobody);
    follower_ = (leader_ + 1) % 3;
    other_ = (leader_ + 2) % 3;
  }

  // Drops the proposals from now on, and keeps copies of them.
  void CaptureProposals() {
    cluster_.network.lose = [this](const raft::Message& message) {
      if (message.type == raft::MessageType::kProp) captured_.push_back(message);
      return message.type == raft::MessageType::kProp;
    };
  }
  void LoseNothing() {
    cluster_.network.lose = [](const raft::Message&) { return false; };
  }
  // Starts a put of the key "k", and steps without advancing the clock.
  TestCall& Start(size_t at) {
    calls_.push_back(cluster_.StartPut(at, "k", "v"));
    cluster_.StepFor(Duration::zero());
    return *calls_.back();
  }
  Error Await(const TestCall& call) {
    EXPECT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    return call.error;
  }
  // Returns how often the key has been written, once any repetition has had time to commit.
  int64_t TimesApplied() {
    cluster_.StepFor(std::chrono::seconds(1));
    if (!cluster_.Get(other_, "k")) return 0;
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    RangeResult result;
    EXPECT_EQ(cluster_.at(other_).Range(request, &result), Error::kOk);
    etcdserverpb::RangeResponse response;
    FillRangeResponse(result, &response);
    return response.kvs(0).version();
  }
  void AwaitSuccessor() {
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.LeaderBut(leader_) != kNobody; }));
  }

  std::vector<std::unique_ptr<TestCall>> calls_;
  std::vector<raft::Message> captured_;
  ClusterHarness cluster_{3};
  size_t leader_ = 0;
  size_t follower_ = 0;
  size_t other_ = 0;
};

TEST_F(RepeatedWriteTest, WritesToADeadLeaderSucceed) {
  cluster_.Crash(leader_);
  const TestCall& first = Start(follower_);
  const TestCall& second = Start(other_);
  EXPECT_EQ(Await(first), Error::kOk);
  EXPECT_EQ(Await(second), Error::kOk);
  EXPECT_EQ(TimesApplied(), 2);
}

TEST_F(RepeatedWriteTest, AWriteThatTheSuccessorCommitsIsNotRepeated) {
  cluster_.network.lose = [](const raft::Message& message) {
    return message.type == raft::MessageType::kAppResp;
  };
  const TestCall& call = Start(follower_);
  ASSERT_FALSE(call.done());
  cluster_.Crash(leader_);
  LoseNothing();
  EXPECT_EQ(Await(call), Error::kOk);
  EXPECT_EQ(TimesApplied(), 1);
}

TEST_F(RepeatedWriteTest, ADeposedLeaderRepeatsItsOwnWrite) {
  cluster_.network.Split({cluster_.IdOf(leader_)});
  const TestCall& call = Start(leader_);
  ASSERT_NO_FATAL_FAILURE(AwaitSuccessor());
  cluster_.network.Split({});
  EXPECT_EQ(Await(call), Error::kOk);
  EXPECT_EQ(TimesApplied(), 1);
}

TEST_F(RepeatedWriteTest, TheFormerLeaderDoesNotForwardADelayedOriginal) {
  CaptureProposals();
  const TestCall& call = Start(follower_);
  ASSERT_EQ(captured_.size(), 1u);
  cluster_.Crash(leader_);
  LoseNothing();
  EXPECT_EQ(Await(call), Error::kOk);
  ASSERT_OK(cluster_.Open(leader_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  cluster_.network.Inject(captured_[0]);
  EXPECT_EQ(TimesApplied(), 1);
}

TEST_F(RepeatedWriteTest, AWriteThatASnapshotContainsTimesOut) {
  cluster_.network.lose = [to = cluster_.IdOf(follower_)](const raft::Message& message) {
    return message.to == to && message.type == raft::MessageType::kApp;
  };
  const TestCall& call = Start(follower_);
  cluster_.network.Split({cluster_.IdOf(follower_)});
  LoseNothing();
  for (int i = 0; i < 300; ++i) ASSERT_EQ(cluster_.Put(leader_, "filler", "v"), Error::kOk);
  cluster_.Stop(leader_);
  ASSERT_OK(cluster_.Open(leader_));
  ASSERT_EQ(cluster_.Put(leader_, "filler", "v"), Error::kOk);
  ASSERT_FALSE(call.done());
  cluster_.network.Split({});
  EXPECT_NE(Await(call), Error::kOk);
  EXPECT_EQ(TimesApplied(), 1);
}

TEST_F(RepeatedWriteTest, AWriteThatAConnectionHasLostIsSentAgainInTheSameTerm) {
  const Term term = cluster_.at(leader_).status().raft_term;
  const TimePoint begin = cluster_.clock.Now();
  CaptureProposals();
  const TestCall& call = Start(follower_);
  ASSERT_EQ(captured_.size(), 1u);
  LoseNothing();
  EXPECT_EQ(Await(call), Error::kOk);
  EXPECT_LT(cluster_.clock.Now() - begin, std::chrono::milliseconds(200));
  cluster_.network.Inject(captured_[0]);  // The original was only delayed.
  EXPECT_EQ(TimesApplied(), 1);
  EXPECT_EQ(cluster_.at(leader_).status().raft_term, term);
}

TEST_F(RepeatedWriteTest, AWriteThatIsOnlySlowIsSentOnce) {
  int copies = 0;
  cluster_.network.lose = [&](const raft::Message& message) {
    copies += message.type == raft::MessageType::kProp ? 1 : 0;
    return message.type == raft::MessageType::kAppResp;
  };
  const TestCall& call = Start(follower_);
  cluster_.StepFor(std::chrono::seconds(2));
  LoseNothing();
  EXPECT_EQ(Await(call), Error::kOk);
  EXPECT_EQ(copies, 1);
}

}  // namespace
}  // namespace kvorum::server
