// Tests that a member which has lost acknowledged entries does not vote after a restart.

#include <gtest/gtest.h>

#include <sstream>

#include "cmd/kvorumutl/utl.h"
#include "server/fatal.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

class AbstentionTest : public ::testing::Test, protected ClusterHarness {
 protected:
  struct Exit {};

  AbstentionTest() : ClusterHarness(3) {
    SetFatalHandlerForTest([](std::string_view) { throw Exit(); });
  }
  ~AbstentionTest() override { SetFatalHandlerForTest({}); }

  void Form() {
    OpenAndWaitReady();
    old_leader_ = leader();
    loser_ = (old_leader_ + 1) % 3;
    other_ = (old_leader_ + 2) % 3;
    StepFor(std::chrono::seconds(1));
  }
  // Only the leader and the loser acknowledge a write. The loser then starts on an empty volume,
  // and exits. All members are down afterwards.
  void LoseAWrite() {
    Form();
    Crash(other_);
    ASSERT_EQ(Put(old_leader_, "a", "1"), Error::kOk);
    Crash(loser_);
    nodes[loser_]->config.data_dir = "/wiped";
    network.silent = true;
    ASSERT_OK(Open(loser_));
    ASSERT_THROW(StepFor(std::chrono::seconds(1)), Exit);
    Crash(loser_);
    Crash(old_leader_);
  }
  // Makes member `i` exit at a heartbeat that commits one entry more than it has.
  void ExitAtHeartbeat(size_t i, MemberId from, Term term) {
    network.Inject({.type = raft::MessageType::kHeartbeat,
                    .to = IdOf(i),
                    .from = from,
                    .term = term,
                    .commit = at(i).host().raft.node().last_index() + 1});
    ASSERT_THROW(StepFor(std::chrono::seconds(1)), Exit);
    Crash(i);
  }
  void Restore(size_t i) {
    Node& node = *nodes[i];
    const mvcc::boltfile::Buckets buckets = {{"key", {}}, {"meta", {}}};
    ASSERT_OK(node.env.WriteFile("/saved", *mvcc::boltfile::WriteImage(buckets)));
    std::ostringstream out;
    ASSERT_EQ(utl::Run({"etcdutl", "snapshot", "restore", "/saved", "--data-dir", "/data",
                        "--skip-hash-check", "--name", NameOf(i), "--initial-cluster",
                        node.config.initial_cluster, "--initial-advertise-peer-urls", UrlOf(i)},
                       {.env = &node.env, .clock = &clock, .out = &out, .err = &out}),
              0)
        << out.str();
    node.env.SyncEverything();
  }
  MemberId IdOfName(size_t at_member, size_t i) {
    for (const MemberInfo& member : at(at_member).Members()) {
      if (member.name == NameOf(i)) return member.id;
    }
    return raft::kNone;
  }
  std::string RecordPath(size_t i) { return nodes[i]->config.data_dir + "/member/LOST-ENTRIES"; }
  bool HasRecord(size_t i) { return nodes[i]->env.Exists(RecordPath(i)); }
  bool ElectsALeader() {
    StepFor(std::chrono::seconds(15));
    return leader() != kNobody;
  }
  // Restarts the loser with `record` and the other follower, but not the leader.
  bool ElectsWithRecord(const std::function<std::string()>& record) {
    Form();
    EXPECT_OK(nodes[loser_]->env.WriteFile(RecordPath(loser_), record()));
    nodes[loser_]->env.SyncEverything();
    Crash(old_leader_);
    Crash(loser_);
    EXPECT_OK(Open(loser_));
    return ElectsALeader();
  }

  size_t old_leader_ = 0;
  size_t loser_ = 0;
  size_t other_ = 0;
};

TEST_F(AbstentionTest, TheMemberVotesOnlyAfterItHasCaughtUp) {
  ASSERT_NO_FATAL_FAILURE(LoseAWrite());
  ASSERT_OK(Open(other_));
  for (int restarts = 0; restarts < 2; ++restarts) {
    ASSERT_OK(Open(loser_));
    ASSERT_FALSE(ElectsALeader());
    EXPECT_TRUE(at(loser_).conditions().HasAny(ConditionType::kEntriesLost));
    Crash(loser_);
  }
  ASSERT_OK(Open(loser_));
  ASSERT_OK(Open(old_leader_));
  ASSERT_TRUE(StepUntil([&] { return AllReady() && !HasRecord(loser_); }));
  EXPECT_FALSE(at(loser_).conditions().HasAny(ConditionType::kEntriesLost));
  Crash(old_leader_);
  ASSERT_TRUE(ElectsALeader());
  EXPECT_EQ(Get(loser_, "a"), "1");
}

TEST_F(AbstentionTest, ALeaderThatFailsBeforeTheCatchUpEndsNothingAndIsForgotten) {
  ASSERT_NO_FATAL_FAILURE(LoseAWrite());
  for (size_t i = 0; i < 3; ++i) ASSERT_OK(Open(i));
  network.lose = [](const raft::Message& m) { return m.type == raft::MessageType::kApp; };
  ASSERT_TRUE(StepUntil([&] { return at(loser_).has_leader(); }));
  Crash(old_leader_);
  network.lose = [](const raft::Message&) { return false; };
  EXPECT_FALSE(ElectsALeader());
  EXPECT_FALSE(at(loser_).has_leader());
}

TEST_F(AbstentionTest, ForceNewClusterEndsIt) {
  ASSERT_NO_FATAL_FAILURE(LoseAWrite());
  nodes[loser_]->config.force_new_cluster = true;
  ASSERT_OK(Open(loser_));
  EXPECT_TRUE(ElectsALeader());
  EXPECT_FALSE(HasRecord(loser_));
}

TEST_F(AbstentionTest, ItEndsInTheSameTermIfTheEntriesAreBack) {
  Form();
  const Term term = at(old_leader_).host().raft.term();
  ASSERT_NO_FATAL_FAILURE(ExitAtHeartbeat(loser_, IdOf(old_leader_), term));
  ASSERT_OK(Open(loser_));
  ASSERT_EQ(Put(old_leader_, "a", "1"), Error::kOk);
  EXPECT_TRUE(StepUntil([&] { return !HasRecord(loser_); }));
  EXPECT_EQ(at(old_leader_).host().raft.term(), term);
}

// This is the state after all members have been reverted, one of them under the last leader.
TEST_F(AbstentionTest, ALeaderOfAnEarlierTermIsReplaced) {
  Form();
  ASSERT_NO_FATAL_FAILURE(ExitAtHeartbeat(loser_, IdOf(old_leader_), Term(50)));
  ASSERT_OK(Open(loser_));
  ASSERT_TRUE(StepUntil([&] { return !HasRecord(loser_); }));
  EXPECT_GT(at(other_).host().raft.term(), Term(50));
}

TEST_F(AbstentionTest, RestoredMembersRestartAfterAnOldLeaderMadeThemExit) {
  for (const size_t i : {0, 1}) ASSERT_NO_FATAL_FAILURE(Restore(i));
  // The first round precedes the first election of the restored members.
  for (int round = 0; round < 2; ++round) {
    for (const size_t i : {0, 1}) {
      ASSERT_OK(Open(i));
      ASSERT_NO_FATAL_FAILURE(ExitAtHeartbeat(i, IdOfName(i, 2), Term(50)));
    }
    for (const size_t i : {0, 1}) ASSERT_OK(Open(i));
    ASSERT_TRUE(StepUntil([&] { return AllReady() && !HasRecord(0) && !HasRecord(1); }));
    for (const size_t i : {0, 1}) Crash(i);
  }
}

TEST_F(AbstentionTest, AnEarlierRestoreIsNoExcuse) {
  for (size_t i = 0; i < 3; ++i) ASSERT_NO_FATAL_FAILURE(Restore(i));
  Form();
  ASSERT_EQ(Put(loser_, "a", "1"), Error::kOk);
  ASSERT_NO_FATAL_FAILURE(
      ExitAtHeartbeat(loser_, IdOf(old_leader_), at(old_leader_).host().raft.term()));
  Crash(old_leader_);
  ASSERT_OK(Open(loser_));
  EXPECT_FALSE(ElectsALeader());
}

TEST_F(AbstentionTest, ReadsFormat1) {
  EXPECT_FALSE(ElectsWithRecord(
      [&] { return "kvorum lost entries 1\n" + HexId(IdOf(loser_)) + " a1 1f 3e8\n"; }));
  EXPECT_EQ(at(loser_).host().raft.term(), Term(0x1f));
}

TEST_F(AbstentionTest, ADamagedRecordStillCounts) {
  EXPECT_FALSE(ElectsWithRecord([] { return "kvorum lost"; }));
  ASSERT_OK(Open(old_leader_));
  EXPECT_TRUE(StepUntil([&] { return !HasRecord(loser_); }));
}

TEST_F(AbstentionTest, TheRecordOfAFormerMemberIsRemoved) {
  EXPECT_TRUE(ElectsWithRecord([] { return "kvorum lost entries 1\nb2 a1 1f 3e8\n"; }));
  EXPECT_FALSE(HasRecord(loser_));
}

}  // namespace
}  // namespace kvorum::server
