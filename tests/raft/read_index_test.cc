// Linearizable reads: thesis 6.4, the counter scheme of 3.7.

#include <gtest/gtest.h>

#include "tests/raft/network.h"

namespace kvorum::raft {
namespace {

using testing::Network;

std::vector<ReadState> Read(Network* net, uint64_t id, const std::string& context) {
  net->node(id).ReadIndex(SharedBytes(context));
  net->Stabilize();
  return net->at(id).TakeReads();
}

TEST(ReadIndexTest, EveryMemberGetsTheCommitIndex) {
  Network net({.voters = 3, .learners = 1});
  net.Elect(1);
  net.Propose(1, "a");
  for (uint64_t id = 1; id <= 4; ++id) {
    const auto reads = Read(&net, id, "ctx" + std::to_string(id));
    ASSERT_EQ(reads.size(), 1u) << id;
    EXPECT_EQ(reads[0].index, Index(2));
    EXPECT_EQ(reads[0].context.view(), "ctx" + std::to_string(id));
  }
}

TEST(ReadIndexTest, WithoutALeaderARequestIsLost) {
  Network net;
  EXPECT_TRUE(Read(&net, 1, "x").empty());
  net.Elect(2);
  net.Stabilize();
  EXPECT_TRUE(net.at(1).TakeReads().empty());
}

TEST(ReadIndexTest, AQuorumMustConfirm) {
  Network net;
  net.Elect(1);
  net.Isolate(1);
  EXPECT_TRUE(Read(&net, 1, "x").empty());
  net.Heal();
  net.TickAll(1);  // the periodic heartbeat carries the number of the waiting read
  EXPECT_EQ(net.at(1).TakeReads().size(), 1u);
}

TEST(ReadIndexTest, LearnersDoNotConfirm) {
  Network net({.voters = 3, .learners = 2});
  net.Elect(1);
  net.Cut(1, 2);
  net.Cut(1, 3);
  EXPECT_TRUE(Read(&net, 1, "x").empty());
}

// Returns true if a read at `id` completes although the leader gets no echo.
bool TakesShortcut(const testing::NetworkOptions& options, uint64_t id, bool counts = true,
                   ReadProof proof = ReadProof::kWithSelf) {
  Network net(options);
  net.Elect(1);
  net.Ignore(MessageType::kHeartbeatResp);
  net.node(id).SetCounts(counts);
  net.node(id).ReadIndex(SharedBytes(std::string("x")), proof);
  net.Stabilize();
  return !net.at(id).TakeReads().empty();
}

TEST(ReadIndexTest, OnlyAFollowerThatIsAQuorumWithTheLeaderTakesTheShortcut) {
  EXPECT_TRUE(TakesShortcut({.voters = 3}, 2));
  EXPECT_TRUE(TakesShortcut({.voters = 2}, 2));
  EXPECT_FALSE(TakesShortcut({.voters = 3}, 1));
  EXPECT_FALSE(TakesShortcut({.voters = 4}, 2));
  EXPECT_FALSE(TakesShortcut({.voters = 5}, 2));
  EXPECT_FALSE(TakesShortcut({.voters = 3, .learners = 1}, 4));
  EXPECT_FALSE(TakesShortcut({.voters = 3}, 2, /*counts=*/false));
  EXPECT_FALSE(TakesShortcut({.voters = 3}, 2, /*counts=*/true, ReadProof::kByLeader));
}

TEST(ReadIndexTest, AFollowerInALaterTermIgnoresTheShortcutOfAnOldLeader) {
  Network net;
  net.Elect(1);
  net.Isolate(1);
  net.Elect(2);
  net.Propose(2, "b");
  net.Heal();
  net.Deliver({.type = MessageType::kReadIndex,
               .to = MemberId(1),
               .from = MemberId(3),
               .entries = {{.data = SharedBytes(std::string("stale"))}},
               .reject = true});
  net.at(1).Settle();
  const std::vector<Message> responses = net.at(1).TakeOutbox();
  ASSERT_EQ(responses.size(), 1u);
  ASSERT_EQ(responses[0].type, MessageType::kReadIndexResp);
  net.Deliver(responses[0]);
  net.Stabilize();
  EXPECT_TRUE(net.at(3).TakeReads().empty());
}

TEST(ReadIndexTest, AnOldLeaderCannotServe) {
  Network net;
  net.Elect(1);
  net.Propose(1, "a");
  net.Isolate(1);
  net.Elect(2);
  net.Propose(2, "b");
  EXPECT_TRUE(Read(&net, 1, "stale").empty());
  net.Heal();
  net.TickAll(2);
  EXPECT_TRUE(net.at(1).TakeReads().empty());  // dropped with the term
  EXPECT_EQ(Read(&net, 1, "fresh").at(0).index, Index(4));
}

TEST(ReadIndexTest, NewLeaderRespondsAfterItsFirstCommit) {
  Network net;
  net.Elect(1);
  net.Propose(1, "a");
  net.filter = [](const Message& m) { return m.type != MessageType::kAppResp; };
  net.Elect(2);
  ASSERT_EQ(net.Leader(), 2u);
  EXPECT_TRUE(Read(&net, 2, "own").empty());
  EXPECT_TRUE(Read(&net, 3, "forwarded").empty());
  net.Heal();
  net.TickAll(2);
  EXPECT_EQ(net.at(2).TakeReads().at(0).index, Index(3));
  EXPECT_EQ(net.at(3).TakeReads().at(0).index, Index(3));
}

TEST(ReadIndexTest, PostponedReadsAreDroppedOnLeadershipLoss) {
  Network net;
  net.Elect(1);
  net.filter = [](const Message& m) { return m.type != MessageType::kAppResp; };
  net.Elect(2);
  EXPECT_TRUE(Read(&net, 2, "x").empty());
  net.Heal();
  net.Elect(1);
  net.Elect(2);
  net.TickAll(2);
  EXPECT_TRUE(net.at(2).TakeReads().empty());
}

TEST(ReadIndexTest, FormerLeaderForwardsARequest) {
  Network net;
  net.Elect(1);
  net.Elect(2);
  // 3 sent this when it still followed 1.
  Message request{.type = MessageType::kReadIndex, .to = MemberId(1), .from = MemberId(3)};
  request.entries.push_back({.data = SharedBytes("x")});
  net.node(1).Step(request);
  net.Stabilize();
  EXPECT_EQ(net.at(3).TakeReads().size(), 1u);
  // Member 2's own request comes back to it from member 1.
  request.from = MemberId(2);
  net.node(1).Step(request);
  net.Stabilize();
  EXPECT_EQ(net.at(2).TakeReads().size(), 1u);
}

TEST(ReadIndexTest, LateAckOfAnEarlierReadDoesNotConfirmALaterRead) {
  Network net;
  net.Elect(1);
  std::vector<Message> echoes;
  net.filter = [&](const Message& m) {
    if (m.type == MessageType::kHeartbeatResp) echoes.push_back(m);
    return m.type != MessageType::kHeartbeatResp;
  };
  EXPECT_TRUE(Read(&net, 1, "same").empty());
  const std::vector<Message> early = echoes;
  net.Isolate(1);
  // Another leader may commit entries that 1 does not have. The same request is repeated at 1.
  EXPECT_TRUE(Read(&net, 1, "same").empty());
  for (const Message& echo : early) net.node(1).Step(echo);
  net.at(1).Settle();
  // Only the first request is confirmed.
  EXPECT_EQ(net.at(1).TakeReads().size(), 1u);
}

TEST(ReadIndexTest, ManyReadsAreConfirmedByOneRound) {
  Network net;
  net.Elect(1);
  // Each read starts a round of heartbeats, and only the responses to the last round arrive.
  int heartbeats = 0;
  int responses = 0;
  net.filter = [&](const Message& m) {
    heartbeats += m.type == MessageType::kHeartbeat ? 1 : 0;
    if (m.type != MessageType::kHeartbeatResp) return true;
    const bool is_last_round = m.context.view()[0] == 100;
    responses += is_last_round ? 1 : 0;
    return is_last_round;
  };
  for (int i = 0; i < 100; ++i) net.node(1).ReadIndex(SharedBytes(std::to_string(i)));
  net.Stabilize();
  EXPECT_EQ(heartbeats, 2 * 100) << "the lost responses must not cause further rounds";
  EXPECT_EQ(responses, 2);
  const auto reads = net.at(1).TakeReads();
  ASSERT_EQ(reads.size(), 100u);
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(reads[static_cast<size_t>(i)].context.view(), std::to_string(i));
  }
}

TEST(ReadIndexTest, SingleVoterWithLearnersRespondsImmediately) {
  Network net({.voters = 1, .learners = 1});
  net.Elect(1);
  net.Isolate(2);
  EXPECT_EQ(Read(&net, 1, "x").size(), 1u);
  EXPECT_TRUE(net.node(1).SoleVoterReadIndex().has_value());
  net.Heal();
  EXPECT_EQ(Read(&net, 2, "x").size(), 1u);
  EXPECT_EQ(net.node(2).SoleVoterReadIndex(), std::nullopt);
}

TEST(ReadIndexTest, AnOversizedContextIsDropped) {
  Network net;
  net.Elect(1);
  EXPECT_EQ(Read(&net, 1, std::string(256, 'x')).size(), 1u);
  EXPECT_TRUE(Read(&net, 1, std::string(257, 'x')).empty());
  EXPECT_TRUE(Read(&net, 2, std::string(257, 'x')).empty());
}

TEST(ReadIndexTest, DropsMalformedRequestsAndResponses) {
  Network net;
  net.Elect(1);
  net.node(1).Step({.type = MessageType::kReadIndex, .to = MemberId(1), .from = MemberId(2)});
  net.node(2).Step({.type = MessageType::kReadIndexResp,
                    .to = MemberId(2),
                    .from = MemberId(1),
                    .term = Term(1),
                    .index = Index(1)});
  net.Stabilize();
  EXPECT_TRUE(net.at(1).TakeReads().empty());
  EXPECT_TRUE(net.at(2).TakeReads().empty());
}

}  // namespace
}  // namespace kvorum::raft
