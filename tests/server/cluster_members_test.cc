// Tests membership changes, and members that return when they should not.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "tests/server/cluster_harness.h"
#include "tests/server/torn_wal.h"

namespace kvorum::server {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using ::testing::Ne;
using Kind = MemberChange::Kind;

// ---- Membership changes ----

TEST(MemberChangeTest, AChangeWaitsForALeader) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  const size_t other = (old + 1) % 3;
  MemberChange change;
  change.kind = MemberChange::Kind::kUpdate;
  change.id = cluster.IdOf(other);
  change.peer_urls = {"http://10.0.0.9:2380"};
  cluster.Crash(old);
  bool may_elect = false;
  cluster.network.lose = [&](const raft::Message& message) {
    return !may_elect && message.type == raft::MessageType::kPreVote;
  };
  ASSERT_TRUE(cluster.StepUntil([&] { return !cluster.at(other).has_leader(); }));
  TestCall call;
  cluster.at(other).ChangeMember(change, TimePoint::max(), &call);
  cluster.StepFor(std::chrono::seconds(1));
  EXPECT_FALSE(call.done());
  may_elect = true;
  ASSERT_TRUE(cluster.StepUntil([&] { return call.done(); }));
  EXPECT_EQ(call.error, Error::kOk);
}

TEST(MemberChangeTest, ChangeTimesOutWithoutALeader) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  MemberChange change;
  change.kind = MemberChange::Kind::kUpdate;
  change.id = cluster.IdOf(0);
  change.peer_urls = {ClusterHarness::UrlOf(0)};
  cluster.Crash(1);
  cluster.Crash(2);
  ASSERT_TRUE(cluster.StepUntil([&] { return !cluster.at(0).has_leader(); }));
  EXPECT_EQ(cluster.Change(0, change), Error::kDeadlineExceeded);
}

TEST(MemberChangeTest, AForwardedPromotionWithoutAResponseTimesOut) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  cluster.network.Cut(cluster.IdOf(leader));
  EXPECT_EQ(cluster.Change((leader + 1) % 3, {.kind = Kind::kPromote, .id = MemberId(5)}),
            Error::kTimeout);
}

// Two members are a quorum of the remaining three, but not of the former four.
TEST(MemberChangeTest, AnAppliedChangeSurvivesAPowerLoss) {
  ClusterHarness cluster(4);
  cluster.OpenAndWaitReady();
  cluster.StepFor(std::chrono::seconds(10));
  const size_t leader = cluster.leader();
  const MemberChange removal{.kind = Kind::kRemove, .id = cluster.IdOf((leader + 1) % 4)};
  ASSERT_EQ(cluster.Change(leader, removal), Error::kOk);
  for (size_t i = 0; i < 4; ++i) cluster.Crash(i);
  ASSERT_OK(cluster.Open((leader + 2) % 4));
  ASSERT_OK(cluster.Open((leader + 3) % 4));
  EXPECT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
}

// An operator may destroy the removed member as soon as the request has succeeded.
TEST(MemberChangeTest, AnAcknowledgedRemovalSurvivesAnImmediatePowerLoss) {
  ClusterHarness cluster(2);
  cluster.OpenAndWaitReady();
  cluster.StepFor(std::chrono::seconds(10));
  const size_t leader = cluster.leader();
  const size_t follower = 1 - leader;
  TestCall removal;
  cluster.StallDisk(follower);
  cluster.at(leader).ChangeMember({.kind = Kind::kRemove, .id = cluster.IdOf(follower)},
                                  TimePoint::max(), &removal);
  cluster.StepFor(std::chrono::milliseconds(50));
  // The leader has the entry on its disk, which stalls before the entry is committed.
  cluster.StallDisk(leader);
  cluster.RepairDisk(follower);
  cluster.StepFor(std::chrono::milliseconds(50));
  EXPECT_FALSE(removal.done());
  cluster.RepairDisk(leader);
  ASSERT_TRUE(cluster.StepUntil([&] { return removal.done(); }));
  ASSERT_EQ(removal.error, Error::kOk);
  cluster.Crash(follower);
  cluster.Crash(leader);
  ASSERT_OK(cluster.Open(leader));
  EXPECT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
}

// Two of the first three members are a quorum of those three, and the other three members are a
// quorum of all five.
TEST(MemberChangeTest, ATornWriteOfTwoChangesElectsNoSecondLeader) {
  ClusterHarness cluster(3);
  cluster.Configure([](Config* config) { config->strict_reconfig_check = false; });
  cluster.OpenAndWaitReady();
  cluster.StepFor(std::chrono::seconds(1));
  const size_t leader = cluster.leader();
  const size_t torn = (leader + 1) % 3;
  const size_t other = (leader + 2) % 3;
  const MemberId torn_id = cluster.IdOf(torn);
  cluster.Stop(torn);
  std::string members = cluster.nodes[0]->config.initial_cluster;
  for (size_t i = 3; i < 5; ++i) {
    const MemberChange addition{
        .kind = Kind::kAdd, .id = MemberId(0x1000 + i), .peer_urls = {ClusterHarness::UrlOf(i)}};
    ASSERT_EQ(cluster.Change(leader, addition), Error::kOk);
    members += "," + ClusterHarness::NameOf(i) + "=" + ClusterHarness::UrlOf(i);
    ASSERT_OK(cluster.Open(cluster.AddNode(members, "existing")));
    ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
  }
  cluster.network.Split({cluster.IdOf(other)});
  ASSERT_EQ(cluster.Put(leader, "a", ValueToTear()), Error::kOk);

  // The member receives both changes and the put in one append, and never acknowledges it.
  const Index last = cluster.at(leader).status().raft_index;
  bool written = false;
  cluster.network.lose = [&](const raft::Message& message) {
    if (message.from != torn_id) return false;
    written |=
        message.type == raft::MessageType::kAppResp && !message.reject && message.index >= last;
    return written || message.type == raft::MessageType::kProp;
  };
  ASSERT_OK(cluster.Open(torn));
  ASSERT_TRUE(cluster.StepUntil([&] { return written; }));
  cluster.Crash(torn);
  ASSERT_NO_FATAL_FAILURE(TearWal(cluster.nodes[torn]->env, "/data/member/wal"));
  cluster.network.lose = [](const raft::Message&) { return false; };

  cluster.network.Split({torn_id, cluster.IdOf(other)});
  ASSERT_OK(cluster.Open(torn));
  for (int i = 0; i < 100; ++i) {
    cluster.StepFor(std::chrono::milliseconds(100));
    ASSERT_EQ(cluster.LeaderBut(leader), kNobody);
  }
  cluster.network.Split({});
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
  EXPECT_EQ(cluster.Get(torn, "a"), ValueToTear());
}

// Raft accepts one configuration change at a time, and silently drops any others.
TEST(MemberChangeTest, ChangesAtTheLeaderWaitForEachOther) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  std::vector<std::unique_ptr<TestCall>> calls;
  for (size_t i = 0; i < 3; ++i) {
    const MemberChange change{.kind = Kind::kUpdate,
                              .id = cluster.IdOf(i),
                              .peer_urls = {"http://10.0.1." + std::to_string(i) + ":2380"}};
    calls.push_back(std::make_unique<TestCall>());
    cluster.at(leader).ChangeMember(change, TimePoint::max(), calls.back().get());
  }
  const TimePoint begin = cluster.clock.Now();
  for (const auto& call : calls) {
    ASSERT_TRUE(cluster.StepUntil([&] { return call->done(); }));
    EXPECT_EQ(call->error, Error::kOk);
  }
  EXPECT_LT(cluster.clock.Now() - begin, std::chrono::seconds(1));
}

// ---- Removal ----

class RemovalTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.OpenAndWaitReady();
    cluster_.StepFor(2 * kHealthInterval);  // Lets all members count as healthy.
    for (size_t i = 0; i < 3; ++i) ids_.push_back(cluster_.IdOf(i));
    leader_ = cluster_.leader();
    a_ = (leader_ + 1) % 3;
    b_ = (leader_ + 2) % 3;
  }
  Error Remove(size_t asked, size_t which) {
    return cluster_.Change(asked, {.kind = Kind::kRemove, .id = ids_[which], .peer_urls = {}});
  }
  void ExpectEnd(size_t i) {
    EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.nodes[i]->ended; }));
    cluster_.Stop(i);
  }
  // Checks that the remaining members continue to serve.
  void ExpectServedBy(size_t i, size_t k) {
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
    EXPECT_EQ(cluster_.Put(i, "after", "1"), Error::kOk);
    EXPECT_EQ(cluster_.Get(k, "after"), "1");
    EXPECT_EQ(cluster_.at(k).Members().size(), 2u);
  }

  ClusterHarness cluster_{3};
  std::vector<MemberId> ids_;
  size_t leader_ = 0;
  size_t a_ = 0;  // the followers
  size_t b_ = 0;
};

TEST_F(RemovalTest, ALeaderRemovesItself) {
  EXPECT_EQ(Remove(leader_, leader_), Error::kOk);
  ExpectEnd(leader_);
  ExpectServedBy(a_, b_);
}

TEST_F(RemovalTest, RemovedLeaderRejectsAPromotionUntilItExits) {
  // The transfer fails, so the member still leads when it is removed.
  cluster_.network.lose = [](const raft::Message& message) {
    return message.type == raft::MessageType::kTimeoutNow;
  };
  ASSERT_EQ(Remove(leader_, leader_), Error::kOk);
  EXPECT_EQ(cluster_.Change(leader_, {.kind = Kind::kPromote, .id = ids_[a_], .peer_urls = {}}),
            Error::kStopped);
  ExpectEnd(leader_);
}

TEST_F(RemovalTest, FollowerRequestsRemovalOfTheLeader) {
  EXPECT_EQ(Remove(a_, leader_), Error::kOk);
  ExpectEnd(leader_);
  ExpectServedBy(a_, b_);
}

TEST_F(RemovalTest, FollowerRequestsItsOwnRemoval) {
  EXPECT_EQ(Remove(a_, a_), Error::kOk) << "it is told before it ends";
  ExpectEnd(a_);
  ExpectServedBy(leader_, b_);
}

TEST_F(RemovalTest, MemberRemovedWhileDownIsNotifiedOnRestart) {
  cluster_.Crash(a_);
  EXPECT_EQ(Remove(leader_, a_), Error::kOk);
  ASSERT_OK(cluster_.Open(a_));
  ExpectEnd(a_);
  ExpectServedBy(leader_, b_);
  ASSERT_OK(cluster_.Open(a_));
  ExpectEnd(a_);
}

TEST_F(RemovalTest, RemovedIdCannotBeReused) {
  EXPECT_EQ(Remove(leader_, a_), Error::kOk);
  EXPECT_EQ(Remove(leader_, a_), Error::kMemberNotFound);
  const std::vector<std::string> urls = {ClusterHarness::UrlOf(a_)};
  EXPECT_EQ(cluster_.Change(leader_, {.kind = Kind::kAdd, .id = ids_[a_], .peer_urls = urls}),
            Error::kMemberNotFound);
  EXPECT_EQ(cluster_.Change(leader_, {.kind = Kind::kUpdate, .id = ids_[a_], .peer_urls = urls}),
            Error::kMemberNotFound);
  ExpectServedBy(leader_, b_);
}

// With one of three members down, removing a healthy member would lose the quorum.
TEST_F(RemovalTest, OnlyTheDeadMemberCanBeRemoved) {
  cluster_.Crash(a_);
  EXPECT_EQ(Remove(leader_, b_), Error::kUnhealthy);
  EXPECT_EQ(Remove(leader_, leader_), Error::kUnhealthy);
  EXPECT_EQ(Remove(leader_, a_), Error::kOk);
  ExpectServedBy(leader_, b_);
}

TEST_F(RemovalTest, CanShrinkToOneMember) {
  EXPECT_EQ(Remove(leader_, a_), Error::kOk);
  ExpectEnd(a_);
  EXPECT_EQ(Remove(leader_, b_), Error::kOk);
  ExpectEnd(b_);
  EXPECT_EQ(Remove(leader_, leader_), Error::kMemberNotEnoughStarted);
  EXPECT_EQ(cluster_.Put(leader_, "alone", "1"), Error::kOk);
  EXPECT_EQ(cluster_.Get(leader_, "alone"), "1");
}

// Requests in flight at the removed member must still get a response.
TEST_F(RemovalTest, RequestsToARemovedMemberFail) {
  cluster_.network.Cut(ids_[a_]);
  const auto put = cluster_.StartPut(a_, "a", "1");
  EXPECT_EQ(Remove(leader_, a_), Error::kOk);
  cluster_.network.Heal(ids_[a_]);
  ExpectEnd(a_);
  ASSERT_TRUE(put->done());
  EXPECT_EQ(put->error, Error::kTimeout);
}

TEST_F(RemovalTest, WritesBeforeTheRemovalSucceedAndLaterOnesAreRefused) {
  const auto before = cluster_.StartPut(a_, "a", "1");
  ASSERT_EQ(Remove(a_, a_), Error::kOk);
  ASSERT_TRUE(before->done());
  EXPECT_EQ(before->error, Error::kOk);
  EXPECT_EQ(cluster_.at(a_).SheddingReason(), Error::kRemoved);
  EXPECT_TRUE(cluster_.at(a_).has_leader()) << "clientv3 would not resume its watches";
  EXPECT_EQ(cluster_.Put(a_, "a", "2"), Error::kStopped);
  EXPECT_FALSE(cluster_.nodes[a_]->ended);
}

TEST_F(RemovalTest, OwnRemovalIsConfirmedIfAReportOvertakesItsApply) {
  cluster_.StallDisk(a_);
  TestCall removal;
  cluster_.at(a_).ChangeMember({.kind = Kind::kRemove, .id = ids_[a_]}, TimePoint::max(), &removal);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.at(leader_).member_count() == 2; }));
  cluster_.network.ReportRemoved(ids_[a_]);
  EXPECT_FALSE(removal.done());
  cluster_.RepairDisk(a_);
  ASSERT_TRUE(cluster_.StepUntil([&] { return removal.done(); }));
  EXPECT_EQ(removal.error, Error::kOk);
}

// The last voter needs the leader's vote until it learns of the commit.
TEST_F(RemovalTest, ALeaderStillAnnouncesTheCommitOfItsOwnRemoval) {
  ASSERT_EQ(Remove(leader_, b_), Error::kOk);
  ExpectEnd(b_);
  const Index before = cluster_.at(leader_).raft_node().last_index();
  cluster_.network.lose = [before](const raft::Message& message) {
    return message.type == raft::MessageType::kTimeoutNow || message.commit > before;
  };
  ASSERT_EQ(Remove(leader_, leader_), Error::kOk);
  ASSERT_EQ(cluster_.at(a_).member_count(), 2u);
  cluster_.network.ReportRemoved(ids_[leader_]);
  cluster_.network.lose = [](const raft::Message&) { return false; };
  ExpectEnd(leader_);
  EXPECT_EQ(cluster_.at(a_).member_count(), 1u);
}

// ---- Former members after a forced recovery ----

// Two members still form a quorum. The parameter is true if the leader learns of its removal, and
// false if the follower does.
class FormerMemberTest : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr LeaseId kLease{7};
  struct Requests {
    std::unique_ptr<TestCall> put;
    TestWait read;
    TestRenew renewal;
    TestTimeToLive lookup;

    std::vector<Error> errors() const {
      return {put->error, read.error, renewal.error, lookup.error};
    }
    bool done() const { return put->done() && read.done() && renewal.done() && lookup.done(); }
  };

  void SetUp() override {
    cluster_.OpenAndWaitReady();
    told_ = cluster_.leader();
    untold_ = (told_ + 1) % 3;
    cluster_.Crash((told_ + 2) % 3);
    if (!GetParam()) std::swap(told_, untold_);
    auto grant = std::make_unique<etcdserverpb::InternalRaftRequest>();
    grant->mutable_lease_grant()->set_id(kLease.value());
    grant->mutable_lease_grant()->set_ttl(60);
    TestCall call;
    cluster_.at(told_).Propose(std::move(grant), TimePoint::max(), &call);
    ASSERT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    // After this, the leader renews leases without a further round.
    ASSERT_THAT(Await(Start(untold_)), Each(Error::kOk));
  }
  Requests& Start(size_t i) {
    Requests& requests = requests_.emplace_back();
    requests.put = cluster_.StartPut(i, "a", "1");
    cluster_.at(i).ReadIndex(TimePoint::max(), &requests.read);
    cluster_.at(i).LeaseRenew(kLease, TimePoint::max(), &requests.renewal);
    cluster_.at(i).LeaseTimeToLive(kLease, false, TimePoint::max(), &requests.lookup);
    return requests;
  }
  std::vector<Error> Await(const Requests& requests) {
    EXPECT_TRUE(cluster_.StepUntil([&] { return requests.done(); }));
    return requests.errors();
  }
  void Tell() { cluster_.network.ReportRemoved(cluster_.IdOf(told_)); }

  std::deque<Requests> requests_;  // They must outlive the cluster.
  ClusterHarness cluster_{3};
  size_t told_ = 0;
  size_t untold_ = 0;
};

TEST_P(FormerMemberTest, RefusesNewRequests) {
  Tell();
  EXPECT_THAT(Await(Start(told_)), Each(Error::kStopped));
}

TEST_P(FormerMemberTest, ConfirmsNoRequestInFlight) {
  const Requests& requests = Start(told_);
  const Error renewal = requests.renewal.done() ? Error::kOk : Error::kStopped;
  Tell();
  EXPECT_THAT(Await(requests),
              ElementsAre(Error::kTimeout, Error::kStopped, renewal, Error::kStopped));
}

TEST_P(FormerMemberTest, DoesNotHelpTheOtherToConfirmRequests) {
  Tell();
  // A leader renews leases for a part of an election timeout after its last confirmed round.
  if (!GetParam()) cluster_.StepFor(std::chrono::milliseconds(800));
  const Revision before = cluster_.at(untold_).revision();
  EXPECT_THAT(Await(Start(untold_)), Each(Ne(Error::kOk)));
  EXPECT_EQ(cluster_.at(untold_).revision(), before);
}

INSTANTIATE_TEST_SUITE_P(LeaderOrFollower, FormerMemberTest, ::testing::Bool());

// Its learner may have been recovered.
TEST(FormerVoterTest, TheOnlyVoterConfirmsNothing) {
  ClusterHarness cluster(1);
  cluster.OpenAndWaitReady();
  ASSERT_TRUE(cluster.at(0).ReadIndexNow());
  const auto put = cluster.StartPut(0, "a", "1");
  cluster.network.ReportRemoved(cluster.IdOf(0));
  EXPECT_FALSE(cluster.at(0).ReadIndexNow());
  ASSERT_TRUE(cluster.StepUntil([&] { return put->done(); }));
  EXPECT_EQ(put->error, Error::kTimeout);
}

// ---- Adding and updating ----

class AddingTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.OpenAndWaitReady();
    cluster_.StepFor(2 * kHealthInterval);
  }
  Error Change(Kind kind, MemberId id, const std::string& url) {
    return cluster_.Change(1, {.kind = kind, .id = id, .peer_urls = {url}});
  }
  static constexpr MemberId kNew{0x1001};

  ClusterHarness cluster_{3};
};

TEST_F(AddingTest, RejectsDuplicateIdsAndUrls) {
  const std::string free = ClusterHarness::UrlOf(7);
  EXPECT_EQ(Change(Kind::kAdd, cluster_.IdOf(0), free), Error::kMemberExists);
  EXPECT_EQ(Change(Kind::kAdd, kNew, ClusterHarness::UrlOf(2)), Error::kPeerUrlExists);
  EXPECT_EQ(Change(Kind::kAddLearner, kNew, ClusterHarness::UrlOf(2)), Error::kPeerUrlExists);
  EXPECT_EQ(Change(Kind::kUpdate, cluster_.IdOf(0), ClusterHarness::UrlOf(2)),
            Error::kPeerUrlExists);
  EXPECT_EQ(Change(Kind::kUpdate, kNew, free), Error::kMemberNotFound);
  EXPECT_EQ(cluster_.at(0).Members().size(), 3u);
}

TEST_F(AddingTest, OneLearnerAtATime) {
  EXPECT_EQ(Change(Kind::kAddLearner, kNew, ClusterHarness::UrlOf(7)), Error::kOk);
  EXPECT_EQ(Change(Kind::kAddLearner, MemberId(0x1002), ClusterHarness::UrlOf(8)),
            Error::kTooManyLearners);
  EXPECT_EQ(Change(Kind::kPromote, kNew, ""), Error::kLearnerNotReady);
  EXPECT_EQ(Change(Kind::kRemove, kNew, ""), Error::kOk);
  EXPECT_EQ(Change(Kind::kAddLearner, MemberId(0x1002), ClusterHarness::UrlOf(8)), Error::kOk);
}

// A second unstarted member could cost the quorum if neither of them started.
TEST_F(AddingTest, RejectsAThirdUnstartedMember) {
  EXPECT_EQ(Change(Kind::kAdd, kNew, ClusterHarness::UrlOf(7)), Error::kOk);
  EXPECT_EQ(Change(Kind::kAdd, MemberId(0x1002), ClusterHarness::UrlOf(8)), Error::kOk);
  EXPECT_EQ(Change(Kind::kAdd, MemberId(0x1003), ClusterHarness::UrlOf(9)),
            Error::kMemberNotEnoughStarted);
  EXPECT_EQ(Change(Kind::kRemove, MemberId(0x1002), ""), Error::kOk);
  EXPECT_EQ(cluster_.Put(0, "a", "1"), Error::kOk);
}

// The fourth member joins with a list that does not match the cluster.
class JoinAdviceTest : public AddingTest {
 protected:
  static std::string Entry(size_t i) {
    return ClusterHarness::NameOf(i) + "=" + ClusterHarness::UrlOf(i);
  }
  std::string Refusal(const std::string& list) {
    if (cluster_.nodes.size() == 3) cluster_.AddNode(list, "existing");
    config().initial_cluster = list;
    return std::string(cluster_.Open(3).message());
  }
  void ExpectStartWithTheListIn(const std::string& error) {
    const std::string flag = "--initial-cluster=";
    ASSERT_THAT(error, HasSubstr(flag));
    config().initial_cluster = error.substr(error.rfind(flag) + flag.size());
    ASSERT_OK(cluster_.Open(3));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
    EXPECT_EQ(cluster_.IdOf(3), kNew);
  }
  Config& config() { return cluster_.nodes[3]->config; }
};

TEST_F(JoinAdviceTest, EveryMismatchGivesTheListAlsoWithOtherUnstartedMembers) {
  ASSERT_EQ(Change(Kind::kAdd, MemberId(0x1002), ClusterHarness::UrlOf(8)), Error::kOk);
  ASSERT_EQ(Change(Kind::kAddLearner, kNew, ClusterHarness::UrlOf(3)), Error::kOk);
  const std::string founders = Entry(0) + "," + Entry(1) + "," + Entry(2);
  const std::string advice =
      "; start this member with this list, in ETCD_INITIAL_CLUSTER if that is set, or else as "
      "--initial-cluster=1002=" +
      ClusterHarness::UrlOf(8) + "," + founders + "," + Entry(3);
  EXPECT_EQ(Refusal(founders),
            "couldn't find local name \"m3\" in the initial cluster configuration" + advice);
  const std::string unmatched = Refusal(founders + "," + Entry(8) + ",m3=http://10.0.0.4:1");
  EXPECT_THAT(unmatched, ::testing::StartsWith("error validating peerURLs: PeerURLs: no match"));
  EXPECT_THAT(unmatched, ::testing::EndsWith(advice));
  // The default of the advertised URLs does not identify the member.
  config().initial_advertise_peer_urls = {"http://localhost:2380"};
  const std::string unequal = Refusal(Entry(0) + "," + Entry(3));
  EXPECT_EQ(unequal, "error validating peerURLs: member count is unequal" + advice);
  ExpectStartWithTheListIn(unequal);
}

TEST_F(JoinAdviceTest, ReplacesNamesThatTheListCannotHold) {
  for (const size_t i : {0, 1, 2}) {
    cluster_.Stop(i);
    cluster_.nodes[i]->config.name = i == 0 ? "a,b=$(c)" : "m3";
  }
  cluster_.OpenAndWaitReady();
  cluster_.StepFor(2 * kHealthInterval);
  ASSERT_EQ(Change(Kind::kAddLearner, kNew, ClusterHarness::UrlOf(3)), Error::kOk);
  ExpectStartWithTheListIn(Refusal(Entry(1) + "," + Entry(3)));
}

// A learner has caught up, and the leader has raised the condition for its link.
class LinkDownTest : public ::testing::Test {
 protected:
  static constexpr MemberId kLearner{0x1001};

  void Open(bool strict) {
    cluster_.Configure([strict](Config* config) { config->strict_reconfig_check = strict; });
    cluster_.OpenAndWaitReady();
    const std::string url = ClusterHarness::UrlOf(1);
    ASSERT_EQ(cluster_.Change(0, {.kind = Kind::kAddLearner, .id = kLearner, .peer_urls = {url}}),
              Error::kOk);
    cluster_.AddNode("m0=" + ClusterHarness::UrlOf(0) + ",m1=" + url, "existing");
    ASSERT_OK(cluster_.Open(1));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
    cluster_.at(0).host().conditions.Raise(
        {.type = ConditionType::kPeerUnreachable, .subject = HexId(kLearner)});
  }
  Error Promote() { return cluster_.Change(0, {.kind = Kind::kPromote, .id = kLearner}); }

  ClusterHarness cluster_{1};
};

TEST_F(LinkDownTest, PromotionIsRefusedUntilTheLearnerIsConnected) {
  Open(/*strict=*/true);
  cluster_.network.Cut(kLearner);
  ASSERT_EQ(Promote(), Error::kLearnerNotReady);
  cluster_.network.Heal(kLearner);
  EXPECT_EQ(Promote(), Error::kOk) << "it must not wait for the condition to end";
}

TEST_F(LinkDownTest, PromotionIsAcceptedWithoutTheStrictCheck) {
  Open(/*strict=*/false);
  cluster_.network.Cut(kLearner);
  EXPECT_EQ(Promote(), Error::kOk);
}

// ---- A member that lost its data directory ----

class WipedTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.OpenAndWaitReady();
    wiped_ = (cluster_.leader() + 1) % 3;
    ASSERT_EQ(cluster_.Put(wiped_, "a", "1"), Error::kOk);
    cluster_.StepFor(std::chrono::seconds(1));
    cluster_.Crash(wiped_);
    config().data_dir = "/wiped";
  }
  Config& config() { return cluster_.nodes[wiped_]->config; }

  ClusterHarness cluster_{3};
  size_t wiped_ = 0;
};

TEST_F(WipedTest, IsRejectedAsAnInitialMember) {
  const Status refused = cluster_.Open(wiped_);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.message()),
              MatchesRegex("member [0-9a-f]+ has already been bootstrapped, but .* "
                           "remove the member from the cluster and add it again"));
}

TEST_F(WipedTest, IsRejectedAsAJoiningMember) {
  config().initial_cluster_state = "existing";
  const Status refused = cluster_.Open(wiped_);
  EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("has already been bootstrapped"));
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("remove the member from the cluster and add it again"));
}

// No peer responds at startup, but the leader remembers what the member has acknowledged.
TEST_F(WipedTest, ExitsWhenTheLeaderRevealsItsDataLoss) {
  cluster_.network.silent = true;
  ASSERT_OK(cluster_.Open(wiped_));
  EXPECT_EXIT(cluster_.StepFor(std::chrono::seconds(1)), ::testing::ExitedWithCode(1),
              R"(tocommit\([0-9]+\) is out of range \[lastIndex\(3\)\]. )"
              R"(Was the raft log corrupted, truncated, or lost\?.*add it again)");
}

TEST_F(WipedTest, CanRejoinUnderANewId) {
  const size_t leader = cluster_.leader();
  cluster_.StepFor(2 * kHealthInterval);
  MemberChange change;
  change.kind = MemberChange::Kind::kRemove;
  for (const MemberInfo& member : cluster_.at(leader).Members()) {
    if (member.name == ClusterHarness::NameOf(wiped_)) change.id = member.id;
  }
  ASSERT_EQ(cluster_.Change(leader, change), Error::kOk);
  change.kind = MemberChange::Kind::kAdd;
  change.id = MemberId(0x1001);
  change.peer_urls = {ClusterHarness::UrlOf(wiped_)};
  ASSERT_EQ(cluster_.Change(leader, change), Error::kOk);
  config().initial_cluster_state = "existing";
  ASSERT_OK(cluster_.Open(wiped_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_EQ(cluster_.Get(wiped_, "a"), "1");
}

}  // namespace
}  // namespace kvorum::server
