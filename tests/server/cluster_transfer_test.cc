// Tests the requests that are in flight when the leader changes.

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

// Has three voters and a learner.
class ClusterTransferTest : public ::testing::Test {
 protected:
  static constexpr size_t kLearner = 3;

  void SetUp() override {
    cluster_.Configure([](Config* config) { config->strict_reconfig_check = false; });
    cluster_.OpenAndWaitReady();
    old_ = cluster_.leader();
    next_ = (old_ + 1) % 3;
    third_ = (old_ + 2) % 3;
    const std::string url = ClusterHarness::UrlOf(kLearner);
    const MemberChange addition{
        .kind = MemberChange::Kind::kAddLearner, .id = MemberId(0x1000), .peer_urls = {url}};
    ASSERT_EQ(cluster_.Change(old_, addition), Error::kOk);
    const std::string members = cluster_.nodes[0]->config.initial_cluster + "," +
                                ClusterHarness::NameOf(kLearner) + "=" + url;
    ASSERT_OK(cluster_.Open(cluster_.AddNode(members, "existing")));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  }
  void Read(size_t i) { cluster_.at(i).ReadIndex(TimePoint::max(), &reads_.emplace_back()); }
  void Transfer() { cluster_.at(old_).MoveLeader(cluster_.IdOf(next_), TimePoint::max(), &moved_); }

  // Sends requests to every member at each step. The clock stands still, so no timer retries them.
  void ExpectTransferFailsNothing() {
    const Revision before = cluster_.at(old_).revision();
    Transfer();
    for (int step = 0; step < 30; ++step) {
      for (size_t i = 0; i <= kLearner; ++i) {
        EXPECT_TRUE(cluster_.at(i).has_leader()) << "member " << i << ", step " << step;
        Read(i);
        puts_.push_back(cluster_.StartPut(i, "a", "1"));
      }
      cluster_.Step();
    }
    cluster_.StepFor(Duration::zero());
    ASSERT_EQ(cluster_.leader(), next_);
    for (const TestWait& read : reads_) {
      ASSERT_TRUE(read.done());
      ASSERT_EQ(read.error, Error::kOk);
    }
    EXPECT_EQ(cluster_.at(next_).revision().value(), before.value() + std::ssize(puts_))
        << "each put is applied once";
  }

  std::deque<TestWait> reads_;
  std::vector<std::unique_ptr<TestCall>> puts_;
  TestWait moved_;
  ClusterHarness cluster_{3};  // The waiters must outlive it.
  size_t old_ = 0;
  size_t next_ = 0;
  size_t third_ = 0;
};

TEST_F(ClusterTransferTest, FailsNoRequestOnAnyMember) { ExpectTransferFailsNothing(); }

TEST_F(ClusterTransferTest, FailsNoRequestOnAFollowerThatMissesTheVote) {
  cluster_.network.lose = [id = cluster_.IdOf(third_)](const raft::Message& message) {
    return message.type == raft::MessageType::kVote && message.to == id;
  };
  ExpectTransferFailsNothing();
}

TEST_F(ClusterTransferTest, FailsNoRequestOnALeaderThatMissesTheVote) {
  cluster_.network.lose = [id = cluster_.IdOf(old_)](const raft::Message& message) {
    return message.type == raft::MessageType::kVote && message.to == id;
  };
  ExpectTransferFailsNothing();
}

TEST_F(ClusterTransferTest, FailedElectionCountsAsTheLossOfTheLeader) {
  cluster_.network.lose = [](const raft::Message& message) {
    return message.type == raft::MessageType::kVoteResp ||
           message.type == raft::MessageType::kPreVote;
  };
  Transfer();
  cluster_.StepFor(std::chrono::milliseconds(1200));
  for (size_t i = 0; i < 3; ++i) EXPECT_FALSE(cluster_.at(i).has_leader()) << i;
}

TEST_F(ClusterTransferTest, CrashOfTheNewLeaderFailsNoRead) {
  Transfer();
  ASSERT_TRUE(cluster_.StepUntil([&] { return moved_.done(); }));
  cluster_.Crash(next_);
  for (const size_t i : {old_, third_, kLearner}) Read(i);
  cluster_.StepFor(std::chrono::seconds(6));
  for (const TestWait& read : reads_) {
    ASSERT_TRUE(read.done());
    EXPECT_EQ(read.error, Error::kOk);
  }
}

}  // namespace
}  // namespace kvorum::server
