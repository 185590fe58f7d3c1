// Tests a cluster in one process, on a simulated network and simulated disks.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "proto/kv.pb.h"
#include "server/fatal.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

TEST(ClusterTest, ThreeMembersAgree) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  ASSERT_NE(cluster.leader(), kNobody);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Put(i, "k" + std::to_string(i), "v"), Error::kOk) << "at member " << i;
  }
  for (size_t i = 0; i < 3; ++i) {
    for (size_t k = 0; k < 3; ++k) EXPECT_EQ(cluster.Get(i, "k" + std::to_string(k)), "v");
    EXPECT_EQ(cluster.at(i).cluster_version(), "3.7.0");
    EXPECT_EQ(cluster.at(i).Members().size(), 3u);
    EXPECT_EQ(cluster.HashKv(i), cluster.HashKv(0));
  }
}

TEST(ClusterTest, AnInterruptedFirstStartStillDrawsADirectoryId) {
  constexpr char kPath[] = "/data/member/DIRECTORY-IDS";
  ClusterHarness cluster(3);
  FaultEnv& env = cluster.nodes[0]->env;
  ASSERT_OK(cluster.Open(0));
  cluster.Crash(0);
  ASSERT_OK(env.RemoveFile(kPath));
  cluster.OpenAndWaitReady();
  // By now the peers have recorded the ID, so they would reject a new one.
  cluster.Stop(0);
  ASSERT_OK(env.RemoveFile(kPath));
  ASSERT_OK(cluster.Open(0));
  EXPECT_FALSE(env.Exists(kPath));
}

// Members that start together do not respond to each other yet, so each waits for every peer.
TEST(ClusterTest, StartupWaitsAtMostOneSecondForEachPeer) {
  ClusterHarness cluster(9);
  cluster.OpenAndWaitReady();
  EXPECT_EQ(cluster.network.longest_wait(), std::chrono::seconds(1));
}

TEST(ClusterTest, FailsOverWhenTheLeaderDies) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  EXPECT_EQ(cluster.Put(old, "a", "1"), Error::kOk);
  cluster.Crash(old);
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.leader() != kNobody; }));
  const size_t now = cluster.leader();
  EXPECT_NE(now, old);
  EXPECT_EQ(cluster.Get(now, "a"), "1") << "what was acknowledged is there";
  EXPECT_EQ(cluster.Put(now, "a", "2"), Error::kOk);
  ASSERT_OK(cluster.Open(old));
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
  EXPECT_EQ(cluster.Get(old, "a"), "2") << "the old leader catches up";
}

TEST(ClusterTest, WriteAtAFollowerSurvivesLeaderExit) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  const size_t follower = (old + 1) % 3;
  const MemberId old_id = cluster.IdOf(old);
  cluster.Crash(old);
  for (const size_t i : {follower, (old + 2) % 3}) {
    cluster.network.ReportEnded(cluster.IdOf(i), old_id);
  }
  EXPECT_EQ(cluster.Put(follower, "a", "1"), Error::kOk) << "it was sent to nobody";
  EXPECT_EQ(cluster.Get(follower, "a"), "1");
}

TEST(ClusterTest, FalseReportOfLeaderExitDoesNotDisruptTheCluster) {
  for (const bool pre_vote : {true, false}) {
    ClusterHarness cluster(3);
    cluster.Configure([pre_vote](Config* config) { config->pre_vote = pre_vote; });
    cluster.OpenAndWaitReady();
    const size_t leader = cluster.leader();
    const Term term = cluster.at(leader).status().raft_term;
    const size_t wrong = (leader + 1) % 3;
    for (int i = 0; i < 20; ++i) {
      cluster.network.ReportEnded(cluster.IdOf(wrong), cluster.IdOf(leader));
      cluster.StepFor(std::chrono::milliseconds(150));
    }
    EXPECT_EQ(cluster.at(leader).status().raft_term, term);
    EXPECT_EQ(cluster.leader(), leader);
    EXPECT_EQ(cluster.at(wrong).status().leader, cluster.IdOf(leader));
    EXPECT_EQ(cluster.Put(wrong, "a", "1"), Error::kOk);
  }
}

TEST(ClusterTest, AMinorityNeitherWritesNorReads) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  cluster.network.Cut(cluster.IdOf(old));
  TestWait read;
  cluster.at(old).ReadIndex(TimePoint::max(), &read);
  TestCall put;
  cluster.at(old).Propose(
      std::make_unique<etcdserverpb::InternalRaftRequest>(MemberHarness::PutRequest("a", "lost")),
      TimePoint::max(), &put);
  ASSERT_TRUE(cluster.StepUntil([&] { return put.done() && read.done(); }));
  EXPECT_NE(put.error, Error::kOk);
  EXPECT_NE(read.error, Error::kOk);
  size_t now = kNobody;
  for (size_t i = 0; i < 3; ++i) {
    if (i != old && cluster.at(i).status().leader == cluster.IdOf(i)) now = i;
  }
  ASSERT_NE(now, kNobody);
  EXPECT_EQ(cluster.Put(now, "a", "kept"), Error::kOk);
  cluster.network.Heal(cluster.IdOf(old));
  ASSERT_TRUE(
      cluster.StepUntil([&] { return cluster.at(old).status().leader == cluster.IdOf(now); }));
  EXPECT_EQ(cluster.Get(old, "a"), "kept");
}

// ---- Errors of requests that time out ----

// Both followers forward requests to a leader that is already gone. Only the puts are repeated.
TEST(ClusterTest, TimeoutReportsAPreviousLeaderFailure) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  const MemberId old_id = cluster.IdOf(old);
  cluster.Crash(old);
  std::map<size_t, std::unique_ptr<TestCall>> puts;
  std::map<size_t, std::unique_ptr<TestCall>> changes;
  MemberChange change;
  change.kind = MemberChange::Kind::kUpdate;
  change.id = old_id;
  change.peer_urls = {ClusterHarness::UrlOf(old)};
  for (const size_t i : {(old + 1) % 3, (old + 2) % 3}) {
    puts[i] = cluster.StartPut(i, "a", "repeated");
    changes[i] = std::make_unique<TestCall>();
    cluster.at(i).ChangeMember(change, TimePoint::max(), changes[i].get());
  }
  for (const auto& put : puts) {
    const size_t i = put.first;
    const auto& call = put.second;
    ASSERT_TRUE(cluster.StepUntil([&] { return call->done() && changes[i]->done(); }));
    const bool leads = cluster.leader() == i;
    const Error expected = leads ? Error::kTimeoutDueToLeaderFail : Error::kTimeout;
    EXPECT_EQ(call->error, Error::kOk) << "member " << i;
    EXPECT_EQ(changes[i]->error, expected) << "member " << i << (leads ? " leads" : "");
  }
}

TEST(ClusterTest, TimeoutReportsALostConnection) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t other = (cluster.leader() + 1) % 3;
  cluster.network.Cut(cluster.IdOf(other));
  MemberChange change;  // Unlike a put, it is not repeated.
  change.kind = MemberChange::Kind::kUpdate;
  change.id = cluster.IdOf(other);
  change.peer_urls = {ClusterHarness::UrlOf(other)};
  const auto lost = std::make_unique<TestCall>();
  cluster.at(other).ChangeMember(change, TimePoint::max(), lost.get());
  cluster.StepFor(std::chrono::milliseconds(300));
  cluster.network.Heal(cluster.IdOf(other));
  ASSERT_TRUE(cluster.StepUntil([&] { return lost->done(); }));
  EXPECT_EQ(lost->error, Error::kTimeoutDueToConnectionLost);
  EXPECT_EQ(cluster.Put(other, "a", "1"), Error::kOk);
}

TEST(ClusterTest, SurvivesAFullClusterRestart) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  EXPECT_EQ(cluster.Put(0, "a", "1"), Error::kOk);
  for (size_t i = 0; i < 3; ++i) cluster.Crash(i);
  cluster.OpenAndWaitReady();
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.Get(i, "a"), "1");
}

MemberChange Add(size_t i, MemberId id, bool as_learner = false) {
  MemberChange change;
  change.kind = as_learner ? MemberChange::Kind::kAddLearner : MemberChange::Kind::kAdd;
  change.id = id;
  change.peer_urls = {ClusterHarness::UrlOf(i)};
  return change;
}

MemberChange Of(MemberChange::Kind kind, MemberId id) {
  MemberChange change;
  change.kind = kind;
  change.id = id;
  return change;
}

TEST(ClusterTest, GrowsFromOneToThree) {
  ClusterHarness cluster(1);
  cluster.OpenAndWaitReady();
  EXPECT_EQ(cluster.Put(0, "a", "1"), Error::kOk);
  std::string initial = "m0=" + ClusterHarness::UrlOf(0);
  for (size_t i = 1; i < 3; ++i) {
    ASSERT_EQ(cluster.Change(0, Add(i, MemberId(0x1000 + i))), Error::kOk);
    initial += ",m" + std::to_string(i) + "=" + ClusterHarness::UrlOf(i);
    ASSERT_EQ(cluster.AddNode(initial, "existing"), i);
    ASSERT_OK(cluster.Open(i));
    ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
    EXPECT_EQ(cluster.IdOf(i), MemberId(0x1000 + i));
    cluster.StepFor(2 * kHealthInterval);
  }
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Put(i, "b", std::to_string(i)), Error::kOk);
    EXPECT_EQ(cluster.Get(i, "a"), "1");
    EXPECT_EQ(cluster.HashKv(i), cluster.HashKv(0));
  }
}

TEST(ClusterTest, ALearnerIsPromotedOnceItHasCaughtUp) {
  ClusterHarness cluster(1);
  cluster.OpenAndWaitReady();
  const MemberId id(0x1001);
  ASSERT_EQ(cluster.Change(0, Add(1, id, /*as_learner=*/true)), Error::kOk);
  EXPECT_EQ(cluster.Change(0, Of(MemberChange::Kind::kPromote, id)), Error::kLearnerNotReady);
  cluster.AddNode("m0=" + ClusterHarness::UrlOf(0) + ",m1=" + ClusterHarness::UrlOf(1), "existing");
  ASSERT_OK(cluster.Open(1));
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
  EXPECT_TRUE(cluster.at(1).is_learner());
  EXPECT_EQ(cluster.Change(1, Of(MemberChange::Kind::kPromote, id)), Error::kOk)
      << "asked of the learner, which passes it on";
  ASSERT_TRUE(cluster.StepUntil([&] { return !cluster.at(1).is_learner(); }));
}

TEST(ClusterTest, RemovedMemberExits) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  cluster.StepFor(2 * kHealthInterval);
  const size_t gone = (cluster.leader() + 1) % 3;
  ASSERT_EQ(cluster.Change(cluster.leader(), Of(MemberChange::Kind::kRemove, cluster.IdOf(gone))),
            Error::kOk);
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.nodes[gone]->ended; }));
  EXPECT_EQ(cluster.Put(cluster.leader(), "a", "1"), Error::kOk);
}

TEST(ClusterTest, LeaderServesLeaseRequestsSentToAnyMember) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t other = (cluster.leader() + 1) % 3;
  TestCall grant;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(7);
  request->mutable_lease_grant()->set_ttl(60);
  cluster.at(other).Propose(std::move(request), TimePoint::max(), &grant);
  ASSERT_TRUE(cluster.StepUntil([&] { return grant.done(); }));
  ASSERT_EQ(grant.error, Error::kOk);
  cluster.StepFor(std::chrono::seconds(50));
  TestRenew renew;
  cluster.at(other).LeaseRenew(LeaseId(7), TimePoint::max(), &renew);
  ASSERT_TRUE(cluster.StepUntil([&] { return renew.done(); }));
  EXPECT_EQ(renew.error, Error::kOk);
  EXPECT_EQ(renew.ttl_seconds, 60);
  TestTimeToLive ttl;
  cluster.at(other).LeaseTimeToLive(LeaseId(7), true, TimePoint::max(), &ttl);
  ASSERT_TRUE(cluster.StepUntil([&] { return ttl.done(); }));
  EXPECT_EQ(ttl.error, Error::kOk);
  EXPECT_GE(ttl.result.ttl_seconds, 58);
  EXPECT_EQ(ttl.result.granted_ttl_seconds, 60);
  TestRenew unknown;
  cluster.at(other).LeaseRenew(LeaseId(8), TimePoint::max(), &unknown);
  ASSERT_TRUE(cluster.StepUntil([&] { return unknown.done(); }));
  EXPECT_EQ(unknown.error, Error::kOk);
  EXPECT_EQ(unknown.ttl_seconds, 0);
}

TEST(ClusterTest, ARenewalWaitsForTheNextLeader) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  const size_t other = (old + 1) % 3;
  TestCall grant;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(7);
  request->mutable_lease_grant()->set_ttl(60);
  cluster.at(old).Propose(std::move(request), TimePoint::max(), &grant);
  ASSERT_TRUE(cluster.StepUntil([&] { return grant.done(); }));
  cluster.Crash(old);
  TestRenew renew;
  cluster.at(other).LeaseRenew(LeaseId(7), TimePoint::max(), &renew);
  ASSERT_TRUE(cluster.StepUntil([&] { return renew.done(); }));
  EXPECT_EQ(renew.error, Error::kOk);
  EXPECT_EQ(renew.ttl_seconds, 60);
}

// Raft replaces a membership change by an empty entry while another change is pending.
TEST(ClusterTest, OverlappingMembershipChangesDoNotRestartTheLeases) {
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t leader = cluster.leader();
  TestCall grant;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(7);
  request->mutable_lease_grant()->set_ttl(60);
  cluster.at(leader).Propose(std::move(request), TimePoint::max(), &grant);
  cluster.StepFor(std::chrono::seconds(30));
  TestCall updates[2];
  for (size_t i = 0; i < 2; ++i) {
    const size_t follower = (leader + 1 + i) % 3;
    const MemberChange change{.kind = MemberChange::Kind::kUpdate,
                              .id = cluster.IdOf(follower),
                              .peer_urls = {ClusterHarness::UrlOf(follower)}};
    cluster.at(follower).ChangeMember(change, TimePoint::max(), &updates[i]);
  }
  ASSERT_TRUE(cluster.StepUntil([&] { return updates[0].done() && updates[1].done(); }));

  TestTimeToLive ttl;
  cluster.at(leader).LeaseTimeToLive(LeaseId(7), false, TimePoint::max(), &ttl);
  ASSERT_TRUE(cluster.StepUntil([&] { return ttl.done(); }));
  EXPECT_EQ(ttl.result.granted_ttl_seconds, 60);
  EXPECT_LE(ttl.result.ttl_seconds, 30);
}

// A paused leader resumes and finds a lease expired that its successor has renewed. Only then does
// it learn of the new leader.
TEST(ClusterTest, RevocationsOfADeposedLeaderAreNotForwarded) {
  constexpr auto kTick = std::chrono::milliseconds(100);
  ClusterHarness cluster(3);
  cluster.OpenAndWaitReady();
  const size_t old = cluster.leader();
  TestCall grant;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(7);
  request->mutable_lease_grant()->set_ttl(20);
  cluster.at(old).Propose(std::move(request), TimePoint::max(), &grant);
  ASSERT_TRUE(cluster.StepUntil([&] { return grant.done(); }));
  ASSERT_EQ(grant.error, Error::kOk);

  const auto step_others = [&] {
    cluster.clock.Advance(kTick);
    for (bool any = true; any;) {
      any = cluster.network.Deliver();
      for (size_t i = 0; i < 3; ++i) any |= i != old && cluster.at(i).Step();
    }
  };
  cluster.network.Cut(cluster.IdOf(old));
  for (int i = 0; i < 150; ++i) step_others();
  const size_t next = cluster.at((old + 1) % 3).status().leader == cluster.IdOf((old + 1) % 3)
                          ? (old + 1) % 3
                          : (old + 2) % 3;
  TestRenew renew;
  cluster.at(next).LeaseRenew(LeaseId(7), TimePoint::max(), &renew);
  for (int i = 0; i < 60; ++i) step_others();
  ASSERT_TRUE(renew.done());
  ASSERT_EQ(renew.ttl_seconds, 20);

  // It checks for expired leases again after 500 ms, and learns of the new leader in the same step.
  for (int i = 0; i < 4; ++i) {
    while (cluster.at(old).Step()) {
    }
    step_others();
  }
  ASSERT_EQ(cluster.at(old).status().leader, cluster.IdOf(old));
  while (cluster.at(old).Step()) {
  }
  cluster.network.Heal(cluster.IdOf(old));
  step_others();
  cluster.StepFor(std::chrono::seconds(2));
  ASSERT_EQ(cluster.at(old).status().leader, cluster.IdOf(next));

  TestTimeToLive ttl;
  cluster.at(next).LeaseTimeToLive(LeaseId(7), false, TimePoint::max(), &ttl);
  ASSERT_TRUE(cluster.StepUntil([&] { return ttl.done(); }));
  EXPECT_EQ(ttl.result.granted_ttl_seconds, 20);
  EXPECT_GT(ttl.result.ttl_seconds, 5);
}

TEST(ClusterTest, AMemberThatDivergesIsFoundByItsCompactionHash) {
  ClusterHarness cluster(3);
  cluster.Configure([](Config* config) {
    config->compact_hash_check = true;
    config->compact_hash_check_time = std::chrono::seconds(10);
  });
  cluster.OpenAndWaitReady();
  const auto compact = [&] {
    TestCall call;
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_compaction()->set_revision(cluster.at(cluster.leader()).revision().value());
    cluster.at(cluster.leader()).Propose(std::move(request), TimePoint::max(), &call);
    EXPECT_TRUE(cluster.StepUntil([&] { return call.done(); }));
    EXPECT_EQ(call.error, Error::kOk);
    cluster.StepFor(std::chrono::seconds(30));
  };
  const auto put = [&](const std::string& value) {
    EXPECT_EQ(cluster.Put(cluster.leader(), "a", value), Error::kOk);
  };
  for (const char* value : {"1", "2", "3"}) put(value);
  compact();
  for (const char* value : {"4", "5"}) put(value);
  compact();
  EXPECT_TRUE(cluster.at(cluster.leader()).Alarms().empty()) << "all are equal";

  // Gives one member a record that is not in the Raft log.
  const size_t bad = (cluster.leader() + 1) % 3;
  mvcc::WriteTxn txn = cluster.at(bad).state().store()->Begin();
  txn.Put("b", "only here", LeaseId(0));
  txn.End();
  for (const char* value : {"6", "7", "8"}) put(value);
  compact();
  ASSERT_EQ(cluster.at(cluster.leader()).Alarms().size(), 1u);
  EXPECT_EQ(cluster.at(cluster.leader()).Alarms()[0].memberid(), cluster.IdOf(bad).value());
  EXPECT_EQ(cluster.at(cluster.leader()).Alarms()[0].alarm(), etcdserverpb::CORRUPT);
}

class SnapshotTest : public ::testing::Test {
 protected:
  SnapshotTest() {
    cluster_.Configure([](Config* config) {
      config->snapshot_count = 50;
      config->snapshot_catchup_entries = 10;
    });
  }
  // One follower misses so many writes that the leader's Raft log no longer has the entries it
  // needs.
  void LeaveBehind() {
    cluster_.OpenAndWaitReady();
    late_ = (cluster_.leader() + 1) % 3;
    for (int i = 0; i < 30; ++i) Put("early" + std::to_string(i), "v");
    cluster_.Crash(late_);
    for (int i = 0; i < 300; ++i) Put("k" + std::to_string(i % 50), std::to_string(i));
  }
  void Put(const std::string& key, const std::string& value) {
    ASSERT_EQ(cluster_.Put(cluster_.leader(), key, value), Error::kOk);
  }
  void ExpectEqual() {
    for (size_t i = 0; i < 3; ++i) {
      EXPECT_EQ(cluster_.Get(i, "k49"), "299") << "member " << i;
      EXPECT_EQ(cluster_.HashKv(i), cluster_.HashKv(cluster_.leader())) << "member " << i;
    }
  }
  // Returns the store directories of the lagging member.
  std::vector<std::string> Stores() {
    std::vector<std::string> names = *cluster_.nodes[late_]->env.List("/data/member");
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("store-"); });
    return names;
  }

  ClusterHarness cluster_{3};
  size_t late_ = 0;
};

TEST_F(SnapshotTest, LaggingFollowerReceivesASnapshot) {
  LeaveBehind();
  ASSERT_OK(cluster_.Open(late_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ExpectEqual();
  EXPECT_TRUE(cluster_.nodes[late_]->env.Exists("/data/member/STORE"));
  Put("after", "1");
  EXPECT_EQ(cluster_.Get(late_, "after"), "1");
  cluster_.Crash(late_);
  ASSERT_OK(cluster_.Open(late_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_EQ(cluster_.Get(late_, "after"), "1") << "the new store survives a crash";
}

TEST_F(SnapshotTest, MemberIsReadyAtOnceIfTheSnapshotCoversItsPublishedAttributes) {
  LeaveBehind();
  const size_t leader = cluster_.leader();
  const Index before = cluster_.at(leader).status().raft_applied_index;
  ASSERT_OK(cluster_.Open(late_));
  // Without the follower's responses, the leader sends no snapshot, but commits its proposal.
  cluster_.network.lose = [from = cluster_.IdOf(late_)](const raft::Message& message) {
    return message.from == from && message.type != raft::MessageType::kProp;
  };
  ASSERT_TRUE(
      cluster_.StepUntil([&] { return cluster_.at(leader).status().raft_applied_index > before; }));
  const TimePoint proposed = cluster_.clock.Now();
  cluster_.network.lose = [](const raft::Message&) { return false; };
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_LT(cluster_.clock.Now() - proposed, cluster_.nodes[late_]->config.request_timeout() / 2);
  ExpectEqual();
}

// Records the responses of a watch, in order.
class Watcher final : public mvcc::WatchSink {
 public:
  bool TrySend(mvcc::WatchResponse&& response) override {
    for (const mvcc::WatchEvent& event : response.events) {
      mvccpb::KeyValue kv;
      const std::string_view bytes = event.kv.view();
      EXPECT_TRUE(kv.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
      values.push_back(kv.value());
    }
    EXPECT_FALSE(response.canceled) << response.cancel_reason;
    return true;
  }
  void Respond(std::optional<mvcc::WatchResponse>) override {}

  std::vector<std::string> values;
};

TEST_F(SnapshotTest, WatchMissesNothingAcrossASnapshot) {
  cluster_.OpenAndWaitReady();
  late_ = (cluster_.leader() + 1) % 3;
  Watcher watcher;
  auto stream = cluster_.at(late_).watchable_store().NewStream(&watcher);
  stream->Create({.key = "k7"});
  Put("k7", "before");
  cluster_.StepFor(std::chrono::seconds(1));
  cluster_.network.Cut(cluster_.IdOf(late_));
  std::vector<std::string> expected = {"before"};
  for (int i = 0; i < 300; ++i) {
    Put("k" + std::to_string(i % 50), std::to_string(i));
    if (i % 50 == 7) expected.push_back(std::to_string(i));
  }
  const auto store = cluster_.at(late_).state().store().Get();
  cluster_.network.Heal(cluster_.IdOf(late_));
  ASSERT_TRUE(cluster_.StepUntil([&] { return watcher.values.size() >= expected.size(); }));
  EXPECT_EQ(watcher.values, expected);
  EXPECT_NE(cluster_.at(late_).state().store().Get(), store) << "it came by a snapshot";
}

TEST_F(SnapshotTest, OnlyTheOldStoreIsDeletedAfterItsLastReader) {
  cluster_.OpenAndWaitReady();
  late_ = (cluster_.leader() + 1) % 3;
  cluster_.network.Cut(cluster_.IdOf(late_));
  for (int i = 0; i < 300; ++i) Put("k" + std::to_string(i % 50), std::to_string(i));
  auto reader = cluster_.at(late_).state().store().Get();
  cluster_.network.Heal(cluster_.IdOf(late_));
  ASSERT_TRUE(
      cluster_.StepUntil([&] { return cluster_.at(late_).state().store().Get() != reader; }));
  // Simulates the directory of a later snapshot that is being installed.
  ASSERT_OK(cluster_.nodes[late_]->env.CreateDirs("/data/member/store-999999"));
  cluster_.StepFor(std::chrono::seconds(2));
  EXPECT_EQ(Stores().size(), 3u) << "it is still read";
  reader.reset();
  cluster_.StepFor(std::chrono::seconds(2));
  EXPECT_EQ(Stores().size(), 2u);
  EXPECT_THAT(Stores(), ::testing::Contains("store-999999"));
  EXPECT_THAT(Stores(), ::testing::Not(::testing::Contains("store-0")));
}

TEST_F(SnapshotTest, MemberJoiningAnOldClusterReceivesASnapshot) {
  cluster_.OpenAndWaitReady();
  for (int i = 0; i < 300; ++i) Put("k" + std::to_string(i % 50), std::to_string(i));
  cluster_.StepFor(2 * kHealthInterval);
  const MemberId id(0x1003);
  ASSERT_EQ(cluster_.Change(cluster_.leader(), Add(3, id)), Error::kOk);
  std::string initial;
  for (size_t i = 0; i < 4; ++i) {
    initial += (i > 0 ? "," : "") + ClusterHarness::NameOf(i) + "=" + ClusterHarness::UrlOf(i);
  }
  cluster_.AddNode(initial, "existing");
  ASSERT_OK(cluster_.Open(3));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_EQ(cluster_.Get(3, "k49"), "299");
  EXPECT_EQ(cluster_.HashKv(3), cluster_.HashKv(0));
  EXPECT_EQ(cluster_.at(3).Members().size(), 4u);
}

// After a power cut at any point of receiving or installing a snapshot, the member restarts with
// either the old or the new state, and catches up.
TEST_F(SnapshotTest, PowerCutsDuringTheInstallation) {
  LeaveBehind();
  struct PowerCut {};
  SetFatalHandlerForTest([](std::string_view) { throw PowerCut(); });
  FaultEnv& env = cluster_.nodes[late_]->env;
  int cuts = 0;
  for (int64_t calls = 1;; calls += 2) {
    ASSERT_OK(cluster_.Open(late_)) << "after " << cuts << " cuts";
    EXPECT_EQ(Stores().size(), 1u) << "after " << cuts << " cuts";
    env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    try {
      // Not becoming ready is acceptable, because the failed disk may have affected only the
      // transfer.
      if (cluster_.StepUntil([&] { return cluster_.AllReady(); })) break;
    } catch (const PowerCut&) {  // NOLINT(bugprone-empty-catch): the crash follows.
    }
    cluster_.Crash(late_, {.seed = static_cast<uint64_t>(calls)});
    ++cuts;
  }
  env.ClearFaults();
  SetFatalHandlerForTest({});
  EXPECT_GT(cuts, 5);
  ExpectEqual();
}

}  // namespace
}  // namespace kvorum::server
