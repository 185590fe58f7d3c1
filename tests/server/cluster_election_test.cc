// Tests the election after the loss of a leader (server/stages/early_election.h), and the requests
// that wait for it.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class ClusterElectionTest : public ::testing::Test {
 protected:
  using Millis = std::chrono::milliseconds;
  using Type = raft::MessageType;

  void Start(size_t size, bool pre_vote = true) {
    cluster_.emplace(size);
    cluster_->Configure([pre_vote](Config* config) { config->pre_vote = pre_vote; });
    cluster_->attach = [this](size_t i, const ExtensionHost& host) {
      host.extensions.Add(std::make_unique<Priority>(&witness_, i));
      return absl::OkStatus();
    };
    cluster_->OpenAndWaitReady();
    Settle();
  }
  // Ends with a write, so that the leader's last message is sent at the current time.
  void Settle() {
    cluster_->StepFor(Millis(1500));
    old_ = cluster_->leader();
    old_id_ = cluster_->IdOf(old_);
    term_ = cluster_->at(old_).status().raft_term;
    order_.clear();
    for (size_t i = 0; i < cluster_->nodes.size(); ++i) {
      if (i != old_) order_.push_back(i);
    }
    std::ranges::sort(order_, {}, [this](size_t i) { return cluster_->IdOf(i); });
    ASSERT_EQ(cluster_->Put(old_, "a", "1"), Error::kOk);
  }
  void ReportExit(size_t at) { cluster_->network.ReportEnded(cluster_->IdOf(at), old_id_); }
  void Kill() {
    cluster_->Crash(old_);
    for (const size_t i : order_) ReportExit(i);
  }
  void Restart() {
    ASSERT_OK(cluster_->Open(old_));
    ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->AllReady(); }));
    Settle();
  }
  // Returns the new leader after `time`, or kNobody.
  size_t LeaderAfter(int time_ms) {
    cluster_->StepFor(Millis(time_ms));
    return cluster_->LeaderBut(old_);
  }

  class Priority final : public Extension {
   public:
    Priority(const size_t* witness, size_t self) : witness_(*witness), self_(self) {}
    void AddToReport(peer::Report* report) const override { report->priority = witness_ != self_; }

   private:
    const size_t& witness_;
    const size_t self_;
  };

  size_t witness_ = kNobody;  // The member with priority 0.
  TestWait read_;
  std::optional<ClusterHarness> cluster_;
  size_t old_ = 0;
  MemberId old_id_;
  Term term_;
  std::vector<size_t> order_;  // The followers, by ID.
};

TEST_F(ClusterElectionTest, FirstVoterSucceedsALeaderThatHasExited) {
  for (const size_t size : {3, 5}) {
    Start(size);
    for (int i = 0; i < 3; ++i) {
      Kill();
      ASSERT_EQ(LeaderAfter(120), order_[0]);
      EXPECT_EQ(cluster_->at(order_[0]).status().raft_term, term_ + 1);
      Restart();
    }
  }
}

TEST_F(ClusterElectionTest, SilentLeaderIsReplacedAfterOneElectionTimeout) {
  Start(3);
  for (int i = 0; i < 8; ++i) {
    cluster_->Crash(old_);
    EXPECT_EQ(LeaderAfter(890), kNobody);
    ASSERT_NE(LeaderAfter(140), kNobody);
    Restart();
  }
}

TEST_F(ClusterElectionTest, PreVoteIsRepeatedForAVoterThatNoticesTheExitLate) {
  Start(3);
  cluster_->Crash(old_);
  ReportExit(order_[0]);
  EXPECT_EQ(LeaderAfter(400), kNobody);
  // Like an etcd member, the other voter does not campaign early.
  cluster_->network.lose = [id = cluster_->IdOf(order_[1])](const raft::Message& message) {
    return message.type == Type::kPreVote && message.from == id;
  };
  ReportExit(order_[1]);
  EXPECT_EQ(LeaderAfter(60), order_[0]);
}

TEST_F(ClusterElectionTest, LongerLogDoesNotWaitForItsTurn) {
  Start(3);
  cluster_->network.lose = [id = cluster_->IdOf(order_[0])](const raft::Message& message) {
    return message.type == Type::kApp && message.to == id && !message.entries.empty();
  };
  ASSERT_EQ(cluster_->Put(old_, "a", "2"), Error::kOk);
  Kill();
  EXPECT_EQ(LeaderAfter(120), order_[1]);
}

// A late report of the exit makes all turns due at once, as a long round trip does.
TEST_F(ClusterElectionTest, SimultaneousCandidatesDoNotSplitTheVote) {
  Start(3);
  cluster_->Crash(old_);
  cluster_->StepFor(Millis(300));
  std::vector<raft::Message> delayed;
  cluster_->network.lose = [&](const raft::Message& message) {
    if (message.type == Type::kPreVote && message.to != old_id_) delayed.push_back(message);
    return message.type == Type::kPreVote;
  };
  for (const size_t i : order_) ReportExit(i);
  cluster_->StepFor(Millis(30));
  ASSERT_EQ(delayed.size(), 2u);
  cluster_->network.lose = [](const raft::Message&) { return false; };
  for (const raft::Message& message : delayed) cluster_->network.Inject(message);
  EXPECT_EQ(LeaderAfter(0), order_[0]);
}

TEST_F(ClusterElectionTest, CandidateThatCannotWinDelaysTheOthersOnlyOnce) {
  Start(5);
  cluster_->network.lose = [id = cluster_->IdOf(order_[0])](const raft::Message& message) {
    return message.to == id;
  };
  Kill();
  EXPECT_NE(LeaderAfter(330), kNobody);
}

TEST_F(ClusterElectionTest, NextVoterReplacesOneThatIsDown) {
  Start(5);
  cluster_->network.Cut(cluster_->IdOf(order_[0]));
  Kill();
  EXPECT_EQ(LeaderAfter(150), order_[1]);
}

TEST_F(ClusterElectionTest, PriorityZeroCampaignsLast) {
  Start(3);
  witness_ = order_[0];
  Kill();
  EXPECT_EQ(LeaderAfter(150), order_[1]);
}

TEST_F(ClusterElectionTest, PriorityZeroWinsWithTheLongerLog) {
  Start(3);
  witness_ = order_[0];
  cluster_->network.lose = [id = cluster_->IdOf(order_[1])](const raft::Message& message) {
    return message.type == Type::kApp && message.to == id && !message.entries.empty();
  };
  ASSERT_EQ(cluster_->Put(old_, "a", "2"), Error::kOk);
  Kill();
  EXPECT_EQ(LeaderAfter(320), order_[0]);
}

TEST_F(ClusterElectionTest, LeaderThatRefusesConnectionsButSendsHeartbeatsIsNotDeposed) {
  Start(3);
  for (int i = 0; i < 20; ++i) {
    for (const size_t follower : order_) ReportExit(follower);
    cluster_->StepFor(Millis(130));
  }
  EXPECT_EQ(cluster_->leader(), old_);
  EXPECT_EQ(cluster_->at(old_).status().raft_term, term_);
}

TEST_F(ClusterElectionTest, PauseOfAllMembersDeposesNoLeader) {
  Start(3);
  int pre_votes = 0;
  cluster_->network.lose = [&](const raft::Message& message) {
    pre_votes += message.type == Type::kPreVote;
    return false;
  };
  cluster_->clock.Advance(Millis(1200));
  for (const size_t i : order_) cluster_->at(i).StepStage(EtcdServer::kRaftStage);
  EXPECT_EQ(LeaderAfter(2000), kNobody);
  EXPECT_EQ(pre_votes, 0);
}

TEST_F(ClusterElectionTest, IsolatedMemberReturnsToTheRandomizedTimer) {
  Start(3);
  cluster_->network.Cut(cluster_->IdOf(order_[0]));
  cluster_->StepFor(Millis(1500));
  int pre_votes = 0;
  cluster_->network.lose = [&](const raft::Message& message) {
    pre_votes += message.type == Type::kPreVote && message.to == old_id_;
    return false;
  };
  cluster_->StepFor(Millis(3000));
  EXPECT_GE(pre_votes, 1);
  EXPECT_LE(pre_votes, 4);
  EXPECT_EQ(cluster_->at(old_).status().raft_term, term_);
}

TEST_F(ClusterElectionTest, NoMemberCampaignsEarlyWithoutPreVote) {
  Start(3, /*pre_vote=*/false);
  Kill();
  EXPECT_EQ(LeaderAfter(890), kNobody);
  EXPECT_TRUE(cluster_->StepUntil([&] { return cluster_->leader() != kNobody; }));
}

TEST_F(ClusterElectionTest, ReadAtTheLossOfTheLeaderIsRepeated) {
  Start(3);
  cluster_->Crash(old_);
  cluster_->at(order_[1]).ReadIndex(TimePoint::max(), &read_);
  cluster_->StepFor(Millis(10));
  for (const size_t i : order_) ReportExit(i);
  cluster_->StepFor(Millis(110));
  ASSERT_TRUE(read_.done());
  EXPECT_EQ(read_.error, Error::kOk);
}

TEST_F(ClusterElectionTest, RequestsWaitForALeaderUntilTwoTimeoutsAfterItsLastMessage) {
  Start(3);
  cluster_->network.Cut(cluster_->IdOf(order_[0]));
  const EtcdServer& isolated = cluster_->at(order_[0]);
  cluster_->StepFor(Millis(1500));
  EXPECT_FALSE(isolated.has_leader());
  EXPECT_EQ(isolated.LeaderWait(), Millis(500));
  cluster_->StepFor(Millis(500));
  EXPECT_EQ(isolated.LeaderWait(), Duration::zero());
  EXPECT_GT(cluster_->at(old_).LeaderWait(), Millis(1800)) << "it may be deposed at any moment";
}

}  // namespace
}  // namespace kvorum::server
