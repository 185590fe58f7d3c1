// Commits by a follower before the leader knows of them, and the reads that must cover those.

#include <gtest/gtest.h>

#include <set>

#include "tests/raft/network.h"

namespace kvorum::raft {
namespace {

// Member 1 leads, and has committed index 1. The test decides when each disk syncs.
class EarlyCommitTest : public ::testing::Test {
 protected:
  explicit EarlyCommitTest(int voters = 3, int learners = 0)
      : net_({.voters = voters, .learners = learners, .tune = [](Config* config) {
                config->needs_leader_commit = [](const Entry& e) {
                  return e.data.view() == "barrier";
                };
              }}) {
    for (auto& [id, member] : net_.members()) member->node().SetCounts(true);
    net_.node(1).SetAnnounces(true);
    net_.Elect(1);
    net_.TickAll(1);
  }

  // Runs the cluster until it is idle, while the disks in `stalled_` complete no write.
  void RunUntilIdle() {
    for (bool busy = true; busy;) {
      busy = false;
      for (auto& [id, member] : net_.members()) {
        member->Collect();
        if (!stalled_.contains(id.value())) member->Settle();
        for (Message& m : member->TakeOutbox()) {
          sent_.push_back(m);
          net_.Deliver(std::move(m));
          busy = true;
        }
      }
    }
  }
  void Write(const std::string& data = "a") {
    ASSERT_EQ(net_.node(2).Propose(SharedBytes(data)), ProposeResult::kOk);
    RunUntilIdle();
  }
  // Returns the first index that a new read receives, or 0.
  uint64_t Read(uint64_t id, ReadProof proof = ReadProof::kByLeader) {
    net_.node(id).ReadIndex(SharedBytes(std::string("read")), proof);
    RunUntilIdle();
    return Result(id);
  }
  uint64_t Result(uint64_t id) {
    const std::vector<ReadState> reads = net_.at(id).TakeReads();
    return reads.empty() ? 0 : reads.front().index.value();
  }
  void Restart(uint64_t id, bool counts = true) {
    net_.at(id).Restart();
    net_.node(id).SetCounts(counts);
  }
  uint64_t Committed(uint64_t id) { return net_.node(id).committed().value(); }
  size_t Announcements() const {
    return static_cast<size_t>(std::ranges::count_if(sent_, [](const Message& m) {
      return m.type == MessageType::kHeartbeat && m.index != Index(0);
    }));
  }
  // Member 2 commits index 2, and neither other member knows of that.
  void CommitOnlyAtMember2() {
    stalled_ = {3};
    net_.Ignore(MessageType::kAppResp);
    Write();
    ASSERT_EQ(Committed(2), 2u);
    ASSERT_EQ(Committed(1), 1u);
    ASSERT_EQ(Committed(3), 1u);
  }

  testing::Network net_;
  std::set<uint64_t> stalled_;
  std::vector<Message> sent_;
};

TEST_F(EarlyCommitTest, NeedsBothSyncsInEitherOrder) {
  net_.Ignore(MessageType::kAppResp);
  for (const uint64_t late : {1u, 2u}) {
    const uint64_t before = Committed(2);
    stalled_ = {late};
    Write();
    EXPECT_EQ(Committed(2), before);
    stalled_ = {};
    RunUntilIdle();
    EXPECT_EQ(Committed(2), before + 1);
  }
  EXPECT_EQ(Committed(1), 1u);
}

TEST_F(EarlyCommitTest, AnAnnouncementMayOvertakeItsEntries) {
  net_.Ignore(MessageType::kApp);
  Write();
  EXPECT_EQ(Committed(2), 1u);
  net_.Heal();
  net_.Ignore(MessageType::kAppResp);
  for (const Message& m : std::exchange(sent_, {})) {
    if (m.type == MessageType::kApp) net_.Deliver(m);
  }
  RunUntilIdle();
  EXPECT_EQ(Committed(2), 2u);
}

TEST_F(EarlyCommitTest, OnlyAFollowerThatHasNotCommittedIsSentTheCommitIndex) {
  stalled_ = {2, 3};
  Write();
  sent_.clear();
  stalled_ = {3};
  RunUntilIdle();
  EXPECT_EQ(Committed(3), 2u);
  for (const Message& m : sent_) EXPECT_NE(m.to, MemberId(2)) << Name(m.type);
}

TEST_F(EarlyCommitTest, AFollowerThatDoesNotCountNeitherCommitsNorIsAnnouncedTo) {
  net_.Ignore(MessageType::kAppResp);
  net_.node(2).SetCounts(false);
  net_.node(3).SetCounts(false);
  Write();
  EXPECT_EQ(Committed(2), 1u);
  net_.TickAll(1);
  sent_.clear();
  Write();
  EXPECT_EQ(Announcements(), 0u);
}

TEST_F(EarlyCommitTest, ALeaderThatDoesNotCountOrIsNearAnnouncesNothing) {
  net_.Ignore(MessageType::kAppResp);
  net_.node(1).SetCounts(false);
  Write();
  net_.node(1).SetCounts(true);
  net_.node(1).SetAnnounces(false);
  Write();
  EXPECT_EQ(Announcements(), 0u);
}

TEST_F(EarlyCommitTest, NothingIsAnnouncedBeyondAConfigurationChange) {
  net_.Ignore(MessageType::kAppResp);
  ConfChange change;
  change.set_type(raftpb::ConfChangeAddNode);
  change.set_node_id(4);
  ASSERT_EQ(net_.node(1).ProposeConfChange(change), ProposeResult::kOk);
  Write();
  EXPECT_EQ(Committed(2), 1u);
}

TEST_F(EarlyCommitTest, TheLeaderCommitsABarrierFirst) {
  net_.Ignore(MessageType::kAppResp);
  for (const char* const data : {"a", "barrier", "b"}) Write(data);
  EXPECT_EQ(Committed(2), 2u);
  net_.node(1).Step({.type = MessageType::kAppResp,
                     .to = MemberId(1),
                     .from = MemberId(3),
                     .term = net_.node(1).term(),
                     .index = Index(3)});
  RunUntilIdle();
  EXPECT_EQ(Committed(1), 3u);
  EXPECT_EQ(Committed(2), 4u);
}

TEST_F(EarlyCommitTest, AnAnnouncementEndsWithItsTerm) {
  net_.filter = [](const Message& m) { return m.type != MessageType::kApp; };
  Write();
  ASSERT_GT(Announcements(), 0u);
  net_.Heal();
  net_.Isolate(1);
  net_.Ignore(MessageType::kAppResp);
  net_.Elect(3);
  ASSERT_EQ(net_.node(2).stable_index(), Index(2));
  EXPECT_EQ(Committed(2), 1u);
}

TEST_F(EarlyCommitTest, AnEntryCountsOnlyOnceItsTermIsDurable) {
  MemoryStorage storage;
  storage.Append({{.term = Term(2), .index = Index(1)}});  // The write of the term was torn off.
  const std::unique_ptr<Random> random = NewSeededRandom(1);
  const auto node = *RawNode::Create({.id = MemberId(2),
                                      .storage = &storage,
                                      .conf_state = testing::MakeConfState({1, 2, 3}),
                                      .random = random.get()});
  node->SetCounts(true);
  node->Step({.type = MessageType::kHeartbeat,
              .to = MemberId(2),
              .from = MemberId(1),
              .term = Term(2),
              .index = Index(1)});
  EXPECT_EQ(node->committed(), Index(0));
  node->OnAppended(node->TakeReady().append_ack);
  EXPECT_EQ(node->committed(), Index(1));
}

TEST_F(EarlyCommitTest, ASnapshotIsNotReportedBeforeItIsDurable) {
  net_.Isolate(3);
  net_.Propose(1, "a");
  net_.at(1).Compact(0);
  net_.Heal();
  const Message from_leader{.to = MemberId(3), .from = MemberId(1), .term = net_.node(1).term()};
  Message snapshot = from_leader;
  snapshot.type = MessageType::kSnap;
  snapshot.snapshot = net_.at(1).MakeSnapshot();
  net_.Deliver(snapshot);
  const auto report = [&] {
    Message heartbeat = from_leader;
    heartbeat.type = MessageType::kHeartbeat;
    net_.Deliver(heartbeat);
    net_.at(3).Collect();
    return net_.at(3).TakeOutbox().back().index;
  };
  EXPECT_EQ(report(), Index(0));
  net_.at(3).Settle();
  EXPECT_EQ(report(), Index(2));
}

TEST_F(EarlyCommitTest, AReadAtTheLeaderCoversAFollowersCommit) {
  CommitOnlyAtMember2();
  EXPECT_EQ(Read(1), 2u);
}

TEST_F(EarlyCommitTest, AReadCoversACommitThatARestartHasForgotten) {
  CommitOnlyAtMember2();
  Restart(2);
  EXPECT_EQ(Read(3), 2u);
}

TEST_F(EarlyCommitTest, AnEchoWithoutAReportReleasesNoRead) {
  CommitOnlyAtMember2();
  Restart(2, /*counts=*/false);  // As after a rollback to an earlier release.
  EXPECT_EQ(Read(1), 0u);
  net_.Heal();
  net_.TickAll(1);
  EXPECT_EQ(Result(1), 2u);
}

TEST_F(EarlyCommitTest, ReadsWaitForTheCommitIfTheFollowerIsSilent) {
  CommitOnlyAtMember2();
  net_.Heal();
  net_.Isolate(2);
  EXPECT_EQ(Read(1), 0u);
  EXPECT_EQ(Read(3, ReadProof::kWithSelf), 0u);
  stalled_ = {};
  RunUntilIdle();
  EXPECT_EQ(Result(1), 2u);
  EXPECT_EQ(Result(3), 2u);
}

TEST_F(EarlyCommitTest, AShortcutReadNeedsNoRound) {
  net_.Ignore(MessageType::kAppResp);
  net_.Ignore(MessageType::kHeartbeatResp);
  Write();
  EXPECT_EQ(Read(3, ReadProof::kWithSelf), 2u);
}

TEST_F(EarlyCommitTest, ReadsDoNotWaitForTwoStalledFollowers) {
  stalled_ = {2, 3};
  Write();
  ASSERT_EQ(Announcements(), 2u);
  for (const uint64_t id : {1u, 2u, 3u}) EXPECT_EQ(Read(id, ReadProof::kWithSelf), 1u);
}

TEST_F(EarlyCommitTest, ReadsDoNotWaitForASlowFollowerBesideOneThatIsDown) {
  net_.Isolate(3);
  net_.node(1).ReportUnreachable(MemberId(3));
  stalled_ = {2};
  Write();
  for (const uint64_t id : {1u, 2u}) EXPECT_EQ(Read(id, ReadProof::kWithSelf), 1u);
}

class EarlyCommitWithFourVotersTest : public EarlyCommitTest {
 protected:
  EarlyCommitWithFourVotersTest() : EarlyCommitTest(4) {}
};

TEST_F(EarlyCommitWithFourVotersTest, NothingIsAnnounced) {
  net_.Ignore(MessageType::kAppResp);
  Write();
  EXPECT_EQ(Announcements(), 0u);
}

class EarlyCommitWithALearnerTest : public EarlyCommitTest {
 protected:
  EarlyCommitWithALearnerTest() : EarlyCommitTest(3, 1) {}
};

TEST_F(EarlyCommitWithALearnerTest, TheLearnerFollowsTheLeadersCommitIndex) {
  CommitOnlyAtMember2();
  EXPECT_EQ(Committed(4), 1u);
  EXPECT_EQ(Read(4, ReadProof::kWithSelf), 2u);
}

}  // namespace
}  // namespace kvorum::raft
