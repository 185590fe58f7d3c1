#include "server/calls/member_calls.h"

#include <gtest/gtest.h>

#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

using Kind = MemberChange::Kind;

class MemberCallsTest : public ::testing::Test {
 protected:
  Error Change(const MemberChange& change) {
    TestCall call;
    member_.server->ChangeMember(change, TimePoint::max(), &call);
    EXPECT_TRUE(member_.StepUntil([&] { return call.done(); }));
    return call.error;
  }
  Error Change(Kind kind, MemberId id) { return Change({.kind = kind, .id = id, .peer_urls = {}}); }
  MemberId self() const { return member_.server->member_id(); }

  MemberHarness member_;
};

constexpr MemberId kStranger(0x1234);

TEST_F(MemberCallsTest, OnlyMemberIsNotRemoved) {
  member_.OpenAndWaitReady();
  EXPECT_EQ(Change(Kind::kRemove, self()), Error::kMemberNotEnoughStarted);
  EXPECT_EQ(member_.server->Members().size(), 1u);
}

TEST_F(MemberCallsTest, OnlyMemberIsNotRemovedWithoutStrictCheckEither) {
  member_.config.strict_reconfig_check = false;
  member_.OpenAndWaitReady();
  EXPECT_EQ(Change(Kind::kRemove, self()), Error::kMemberNotEnoughStarted);
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk) << "the server lives";
}

TEST_F(MemberCallsTest, UnknownMemberIsNotFound) {
  member_.OpenAndWaitReady();
  for (const Kind kind : {Kind::kRemove, Kind::kUpdate, Kind::kPromote}) {
    EXPECT_EQ(Change(kind, kStranger), Error::kMemberNotFound) << static_cast<int>(kind);
  }
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk) << "the log goes on behind refused changes";
}

TEST_F(MemberCallsTest, VoterIsNotPromoted) {
  member_.OpenAndWaitReady();
  EXPECT_EQ(Change(Kind::kPromote, self()), Error::kMemberNotLearner);
}

// Its addition is in the log and has not been applied yet.
TEST_F(MemberCallsTest, APromotionWaitsForTheLearnersAddition) {
  member_.OpenAndWaitReady();
  const Index before = member_.server->status().raft_index;
  TestCall add;
  member_.server->ChangeMember(
      {.kind = Kind::kAddLearner, .id = kStranger, .peer_urls = {"http://127.0.0.1:9"}},
      TimePoint::max(), &add);
  for (int i = 0; i < 100 && member_.server->status().raft_index == before; ++i) {
    member_.server->StepStage(EtcdServer::kRaftStage);
    member_.server->StepStage(EtcdServer::kWalStage);
  }
  ASSERT_GT(member_.server->status().raft_index, before);
  TestCall promote;
  member_.server->ChangeMember({.kind = Kind::kPromote, .id = kStranger, .peer_urls = {}},
                               TimePoint::max(), &promote);
  member_.server->StepStage(EtcdServer::kRaftStage);
  EXPECT_FALSE(promote.done());
  ASSERT_TRUE(member_.StepUntil([&] { return add.done() && promote.done(); }));
  EXPECT_EQ(add.error, Error::kOk);
  EXPECT_EQ(promote.error, Error::kLearnerNotReady);
}

// Its quorum would need a member that can never start.
TEST_F(MemberCallsTest, SingleLoopbackVoterRejectsAVoterOnAnotherHost) {
  const MemberChange elsewhere{
      .kind = Kind::kAdd, .id = kStranger, .peer_urls = {"http://192.0.2.7:2380"}};
  member_.OpenAndWaitReady();
  EXPECT_EQ(Change(elsewhere), Error::kMemberOnLoopback);
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  EXPECT_EQ(Change({.kind = Kind::kUpdate, .id = self(), .peer_urls = {"http://192.0.2.1:2380"}}),
            Error::kOk);
  EXPECT_EQ(Change(elsewhere), Error::kOk);
}

TEST_F(MemberCallsTest, SingleLoopbackVoterAcceptsAllOtherMembers) {
  const std::vector<std::string> elsewhere = {"http://192.0.2.7:2380"};
  for (const MemberChange& change :
       {MemberChange{.kind = Kind::kAddLearner, .id = kStranger, .peer_urls = elsewhere},
        MemberChange{.kind = Kind::kAdd, .id = kStranger, .peer_urls = {"http://127.0.0.1:9"}}}) {
    MemberHarness member;
    member.OpenAndWaitReady();
    TestCall call;
    member.server->ChangeMember(change, TimePoint::max(), &call);
    ASSERT_TRUE(member.StepUntil([&] { return call.done(); }));
    EXPECT_EQ(call.error, Error::kOk) << change.peer_urls[0];
  }
  member_.config.strict_reconfig_check = false;
  member_.OpenAndWaitReady();
  EXPECT_EQ(Change({.kind = Kind::kAdd, .id = kStranger, .peer_urls = elsewhere}), Error::kOk);
}

TEST_F(MemberCallsTest, NewPeerUrlsSurviveARestart) {
  member_.OpenAndWaitReady();
  const std::vector<std::string> urls = {"http://127.0.0.1:9", "http://127.0.0.1:8"};
  EXPECT_EQ(Change({.kind = Kind::kUpdate, .id = self(), .peer_urls = urls}), Error::kOk);
  EXPECT_EQ(member_.server->Members().at(0).peer_urls, urls) << "in the order given";
  EXPECT_EQ(member_.server->Members().at(0).name, "default");
  const MemberId id = self();
  member_.Stop();
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.server->Members().at(0).peer_urls, urls);
  EXPECT_EQ(self(), id) << "an id is of the first URLs";
}

}  // namespace
}  // namespace kvorum::server
