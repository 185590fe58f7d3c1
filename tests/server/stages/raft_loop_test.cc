#include "server/stages/raft_loop.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/member_ids.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

using raft::MessageType;

constexpr MemberId kLeader(2);
constexpr MemberId kThird(3);
constexpr Term kTerm(1);
constexpr Duration kTick = std::chrono::milliseconds(100);
constexpr int kElectionTicks = 10;
// The limit for entries being applied, for applied entries in memory and for all other entries.
constexpr uint64_t kBoundBytes = 1 << 20;

// A follower. The test acts as its leader, its WAL stage and its apply stage.
class RaftLoopTest : public testing::Test {
 protected:
  RaftLoopTest()
      : request_ids_(kSelf, WallTime(), /*random=*/0),
        loop_(MakeOptions(),
              {.wait_list = &wait_list_, .read_index = &reads_, .request_ids = &request_ids_},
              {.append = [this](WalStage::Append append) { writes_.push_back(std::move(append)); },
               .log_congested = [] { return false; },
               .apply = [this](const auto& entries) { handed_out_ += entries.size(); },
               .disk_full = [] { return false; },
               .install = [](const raft::SnapshotPtr&) {},
               .send =
                   [this](std::vector<raft::Message> messages) {
                     for (raft::Message& message : messages) sent_.push_back(std::move(message));
                   },
               .on_leadership = [](bool) {},
               .timeout_reason = [](TimePoint) { return Error::kTimeout; }}) {}

  void StepAll() {
    while (loop_.Step(Wait::kNo)) {
    }
  }
  // Delivers an append from the leader with `entries` after index `prev`.
  void Append(uint64_t prev, std::vector<raft::Entry> entries, uint64_t commit) {
    for (raft::Entry& entry : entries) {
      entry.term = kTerm;
      entry.index = Index(++last_);
    }
    EXPECT_TRUE(loop_.Receive({.type = MessageType::kApp,
                               .to = kSelf,
                               .from = kLeader,
                               .term = kTerm,
                               .log_term = prev == 0 ? Term(0) : kTerm,
                               .index = Index(prev),
                               .entries = std::move(entries),
                               .commit = Index(commit)}));
    StepAll();
  }
  void FinishWrites() {
    while (!writes_.empty()) FinishQueuedWrites();  // A completion can cause another write.
  }
  void FinishQueuedWrites() {
    WalStage::Durable durable;
    for (WalStage::Append& write : std::exchange(writes_, {})) {
      for (raft::AppendAck& ack : write.acks) durable.acks.push_back(std::move(ack));
      for (raft::Message& message : write.messages) durable.messages.push_back(std::move(message));
      for (LogEntry& entry : write.committed) durable.committed.push_back(std::move(entry));
    }
    loop_.OnDurable(std::move(durable));
    StepAll();
  }
  // Returns the indexes acknowledged to the leader since the last call, in order.
  std::vector<Index> Responses() {
    std::vector<Index> responses;
    for (const raft::Message& message : std::exchange(sent_, {})) {
      EXPECT_EQ(message.type, MessageType::kAppResp);
      EXPECT_EQ(message.to, kLeader);
      responses.push_back(message.index);
    }
    return responses;
  }
  Index Applied() {
    Index applied;
    loop_.Run([&applied](raft::RawNode& node) { applied = node.applied(); });
    StepAll();
    return applied;
  }

  ManualClock clock_;
  std::vector<WalStage::Append> writes_;
  size_t handed_out_ = 0;
  std::vector<raft::Message> sent_;
  uint64_t last_ = 0;

  WaitList wait_list_;
  ReadIndexQueue reads_{std::chrono::seconds(5)};
  RequestIdGenerator request_ids_;
  RaftLoop loop_;

 private:
  RaftLoop::Options MakeOptions() {
    RaftLoop::Options options;
    options.random = NewSeededRandom(1);
    options.storage = std::make_unique<raft::MemoryStorage>();
    raft::ConfState voters;
    for (const MemberId id : {kSelf, kLeader, kThird}) voters.add_voters(id.value());
    raft::Config config;
    config.id = kSelf;
    config.storage = options.storage.get();
    config.random = options.random.get();
    config.conf_state = voters;
    config.max_applying_bytes = kBoundBytes;
    auto node = raft::RawNode::Create(config);
    EXPECT_OK(node.status());
    options.node = *std::move(node);
    options.clock = &clock_;
    options.tick_interval = kTick;
    options.election_timeout_ticks = kElectionTicks;
    options.log_bounds.memory_bytes = kBoundBytes;
    options.log_bounds.uncommitted_bytes = kBoundBytes;
    return options;
  }
};

TEST_F(RaftLoopTest, AnEntryIsAcknowledgedWhenItIsDurable) {
  Append(0, {{}}, 0);
  EXPECT_EQ(Responses(), std::vector<Index>());
  FinishWrites();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(1)});
}

TEST_F(RaftLoopTest, CommitOnlyUpdateNeedsNoWriteAndNoResponse) {
  Append(0, {{}}, 0);
  FinishWrites();
  Responses();
  Append(1, {}, 1);
  EXPECT_EQ(Responses(), std::vector<Index>());
  // The leader repeats the append if it has missed the first response.
  Append(1, {}, 1);
  EXPECT_EQ(Responses(), std::vector<Index>{Index(1)});
  EXPECT_TRUE(writes_.empty());
  EXPECT_EQ(handed_out_, 1u);
  // The commit index is written together with the next entry.
  Append(1, {{}}, 1);
  ASSERT_EQ(writes_.size(), 1u);
  ASSERT_TRUE(writes_[0].hard_state.has_value());
  EXPECT_EQ(writes_[0].hard_state->commit, Index(1));
  FinishWrites();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(2)});
}

TEST_F(RaftLoopTest, ResponseDoesNotOvertakeAWrite) {
  Append(0, {{}, {}}, 0);
  Append(2, {}, 0);
  EXPECT_EQ(Responses(), std::vector<Index>()) << "it would promise what is not durable";
  FinishWrites();
  EXPECT_EQ(Responses(), (std::vector<Index>{Index(2), Index(2)}));
}

TEST_F(RaftLoopTest, AFencedMemberDoesNotCountItsOwnSync) {
  Append(0, {{}}, 0);
  ASSERT_TRUE(loop_.Receive({.type = MessageType::kHeartbeat,
                             .to = kSelf,
                             .from = kLeader,
                             .term = kTerm,
                             .index = Index(1)}));
  loop_.SetFenced(true);
  FinishWrites();
  EXPECT_EQ(loop_.committed(), Index(0));
  loop_.SetFenced(false);
  Append(1, {}, 0);
  EXPECT_EQ(loop_.committed(), Index(1));
}

TEST_F(RaftLoopTest, IgnoresAReadResponseWithAMalformedContext) {
  ASSERT_TRUE(loop_.Receive({.type = MessageType::kReadIndexResp,
                             .to = kSelf,
                             .from = kLeader,
                             .term = kTerm,
                             .entries = {{.data = SharedBytes(std::string("odd"))}}}));
  Append(0, {{}}, 1);
  FinishWrites();
  EXPECT_EQ(handed_out_, 1u);
}

TEST_F(RaftLoopTest, NextStepSeesAppliedEntries) {
  Append(0, {{}, {}}, 2);
  FinishWrites();
  EXPECT_EQ(handed_out_, 2u);
  EXPECT_EQ(Applied(), Index(0));
  loop_.OnApplied(Index(1));
  EXPECT_EQ(Applied(), Index(1));
  loop_.OnApplied(Index(2));
  EXPECT_EQ(Applied(), Index(2));
}

TEST_F(RaftLoopTest, EntriesThatCannotBeAppliedDoNotFillTheMemory) {
  const raft::Entry large{.data = SharedBytes(std::string(kBoundBytes, 'x'))};
  Append(0, {large}, 1);
  FinishWrites();
  Append(1, {large}, 2);
  FinishWrites();
  EXPECT_EQ(Responses(), (std::vector<Index>{Index(1), Index(2)}));
  EXPECT_EQ(handed_out_, 1u) << "as much as may be applying";
  Append(2, {large}, 2);
  EXPECT_TRUE(writes_.empty());
  Append(2, {}, 2);
  EXPECT_EQ(Responses(), std::vector<Index>{Index(2)}) << "nothing else is refused";
  loop_.OnApplied(Index(1));
  StepAll();
  last_ = 2;  // The leader resends the entry.
  Append(2, {large}, 2);
  FinishWrites();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(3)});
}

TEST_F(RaftLoopTest, MembershipChangeTakesEffectBeforeItsIndexIsApplied) {
  raftpb::ConfChange change;
  change.set_type(raftpb::ConfChangeRemoveNode);
  change.set_node_id(kThird.value());
  Append(
      0,
      {{}, {.type = EntryType::kConfChange, .data = SharedBytes(change.SerializeAsString())}, {}},
      3);
  FinishWrites();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(3)});
  EXPECT_EQ(handed_out_, 2u) << "up to the change";
  Append(3, {{}}, 3);
  FinishWrites();
  EXPECT_EQ(Responses(), std::vector<Index>()) << "held back while the change is under way";
  loop_.OnApplied(Index(1));
  loop_.OnConfChange(Index(2), change);
  loop_.OnApplied(Index(2));
  StepAll();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(4)});
  EXPECT_EQ(handed_out_, 3u);
  size_t voters = 0;
  loop_.Run([&voters](raft::RawNode& node) { voters = node.conf_state().voters_size(); });
  StepAll();
  EXPECT_EQ(voters, 2u);
}

TEST_F(RaftLoopTest, MembershipChangeIsAppliedOnlyAfterItsCommitIndexIsDurable) {
  raftpb::ConfChange change;
  change.set_type(raftpb::ConfChangeRemoveNode);
  change.set_node_id(kThird.value());
  Append(0, {{.type = EntryType::kConfChange, .data = SharedBytes(change.SerializeAsString())}, {}},
         0);
  FinishWrites();
  Append(2, {}, 2);
  EXPECT_EQ(handed_out_, 0u);
  ASSERT_FALSE(writes_.empty());
  ASSERT_TRUE(writes_[0].hard_state.has_value());
  EXPECT_EQ(writes_[0].hard_state->commit, Index(2));
  FinishWrites();
  EXPECT_EQ(handed_out_, 1u);
}

TEST_F(RaftLoopTest, SendsOnlyTheLastOfTheDeferredResponses) {
  raftpb::ConfChange change;
  change.set_type(raftpb::ConfChangeRemoveNode);
  change.set_node_id(kThird.value());
  Append(0, {{.type = EntryType::kConfChange, .data = SharedBytes(change.SerializeAsString())}}, 1);
  FinishWrites();
  Responses();
  Append(1, {{}}, 1);
  FinishWrites();
  for (int heartbeats = 0; heartbeats < 100; ++heartbeats) Append(2, {}, 1);
  EXPECT_EQ(Responses(), std::vector<Index>());
  loop_.OnConfChange(Index(1), change);
  loop_.OnApplied(Index(1));
  StepAll();
  EXPECT_EQ(Responses(), std::vector<Index>{Index(2)});
}

// A leader that has committed the first entry of its term. The test acts as its followers.
class LeaderLoopTest : public RaftLoopTest {
 protected:
  LeaderLoopTest() {
    Elect(kTerm);
    Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = Index(1)});
    EXPECT_TRUE(loop_.is_leader());
    EXPECT_EQ(loop_.committed(), Index(1));
    sent_.clear();
  }

  void Elect(Term term) {
    loop_.Run([](raft::RawNode& node) { node.Campaign(); });
    StepAll();
    FinishWrites();
    Deliver({.type = MessageType::kPreVoteResp, .term = term});
    Deliver({.type = MessageType::kVoteResp, .term = term});
  }
  void Deliver(raft::Message message, MemberId from = kThird) {
    message.from = from;
    message.to = kSelf;
    EXPECT_TRUE(loop_.Receive(std::move(message)));
    StepAll();
    FinishWrites();
  }
  void Write() {
    EXPECT_TRUE(loop_.Propose({.request_id = request_ids_.Next(),
                               .deadline = clock_.Now() + std::chrono::seconds(7),
                               .data = SharedBytes(std::string("write"))}));
    StepAll();
  }
  // Returns the number of entries in the sent messages of one type.
  size_t SentEntries(MessageType type) const {
    size_t entries = 0;
    for (const raft::Message& message : sent_) {
      if (message.type == type && message.to == kThird) entries += message.entries.size();
    }
    return entries;
  }
  raft::Message ResponseToLastHeartbeat() const {
    raft::Message response = {.type = MessageType::kHeartbeatResp, .term = kTerm};
    for (const raft::Message& message : sent_) {
      if (message.type == MessageType::kHeartbeat) response.context = message.context;
    }
    return response;
  }
};

TEST_F(LeaderLoopTest, TheFailureOfAnEarlierSnapshotStartsNoSecondTransfer) {
  constexpr MemberId kLagging = kLeader;
  const Index last(2 * RaftLoop::kCompactEvery);
  for (uint64_t index = 2; index <= last.value(); ++index) Write();
  FinishWrites();
  Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = last});
  loop_.OnApplied(last);
  StepAll();
  // Responds as a member with an empty log, and returns the number of snapshots sent so far.
  const auto snapshots_after_probe = [&](Term term) {
    Deliver({.type = MessageType::kHeartbeatResp, .term = term}, kLagging);
    Deliver({.type = MessageType::kAppResp, .term = term, .index = last, .reject = true}, kLagging);
    return std::ranges::count(sent_, MessageType::kSnap, &raft::Message::type);
  };
  EXPECT_EQ(snapshots_after_probe(kTerm), 1);
  Deliver({.type = MessageType::kHeartbeat, .term = kTerm + 1});
  Elect(kTerm + 2);
  EXPECT_EQ(snapshots_after_probe(kTerm + 2), 2);
  loop_.OnSnapshotSent(kLagging, false);
  EXPECT_EQ(snapshots_after_probe(kTerm + 2), 2);
  loop_.OnSnapshotSent(kLagging, false);
  EXPECT_EQ(snapshots_after_probe(kTerm + 2), 3);
}

TEST_F(LeaderLoopTest, RetainsTheLogWhileTheRecipientOfASnapshotCatchesUp) {
  constexpr MemberId kLagging = kLeader;
  Index last(1);
  const auto commit_many = [&] {
    for (uint64_t i = 0; i < 2 * RaftLoop::kCompactEvery; ++i, ++last) Write();
    FinishWrites();
    Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = last});
    loop_.OnApplied(last);
    StepAll();
  };
  const auto pass_twice_the_retention = [&](bool recipient_responds) {
    for (Duration passed{0}; passed < 2 * RaftLoop::kSnapshotCatchup; passed += kTick) {
      clock_.Advance(kTick);
      Deliver({.type = MessageType::kHeartbeatResp, .term = kTerm});
      if (recipient_responds)
        Deliver({.type = MessageType::kHeartbeatResp, .term = kTerm}, kLagging);
    }
  };
  commit_many();
  Deliver({.type = MessageType::kHeartbeatResp, .term = kTerm}, kLagging);
  Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = last, .reject = true}, kLagging);
  ASSERT_EQ(std::ranges::count(sent_, MessageType::kSnap, &raft::Message::type), 1);
  const Index snapshot = last;
  commit_many();
  loop_.OnSnapshotSent(kLagging, true);
  Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = snapshot}, kLagging);

  pass_twice_the_retention(/*recipient_responds=*/true);
  commit_many();
  EXPECT_EQ(loop_.first_index(), snapshot + 1);
  pass_twice_the_retention(/*recipient_responds=*/false);
  commit_many();
  EXPECT_EQ(loop_.first_index(), last + 1);
}

TEST_F(LeaderLoopTest, AnEchoConfirmsTheTimeAtWhichItsHeartbeatWasSent) {
  clock_.Advance(kTick);
  StepAll();
  const TimePoint first = clock_.Now();
  const raft::Message echo = ResponseToLastHeartbeat();
  clock_.Advance(kTick);
  StepAll();
  EXPECT_EQ(loop_.confirmed_at(), TimePoint::min());
  Deliver(echo);
  EXPECT_EQ(loop_.confirmed_at(), first);
}

class AnnouncingLeaderTest : public LeaderLoopTest {
 protected:
  void EchoAfter(Duration round_trip) {
    clock_.Advance(kTick);
    StepAll();
    raft::Message report = ResponseToLastHeartbeat();
    report.log_term = kTerm;
    clock_.Advance(round_trip);
    Deliver(report);
  }
  // Returns true if the leader announces its sync of a new write.
  bool Announces() {
    sent_.clear();
    Write();
    FinishWrites();
    ++last_;
    return std::ranges::any_of(sent_, [&](const raft::Message& message) {
      return message.type == MessageType::kHeartbeat && message.index == Index(1 + last_);
    });
  }
  void CommitAfter(Duration delay) {
    clock_.Advance(delay);
    Deliver({.type = MessageType::kAppResp, .term = kTerm, .index = Index(1 + last_)});
  }
};

TEST_F(AnnouncingLeaderTest, AnnouncesOnlyToDistantFollowers) {
  EchoAfter(RoundTrip::kDistant);
  EXPECT_TRUE(Announces());
  CommitAfter(Duration::zero());
  EchoAfter(RoundTrip::kDistant / 2);
  EXPECT_FALSE(Announces());
}

TEST_F(AnnouncingLeaderTest, PausesWhileCommitsWaitForAFollowersDisk) {
  constexpr Duration kRoundTrip = std::chrono::milliseconds(2);
  EchoAfter(kRoundTrip);
  EXPECT_TRUE(Announces());
  clock_.Advance(10 * kRoundTrip);
  EXPECT_FALSE(Announces()) << "the earlier commit is overdue";
  CommitAfter(Duration::zero());
  EXPECT_FALSE(Announces()) << "the latest commit was slow";
  CommitAfter(kRoundTrip);
  EXPECT_TRUE(Announces());
}

TEST_F(AnnouncingLeaderTest, ContinuesWhenOnlyTheFartherFollowerRemains) {
  constexpr Duration kFar = std::chrono::milliseconds(60);
  EchoAfter(std::chrono::milliseconds(2));
  EchoAfter(kFar);
  EXPECT_TRUE(Announces());
  CommitAfter(kFar);
  EXPECT_TRUE(Announces());
}

using PausedLeaderTest = LeaderLoopTest;

TEST_F(PausedLeaderTest, AShortDelayHoldsNothing) {
  clock_.Advance(3 * kTick);
  Write();
  EXPECT_EQ(SentEntries(MessageType::kApp), 1u);
}

TEST_F(PausedLeaderTest, DropsAWriteThatHasExpiredInTheInbox) {
  ASSERT_TRUE(loop_.Propose({.request_id = request_ids_.Next(),
                             .deadline = clock_.Now() + kTick,
                             .data = SharedBytes(std::string("late"))}));
  clock_.Advance(3 * kTick);
  StepAll();
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
}

TEST_F(PausedLeaderTest, DropsAWriteThatHasExpiredWithinAStep) {
  ASSERT_TRUE(loop_.Propose({.request_id = request_ids_.Next(),
                             .deadline = clock_.Now() + kTick,
                             .data = SharedBytes(std::string("late"))}));
  loop_.Run([this](raft::RawNode&) { clock_.Advance(3 * kTick); });
  StepAll();
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
}

TEST_F(PausedLeaderTest, ForwardsQueuedWritesToItsSuccessor) {
  clock_.Advance(std::chrono::seconds(5));
  Write();
  Deliver({.type = MessageType::kProp, .entries = {{.data = SharedBytes(std::string("other"))}}});
  Deliver({.type = MessageType::kHeartbeatResp, .term = kTerm});  // Sent before the pause.
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
  Deliver({.type = MessageType::kHeartbeat, .term = kTerm + 1});
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
  EXPECT_EQ(SentEntries(MessageType::kProp), 2u);
}

TEST_F(PausedLeaderTest, ResumesWhenAQuorumConfirmsIt) {
  clock_.Advance(std::chrono::seconds(5));
  Write();
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
  Deliver(ResponseToLastHeartbeat());
  EXPECT_EQ(SentEntries(MessageType::kApp), 1u);
}

TEST_F(PausedLeaderTest, ASecondPauseNeedsItsOwnConfirmation) {
  clock_.Advance(std::chrono::seconds(5));
  Write();
  const raft::Message stale = ResponseToLastHeartbeat();
  clock_.Advance(std::chrono::seconds(5));
  Deliver(stale);
  EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
  Deliver(ResponseToLastHeartbeat());
  EXPECT_EQ(SentEntries(MessageType::kApp), 1u);
}

TEST_F(PausedLeaderTest, WaitsForAtMostAnElectionTimeout) {
  clock_.Advance(std::chrono::seconds(5));
  Write();
  for (int tick = 0; tick < kElectionTicks; ++tick) {
    EXPECT_EQ(SentEntries(MessageType::kApp), 0u);
    clock_.Advance(kTick);
    Deliver({.type = MessageType::kHeartbeatResp, .term = kTerm});
  }
  EXPECT_EQ(SentEntries(MessageType::kApp), 1u);
}

TEST_F(RaftLoopTest, StartsAnOverlappingReadRoundWithoutAnotherEvent) {
  struct Read : Waiter, private Resumer {
    Read() : Waiter(static_cast<Resumer&>(*this)) {}
    void Resume(std::span<Waiter* const>) override {}
  };
  Read first;
  Read second;
  Read early;
  const auto add = [this](Read* read) {
    sent_.clear();
    EXPECT_EQ(reads_.Add(TimePoint::max(), read), ReadIndexQueue::Added::kWakeRaft);
    loop_.WakeForReads();
    StepAll();
  };
  Append(0, {}, 0);
  FinishWrites();
  (void)reads_.Add(TimePoint::max(), &first);
  reads_.StartRound(clock_.Now(), 1);
  clock_.Advance(RoundTrip::kDistant);
  reads_.OnResponse(clock_.Now(), 1, Index(0));

  add(&second);
  EXPECT_EQ(sent_.size(), 1);
  add(&early);
  EXPECT_TRUE(sent_.empty());
  clock_.Advance(ReadIndexQueue::kMinStartInterval);
  StepAll();
  ASSERT_EQ(sent_.size(), 1);
  EXPECT_EQ(sent_[0].type, MessageType::kReadIndex);
}

}  // namespace
}  // namespace kvorum::server
