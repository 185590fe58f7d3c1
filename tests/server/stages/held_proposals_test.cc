#include "server/stages/held_proposals.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>

#include "server/stages/sent_proposals.h"
#include "tests/server/member_ids.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class Call : public ProposalWaiter, private Resumer {
 public:
  Call() : ProposalWaiter(static_cast<Resumer&>(*this)) {}
  bool ended = false;

 private:
  void Resume(std::span<Waiter* const>) override { ended = true; }
};

// A single voter, which becomes the leader once it has campaigned.
class HeldProposalsTest : public testing::Test {
 protected:
  HeldProposalsTest() {
    raft::Config config;
    config.id = kSelf;
    config.storage = &storage_;
    config.random = random_.get();
    config.conf_state.emplace().add_voters(kSelf.value());
    auto node = raft::RawNode::Create(config);
    EXPECT_OK(node.status());
    node_ = *std::move(node);
  }

  Call& Waiting(uint64_t id) {
    Call& call = calls_.emplace_back();
    EXPECT_TRUE(wait_list_.Add(id, TimePoint::max(), &call));
    return call;
  }
  Call& Hold(uint64_t id, size_t bytes, Term required_leader_term = Term(0)) {
    Call& call = Waiting(id);
    held_.Hold(Proposal{.request_id = id,
                        .deadline = Deadline(),
                        .data = SharedBytes(std::string(bytes, 'x')),
                        .required_leader_term = required_leader_term});
    return call;
  }
  Call& HoldChange(uint64_t id, uint64_t learner, std::vector<MemberId> expected_voters = {}) {
    Call& call = Waiting(id);
    ConfChangeProposal proposal{.deadline = Deadline(),
                                .expected_voters = std::move(expected_voters)};
    proposal.change.set_id(id);
    proposal.change.set_type(raftpb::ConfChangeAddLearnerNode);
    proposal.change.set_node_id(learner);
    held_.Hold(std::move(proposal));
    return call;
  }
  void HoldForwarded(const std::string& data) {
    raft::Message message{.type = raft::MessageType::kProp};
    message.from = MemberId(2);
    message.to = kSelf;
    message.entries.push_back({.data = SharedBytes(std::string(data))});
    held_.Hold(ForwardedProposal{.message = std::move(message), .deadline = Deadline()});
  }
  TimePoint Deadline() const { return clock_.Now() + std::chrono::seconds(5); }
  void Lead() {
    node_->Campaign();
    while (node_->HasReady()) node_->OnAppended(node_->TakeReady().append_ack);
    ASSERT_EQ(node_->role(), raft::Role::kLeader);
  }

  ManualClock clock_;
  std::unique_ptr<Random> random_ = NewSeededRandom(1);
  raft::MemoryStorage storage_;
  std::unique_ptr<raft::RawNode> node_;
  WaitList wait_list_{clock_};
  std::deque<Call> calls_;
  SentProposals pending_{1000, &wait_list_, [](const raft::Message&) {}};
  HeldProposals held_{1000, &wait_list_, &pending_};
};

TEST_F(HeldProposalsTest, ProposalsOverCapacityFail) {
  Call& first = Hold(1, 5000);  // The first proposal may exceed the limit.
  Call& second = Hold(2, 10);
  EXPECT_FALSE(first.ended);
  ASSERT_TRUE(second.ended);
  EXPECT_EQ(second.error, Error::kTooManyRequests);
  Call& change = HoldChange(3, 2);
  ASSERT_TRUE(change.ended);
  EXPECT_EQ(change.error, Error::kTooManyRequests);
}

TEST_F(HeldProposalsTest, AWriteWhoseClientHasGoneIsGivenUp) {
  struct Gone : Requester {
    bool cancelled() const override { return true; }
  };
  const auto gone = std::make_shared<Gone>();
  Hold(1, 10);
  const int64_t bytes_of_one = held_.bytes();
  Hold(2, 20).requester = gone;
  held_.GiveUpCancelled();
  EXPECT_EQ(held_.bytes(), bytes_of_one);
  EXPECT_TRUE(wait_list_.HasWaiter(1));
  EXPECT_FALSE(wait_list_.HasWaiter(2));
}

TEST_F(HeldProposalsTest, ExpiredProposalsFailAndFreeCapacity) {
  Call& write = Hold(1, 500);
  Call& change = HoldChange(2, 2);
  held_.Expire(clock_.Now());
  EXPECT_FALSE(write.ended);
  clock_.Advance(std::chrono::seconds(5));
  held_.Expire(clock_.Now());
  ASSERT_TRUE(write.ended);
  EXPECT_EQ(write.error, Error::kDeadlineExceeded);
  ASSERT_TRUE(change.ended);
  EXPECT_EQ(change.error, Error::kDeadlineExceeded);
  EXPECT_TRUE(held_.empty());
  EXPECT_EQ(held_.bytes(), 0);
}

TEST_F(HeldProposalsTest, ForwardedProposalsEnterTheLogUnlessLateOrOverCapacity) {
  HoldForwarded("late");
  clock_.Advance(std::chrono::seconds(5));
  HoldForwarded("in time");
  HoldForwarded(std::string(1000, 'x'));
  held_.Expire(clock_.Now());
  ASSERT_NO_FATAL_FAILURE(Lead());
  held_.ProposeTo(*node_);
  const raft::Ready ready = node_->TakeReady();
  ASSERT_EQ(ready.entries.size(), 1u);
  EXPECT_EQ(ready.entries[0].data.view(), "in time");
  EXPECT_TRUE(held_.empty());
  EXPECT_EQ(held_.bytes(), 0);
}

TEST_F(HeldProposalsTest, LeaderOnlyProposalsFailInAnotherTerm) {
  ASSERT_NO_FATAL_FAILURE(Lead());
  Call& of_this_term = Hold(1, 10, node_->term());
  Call& of_another = Hold(2, 10, Term(node_->term().value() + 1));
  Call& anybodys = Hold(3, 10);
  held_.GiveUpDeposed(*node_);
  EXPECT_FALSE(of_this_term.ended);
  EXPECT_FALSE(anybodys.ended);
  ASSERT_TRUE(of_another.ended);
  EXPECT_EQ(of_another.error, Error::kNotLeader);
}

TEST_F(HeldProposalsTest, ALeadersOwnChangeNeedsItsLeadershipAndTheExpectedVoters) {
  Call& on_follower = HoldChange(1, 2, {kSelf});
  held_.ProposeTo(*node_);
  EXPECT_EQ(on_follower.error, Error::kNotLeader);

  ASSERT_NO_FATAL_FAILURE(Lead());
  const Index before = node_->last_index();
  Call& outdated = HoldChange(2, 2, {kSelf, MemberId(3)});
  Call& current = HoldChange(3, 2, {kSelf});
  held_.ProposeTo(*node_);
  EXPECT_EQ(outdated.error, Error::kNotLeader);
  EXPECT_FALSE(current.ended);
  EXPECT_EQ(node_->last_index(), before + 1);
}

TEST_F(HeldProposalsTest, AllWritesEnterTheLogAtOnceAndInOrder) {
  ASSERT_NO_FATAL_FAILURE(Lead());
  const Index before = node_->last_index();
  for (uint64_t id = 1; id <= 3; ++id) Hold(id, id);
  held_.ProposeTo(*node_);
  EXPECT_TRUE(held_.empty());
  EXPECT_EQ(held_.bytes(), 0);
  const raft::Ready ready = node_->TakeReady();
  ASSERT_EQ(ready.entries.size(), 3);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(ready.entries[i].index, before + i + 1);
    EXPECT_EQ(ready.entries[i].data.size(), i + 1);
  }
}

TEST_F(HeldProposalsTest, MemberChangesEnterOneAfterTheOther) {
  ASSERT_NO_FATAL_FAILURE(Lead());
  node_->OnApplied(node_->last_index());
  HoldChange(1, 2);
  HoldChange(2, 3);
  held_.ProposeTo(*node_);
  EXPECT_FALSE(held_.empty());
  EXPECT_EQ(node_->TakeReady().entries.size(), 1);
  held_.ProposeTo(*node_);
  EXPECT_FALSE(held_.empty()) << "the first is not applied yet";
}

TEST_F(HeldProposalsTest, WithoutALeaderNothingIsProposedAndCallersAreNotified) {
  Call& write = Hold(1, 10);
  held_.ProposeTo(*node_);
  ASSERT_TRUE(write.ended);
  EXPECT_EQ(write.error, Error::kProposalDropped);
}

}  // namespace
}  // namespace kvorum::server
