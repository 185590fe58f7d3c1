#include "server/stages/sent_proposals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "server/stages/proposal_filter.h"
#include "server/wait/txn_receipt.h"
#include "tests/server/member_ids.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server {
namespace {

// One of three voters. It follows a leader that has announced its support in term 1.
class SentProposalsTest : public testing::Test {
 protected:
  static constexpr MemberId kPeer{2};
  static constexpr int64_t kLimitBytes = 1000;

  class Request : public ProposalWaiter, private Resumer {
   public:
    Request() : ProposalWaiter(static_cast<Resumer&>(*this)) {}

   private:
    void Resume(std::span<Waiter* const>) override {}
  };

  SentProposalsTest() {
    raft::Config config;
    config.id = kSelf;
    config.storage = &storage_;
    config.random = random_.get();
    config.conf_state.emplace();
    for (const MemberId id : {kSelf, kPeer, MemberId(3)}) config.conf_state->add_voters(id.value());
    auto node = raft::RawNode::Create(config);
    EXPECT_OK(node.status());
    node_ = *std::move(node);
    Follow(Term(1), /*announces=*/true);
  }

  void Follow(Term term, bool announces) {
    raft::Message heartbeat{
        .type = raft::MessageType::kHeartbeat, .to = kSelf, .from = kPeer, .term = term};
    if (announces) filter_.Announce(heartbeat);
    pending_.OnMessage(*node_, heartbeat);
    node_->Step(heartbeat);
  }
  void Lead() {
    const Term term = node_->term() + 1;
    node_->Campaign();
    for (const auto type : {raft::MessageType::kPreVoteResp, raft::MessageType::kVoteResp}) {
      node_->Step({.type = type, .to = kSelf, .from = kPeer, .term = term});
      while (node_->HasReady()) node_->OnAppended(node_->TakeReady().append_ack);
    }
    ASSERT_EQ(node_->role(), raft::Role::kLeader);
  }
  Proposal Write(uint64_t id, size_t bytes = 10, const std::shared_ptr<TxnReceipt>& receipt = {}) {
    Request& request = requests_.emplace_back();
    request.receipt = receipt;
    EXPECT_TRUE(wait_list_.Add(id, TimePoint::max(), &request));
    return {.request_id = id, .data = SharedBytes(std::string(bytes, 'x'))};
  }
  void Propose(std::deque<Proposal> writes) {
    EXPECT_EQ(pending_.Propose(*node_, writes), raft::ProposeResult::kOk);
  }
  void Complete(uint64_t id) {
    std::vector<WaitList::Result> results(1);
    results[0].id = id;
    wait_list_.Complete(results);
  }
  // Returns the request IDs of the writes that are lost once an entry of `term` is applied.
  std::vector<uint64_t> LostAt(uint64_t term) {
    pending_.OnTermApplied(Term(term));
    std::vector<uint64_t> ids;
    for (const Proposal& proposal : pending_.TakeLost()) ids.push_back(proposal.request_id);
    return ids;
  }

  std::unique_ptr<Random> random_ = NewSeededRandom(1);
  raft::MemoryStorage storage_;
  std::unique_ptr<raft::RawNode> node_;
  WaitList wait_list_;
  std::deque<Request> requests_;
  std::vector<raft::Message> sent_;
  ProposalFilter filter_{/*generation_batches=*/4};
  SentProposals pending_{kLimitBytes, &wait_list_,
                         [this](raft::Message message) { sent_.push_back(std::move(message)); }};
};

TEST_F(SentProposalsTest, AWriteIsLostOnlyOnceALaterTermIsApplied) {
  Propose({Write(1), Write(2), Write(3)});
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_EQ(sent_[0].term, Term(1));
  Follow(Term(2), /*announces=*/true);
  Propose({Write(4)});
  EXPECT_THAT(LostAt(1), testing::IsEmpty());
  Complete(2);
  EXPECT_THAT(LostAt(2), testing::ElementsAre(1, 3));
  EXPECT_THAT(LostAt(2), testing::IsEmpty());
}

TEST_F(SentProposalsTest, AnAnnouncementHoldsOnlyForItsTerm) {
  Follow(Term(2), /*announces=*/false);  // The same member has been rolled back.
  Follow(Term(1), /*announces=*/true);   // This heartbeat was delayed.
  Propose({Write(1)});
  EXPECT_THAT(sent_, testing::IsEmpty());
  EXPECT_THAT(node_->TakeReady().messages,
              testing::Contains(
                  testing::AllOf(testing::Field(&raft::Message::type, raft::MessageType::kProp),
                                 testing::Field(&raft::Message::term, Term(0)))));
  EXPECT_THAT(LostAt(3), testing::IsEmpty());
}

TEST_F(SentProposalsTest, ASnapshotLeavesTheOutcomeUnknown) {
  Propose({Write(1)});
  pending_.OnSnapshot();
  Propose({Write(2)});
  EXPECT_THAT(LostAt(2), testing::ElementsAre(2));
}

TEST_F(SentProposalsTest, AWriteWithoutAClientIsNotRepeatedEvenIfItHasAReceipt) {
  const auto receipt = std::make_shared<TxnReceipt>();
  Propose({Write(1, 10, receipt)});
  ASSERT_TRUE(wait_list_.Abandon(&requests_.back()));
  EXPECT_THAT(LostAt(2), testing::IsEmpty());
}

TEST_F(SentProposalsTest, AWriteThatItsClientHasCancelledIsNotRepeated) {
  struct Client : Requester {
    bool cancelled() const override { return gone; }
    bool gone = false;
  };
  const auto leaving = std::make_shared<Client>();
  const auto staying = std::make_shared<Client>();
  Propose({Write(1), Write(2)});
  requests_.front().requester = leaving;
  requests_.back().requester = staying;
  leaving->gone = true;
  EXPECT_THAT(LostAt(2), testing::ElementsAre(2));
}

TEST_F(SentProposalsTest, ABatchWithADependentWriteIsNotBound) {
  std::deque<Proposal> writes = {Write(1), Write(2)};
  writes[1].repeatable = false;
  Propose(writes);
  EXPECT_THAT(sent_, testing::IsEmpty());
  EXPECT_THAT(LostAt(2), testing::IsEmpty());
}

TEST_F(SentProposalsTest, ALeaderRepeatsItsWritesExceptThoseThatNeedItsTerm) {
  ASSERT_NO_FATAL_FAILURE(Lead());
  std::deque<Proposal> writes = {Write(1), Write(2)};
  writes[0].required_leader_term = node_->term();
  Propose(writes);
  EXPECT_THAT(LostAt(2), testing::IsEmpty());
  EXPECT_THAT(LostAt(3), testing::ElementsAre(2));
}

TEST_F(SentProposalsTest, MemoryIsLimitedAndReleased) {
  Propose({Write(1, 2 * kLimitBytes)});  // A single write may exceed the limit.
  Propose({Write(2)});
  EXPECT_EQ(sent_.size(), 1u) << "the second write is forwarded without a term";
  Complete(1);
  Propose({Write(3)});
  EXPECT_EQ(sent_.size(), 2u);
  Complete(3);
  pending_.Tick(*node_);
  EXPECT_EQ(pending_.bytes(), 0);
  EXPECT_THAT(LostAt(2), testing::IsEmpty());
}

TEST_F(SentProposalsTest, AReportedLossIsSentAgainOnceWithItsOriginalLabels) {
  Propose({Write(1), Write(2)});
  Propose({Write(3)});
  const raft::Message original = sent_[0];
  pending_.OnMessage(*node_, {.type = raft::MessageType::kHeartbeat,
                              .term = Term(1),
                              .reject_hint = original.reject_hint + 1});
  pending_.Tick(*node_);
  ASSERT_TRUE(ProposalFilter::IsLossQuery(sent_.back()));
  EXPECT_THAT(ProposalFilter::BatchesIn(sent_.back()), testing::ElementsAre(1, 3));
  const raft::Message report{.type = raft::MessageType::kReadIndexResp,
                             .term = Term(1),
                             .index = sent_.back().index,
                             .reject = true,
                             .context = SharedBytes(BigEndian64(1))};
  ASSERT_TRUE(wait_list_.Abandon(&requests_.front()));
  sent_.clear();
  pending_.OnMessage(*node_, report);
  pending_.OnMessage(*node_, report);
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_EQ(sent_[0].entries.size(), 1u);
  EXPECT_EQ(sent_[0].term, original.term);
  EXPECT_EQ(sent_[0].index, original.index);
  EXPECT_EQ(sent_[0].reject_hint, original.reject_hint);
}

// The member leads, and receives the batches of its followers.
class ProposalFilterTest : public SentProposalsTest {
 protected:
  void SetUp() override { Lead(); }

  raft::Message Batch(uint64_t id, MemberId from = kPeer) const {
    raft::Message heartbeat{.type = raft::MessageType::kHeartbeat, .to = from};
    filter_.Announce(heartbeat);
    return {.type = raft::MessageType::kProp,
            .from = from,
            .term = node_->term(),
            .index = Index(id),
            .reject_hint = heartbeat.reject_hint};
  }
  bool Admits(const raft::Message& batch) { return filter_.Admits(*node_, batch); }
};

TEST_F(ProposalFilterTest, AdmitsEachBatchOnceInAnyOrder) {
  EXPECT_TRUE(Admits(Batch(2)));
  EXPECT_TRUE(Admits(Batch(1)));
  EXPECT_TRUE(Admits(Batch(1, MemberId(3))));
  EXPECT_FALSE(Admits(Batch(1)));
  EXPECT_FALSE(Admits(Batch(2)));
}

TEST_F(ProposalFilterTest, RefusesBatchesThatItMayHaveForgotten) {
  const raft::Message first = Batch(1);
  const raft::Message delayed = Batch(2);
  const raft::Message too_late = Batch(3);
  const raft::Message of_a_paused_member = Batch(1, MemberId(3));
  EXPECT_TRUE(Admits(first));
  for (uint64_t id = 4; id < 8; ++id) EXPECT_TRUE(Admits(Batch(id)));
  EXPECT_TRUE(Admits(delayed));
  for (uint64_t id = 10; id < 30; ++id) {
    EXPECT_TRUE(Admits(Batch(id))) << "a full generation does not block new batches";
    EXPECT_FALSE(Admits(first));
  }
  EXPECT_FALSE(Admits(too_late));
  EXPECT_TRUE(Admits(of_a_paused_member));
}

TEST_F(ProposalFilterTest, AdmitsBatchesUntilTheFollowerLearnsOfTheNextGeneration) {
  raft::Message batch = Batch(1);
  for (; Batch(0).reject_hint == batch.reject_hint; batch.index = batch.index + 1) {
    ASSERT_TRUE(Admits(batch));
  }
  for (int i = 0; i < 3; ++i, batch.index = batch.index + 1) EXPECT_TRUE(Admits(batch));
}

TEST_F(ProposalFilterTest, AnIdIsFreeAgainInALaterTerm) {
  const raft::Message earlier = Batch(2);
  EXPECT_TRUE(Admits(Batch(1)));
  node_->StepDown();
  EXPECT_FALSE(Admits(earlier));
  ASSERT_NO_FATAL_FAILURE(Lead());
  EXPECT_FALSE(Admits(earlier));
  EXPECT_TRUE(Admits(Batch(1)));
}

}  // namespace
}  // namespace kvorum::server
