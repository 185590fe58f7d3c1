// Tests --force-new-cluster, with which one of three members continues alone with its data.

#include "server/bootstrap/force_new_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/fatal.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class ForceNewClusterTest : public ::testing::Test {
 protected:
  // Starts three members with some data, and permanently loses all but the one returned.
  size_t LoseTwo(bool keep_leader = false) {
    cluster_.OpenAndWaitReady();
    for (int i = 0; i < 30; ++i) Put(cluster_.leader(), "k" + std::to_string(i), "v");
    const size_t kept = keep_leader ? cluster_.leader() : (cluster_.leader() + 1) % 3;
    EXPECT_EQ(cluster_.Get(kept, "k29"), "v") << "it has everything";
    id_ = cluster_.IdOf(kept);
    cluster_id_ = cluster_.at(kept).cluster_id();
    CrashAll();
    return kept;
  }
  void CrashAll() {
    for (size_t i = 0; i < cluster_.nodes.size(); ++i) {
      if (cluster_.nodes[i]->server != nullptr) cluster_.Crash(i);
    }
  }
  Status Open(size_t i, bool force) {
    cluster_.nodes[i]->config.force_new_cluster = force;
    return cluster_.Open(i);
  }
  void OpenAndLead(size_t i, bool force) {
    ASSERT_OK(Open(i, force));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady() && cluster_.leader() == i; }));
  }
  std::string ForceAndGetWarning(size_t i) {
    testing::internal::CaptureStderr();
    OpenAndLead(i, /*force=*/true);
    const std::string lines = testing::internal::GetCapturedStderr();
    const size_t begin = lines.find("\"msg\":\"--force-new-cluster");
    return begin == std::string::npos ? "" : lines.substr(begin, lines.find('\n', begin) - begin);
  }
  void Put(size_t i, const std::string& key, const std::string& value) {
    ASSERT_EQ(cluster_.Put(i, key, value), Error::kOk);
  }
  void ExpectAlone(size_t i) {
    EXPECT_EQ(cluster_.IdOf(i), id_);
    EXPECT_EQ(cluster_.at(i).cluster_id(), cluster_id_);
    const std::vector<MemberInfo> members = cluster_.at(i).Members();
    ASSERT_EQ(members.size(), 1u);
    EXPECT_EQ(members[0].id, id_);
    EXPECT_EQ(members[0].name, ClusterHarness::NameOf(i));
    EXPECT_EQ(members[0].peer_urls, std::vector<std::string>{ClusterHarness::UrlOf(i)});
    EXPECT_FALSE(members[0].is_learner);
  }
  // Writes a WAL for this member in which only the first entry is known to be committed.
  void WriteLog(Env& env, const std::vector<LogEntry>& entries) {
    const auto wal =
        wal::Wal::Create(env, "/data/member/wal", {.node = id_, .cluster = cluster_id_});
    ASSERT_OK(wal);
    ASSERT_OK((*wal)->Append({.term = entries.back().term, .commit = Index(1)}, entries));
    ASSERT_OK((*wal)->Close());
  }
  // Adds a member to the single-member cluster.
  size_t AddTo(size_t i) {
    MemberChange change;
    change.kind = MemberChange::Kind::kAdd;
    change.id = MemberId(0x1000 + cluster_.nodes.size());
    change.peer_urls = {ClusterHarness::UrlOf(cluster_.nodes.size())};
    EXPECT_EQ(cluster_.Change(i, change), Error::kOk);
    const size_t added = cluster_.nodes.size();
    return cluster_.AddNode(ClusterHarness::NameOf(i) + "=" + ClusterHarness::UrlOf(i) + "," +
                                ClusterHarness::NameOf(added) + "=" + ClusterHarness::UrlOf(added),
                            "existing");
  }

  ClusterHarness cluster_{3};
  MemberId id_;
  ClusterId cluster_id_;
};

TEST_F(ForceNewClusterTest, FollowerContinuesAloneWithItsData) {
  const size_t i = LoseTwo();
  OpenAndLead(i, /*force=*/true);
  ExpectAlone(i);
  EXPECT_EQ(cluster_.at(i).state().membership().Removed().size(), 2u);
  EXPECT_EQ(cluster_.Get(i, "k29"), "v");
  Put(i, "after", "1");
  cluster_.Stop(i);
  OpenAndLead(i, /*force=*/false);
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "after"), "1");
}

// Simulates a flag that was left in a systemd unit.
TEST_F(ForceNewClusterTest, EachForcedStartLogsTheRemovedMembers) {
  const size_t i = LoseTwo();
  std::string line = ForceAndGetWarning(i);
  for (size_t other = 0; other < 3; ++other) {
    const std::string named =
        " " + ClusterHarness::NameOf(other) + " " + ClusterHarness::UrlOf(other) + "\"";
    EXPECT_EQ(line.find(named) != std::string::npos, other != i) << line;
  }
  cluster_.Stop(i);
  EXPECT_THAT(ForceAndGetWarning(i), HasSubstr("this is already a single-member cluster"));
  AddTo(i);
  cluster_.Crash(i);
  line = ForceAndGetWarning(i);
  EXPECT_THAT(line, HasSubstr(ClusterHarness::UrlOf(3)));
  ExpectAlone(i);
}

TEST_F(ForceNewClusterTest, MemberHasNoLeaderWithoutTheFlag) {
  const size_t i = LoseTwo();
  ASSERT_OK(Open(i, /*force=*/false));
  cluster_.StepFor(std::chrono::seconds(5));
  EXPECT_EQ(cluster_.leader(), kNobody);
}

TEST_F(ForceNewClusterTest, AcceptsALogThatStartsWithASnapshot) {
  cluster_.Configure([](Config* config) {
    config->snapshot_count = 10;
    config->snapshot_catchup_entries = 1;
  });
  const size_t i = LoseTwo(/*keep_leader=*/true);
  OpenAndLead(i, /*force=*/true);
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "k29"), "v");
  for (int n = 0; n < 30; ++n) Put(i, "k", "more");
  cluster_.Crash(i);
  OpenAndLead(i, /*force=*/false);
  ExpectAlone(i);
}

TEST_F(ForceNewClusterTest, OthersJoinAgain) {
  const size_t i = LoseTwo();
  OpenAndLead(i, /*force=*/true);
  for (int n = 0; n < 2; ++n) {
    const size_t added = AddTo(i);
    if (n == 1)
      cluster_.nodes[added]->config.initial_cluster = [&] {
        std::string all;
        for (const size_t m : {i, size_t{3}, size_t{4}}) {
          all +=
              (all.empty() ? "" : ",") + ClusterHarness::NameOf(m) + "=" + ClusterHarness::UrlOf(m);
        }
        return all;
      }();
    ASSERT_OK(Open(added, /*force=*/false));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
    cluster_.StepFor(2 * kHealthInterval);
  }
  Put(3, "after", "1");
  for (const size_t m : {i, size_t{3}, size_t{4}}) {
    EXPECT_EQ(cluster_.Get(m, "k29"), "v");
    EXPECT_EQ(cluster_.HashKv(m), cluster_.HashKv(i));
    EXPECT_EQ(cluster_.at(m).Members().size(), 3u);
    EXPECT_EQ(cluster_.at(m).cluster_id(), cluster_id_);
  }
  cluster_.Crash(i);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.leader() != kNobody; }));
  Put(cluster_.leader(), "without the first", "1");
}

// The lost members may have had the entry, so it may have been acknowledged.
TEST_F(ForceNewClusterTest, KeepsEntriesNotKnownToBeCommitted) {
  cluster_.OpenAndWaitReady();
  const size_t i = cluster_.leader();
  id_ = cluster_.IdOf(i);
  cluster_id_ = cluster_.at(i).cluster_id();
  Put(i, "a", "1");
  cluster_.network.Cut(id_);
  TestCall call;
  cluster_.at(i).Propose(
      std::make_unique<etcdserverpb::InternalRaftRequest>(MemberHarness::PutRequest("a", "2")),
      TimePoint::max(), &call);
  ASSERT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
  EXPECT_NE(call.error, Error::kOk);
  CrashAll();
  cluster_.network.Heal(id_);
  testing::internal::CaptureStderr();
  ASSERT_OK(Open(i, /*force=*/true));
  EXPECT_THAT(testing::internal::GetCapturedStderr(), HasSubstr("forcing restart member"));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "a"), "2");
}

TEST_F(ForceNewClusterTest, AnUncommittedRemovalOfItselfDoesNotCount) {
  cluster_.Configure([](Config* config) { config->strict_reconfig_check = false; });
  cluster_.OpenAndWaitReady();
  const size_t i = cluster_.leader();
  id_ = cluster_.IdOf(i);
  cluster_id_ = cluster_.at(i).cluster_id();
  Put(i, "a", "1");
  cluster_.network.Cut(id_);
  MemberChange change;
  change.kind = MemberChange::Kind::kRemove;
  change.id = id_;
  EXPECT_NE(cluster_.Change(i, change), Error::kOk);
  CrashAll();
  cluster_.network.Heal(id_);
  testing::internal::CaptureStderr();
  ASSERT_OK(Open(i, /*force=*/true));
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              HasSubstr("discarding uncommitted WAL entries"));
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "a"), "1");
}

// A torn write of an earlier forced start also leaves such removals.
TEST_F(ForceNewClusterTest, CommitsAnUncommittedRemovalOfTheLastOtherMember) {
  cluster_.Configure([](Config* config) { config->strict_reconfig_check = false; });
  cluster_.OpenAndWaitReady();
  const size_t i = cluster_.leader();
  id_ = cluster_.IdOf(i);
  cluster_id_ = cluster_.at(i).cluster_id();
  Put(i, "a", "1");
  MemberChange removal{.kind = MemberChange::Kind::kRemove, .id = cluster_.IdOf((i + 1) % 3)};
  ASSERT_EQ(cluster_.Change(i, removal), Error::kOk);
  removal.id = cluster_.IdOf((i + 2) % 3);
  cluster_.Crash((i + 2) % 3);
  EXPECT_NE(cluster_.Change(i, removal), Error::kOk);
  CrashAll();
  EXPECT_THAT(ForceAndGetWarning(i), AllOf(HasSubstr(ClusterHarness::UrlOf((i + 2) % 3)),
                                           Not(HasSubstr(ClusterHarness::UrlOf((i + 1) % 3)))));
  ASSERT_FALSE(HasFatalFailure());
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "a"), "1");
}

// If a unit file keeps the flag, writes that the single member acknowledged survive power failures.
TEST_F(ForceNewClusterTest, SingleMemberLosesNothingIfTheFlagStaysSet) {
  const size_t i = LoseTwo();
  OpenAndLead(i, /*force=*/true);
  for (int n = 0; n < 5; ++n) {
    Put(i, "n", std::to_string(n));
    cluster_.Crash(i);
    OpenAndLead(i, /*force=*/true);
    EXPECT_EQ(cluster_.Get(i, "n"), std::to_string(n));
  }
  ExpectAlone(i);
}

TEST_F(ForceNewClusterTest, FlagHasNoEffectOnANewMember) {
  cluster_.Configure([](Config* config) { config->force_new_cluster = true; });
  cluster_.OpenAndWaitReady();
  EXPECT_EQ(cluster_.at(0).Members().size(), 3u);
}

class ForcedLearnerTest : public ForceNewClusterTest {
 protected:
  // Sets up a learner and a voter that will be lost. Each knows of the other.
  ForcedLearnerTest() {
    cluster_.nodes.resize(1);
    cluster_.nodes[0]->config.initial_cluster =
        ClusterHarness::NameOf(0) + "=" + ClusterHarness::UrlOf(0);
  }
  // Adds member 1 as a learner, and opens it.
  void StartLearner() {
    id_ = MemberId(0x1001);
    ASSERT_EQ(cluster_.Change(0, {.kind = MemberChange::Kind::kAddLearner,
                                  .id = id_,
                                  .peer_urls = {ClusterHarness::UrlOf(1)}}),
              Error::kOk);
    cluster_.AddNode(cluster_.nodes[0]->config.initial_cluster + "," + ClusterHarness::NameOf(1) +
                         "=" + ClusterHarness::UrlOf(1),
                     "existing");
    ASSERT_OK(cluster_.Open(1));
  }
};

TEST_F(ForcedLearnerTest, BecomesTheVoter) {
  cluster_.OpenAndWaitReady();
  cluster_id_ = cluster_.at(0).cluster_id();
  Put(0, "a", "1");
  ASSERT_NO_FATAL_FAILURE(StartLearner());
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ASSERT_TRUE(cluster_.at(1).is_learner());
  CrashAll();
  OpenAndLead(1, /*force=*/true);
  ExpectAlone(1);
  EXPECT_EQ(cluster_.Get(1, "a"), "1");
}

// The member was added and has joined, but the others were lost before it received any entry.
TEST_F(ForcedLearnerTest, MemberWithoutLogEntriesStartsAloneAndEmpty) {
  cluster_.OpenAndWaitReady();
  cluster_id_ = cluster_.at(0).cluster_id();
  ASSERT_NO_FATAL_FAILURE(StartLearner());
  CrashAll();
  OpenAndLead(1, /*force=*/true);
  ExpectAlone(1);
}

TEST_F(ForceNewClusterTest, ARemovedMemberIsRefused) {
  cluster_.OpenAndWaitReady();
  cluster_.StepFor(2 * kHealthInterval);
  const size_t gone = (cluster_.leader() + 1) % 3;
  MemberChange change;
  change.kind = MemberChange::Kind::kRemove;
  change.id = cluster_.IdOf(gone);
  ASSERT_EQ(cluster_.Change(cluster_.leader(), change), Error::kOk);
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.nodes[gone]->ended; }));
  cluster_.Stop(gone);
  EXPECT_THAT(std::string(Open(gone, /*force=*/true).message()),
              HasSubstr("the member has been permanently removed from the cluster"));
}

// The WAL was restored from a copy that is older than the backend. The correct WAL repairs that.
TEST_F(ForceNewClusterTest, ALogThatEndsBeforeTheStoreIsRefusedAndLeftAlone) {
  const size_t i = LoseTwo();
  OpenAndLead(i, /*force=*/true);
  cluster_.Stop(i);
  FaultEnv& env = cluster_.nodes[i]->env;
  ASSERT_OK(env.Rename("/data/member/wal", "/data/right"));
  WriteLog(env, {{.term = Term(1), .index = Index(1)}, {.term = Term(1), .index = Index(2)}});
  EXPECT_THAT(std::string(Open(i, /*force=*/true).message()),
              AllOf(StartsWith("adjusted commit index "),
                    HasSubstr("the WAL ends with entry 2 in /data/member/wal/")));
  const auto found = wal::OpenRepairing(env, "/data/member/wal", {}, {});
  ASSERT_OK(found);
  EXPECT_EQ(found->replay.entries.size(), 2u);
  EXPECT_EQ(found->replay.hard_state.commit, Index(1));
  ASSERT_OK(found->wal->Close());

  ASSERT_OK(env.RemoveAll("/data/member/wal"));
  ASSERT_OK(env.Rename("/data/right", "/data/member/wal"));
  OpenAndLead(i, /*force=*/true);
  ExpectAlone(i);
  EXPECT_EQ(cluster_.Get(i, "k29"), "v");
}

TEST_F(ForceNewClusterTest, RejectsALogThatConflictsWithTheStore) {
  const size_t i = LoseTwo();
  OpenAndLead(i, /*force=*/true);
  cluster_.Stop(i);
  FaultEnv& env = cluster_.nodes[i]->env;
  ASSERT_OK(env.RemoveAll("/data/member/wal"));
  std::vector<LogEntry> entries;
  for (uint64_t n = 1; n <= 100; ++n) entries.push_back({.term = Term(99), .index = Index(n)});
  WriteLog(env, entries);
  EXPECT_THAT(std::string(Open(i, /*force=*/true).message()),
              HasSubstr("has applied: the WAL is damaged"));
}

// After a power failure at any point, the member starts in either the old cluster or the new one.
// Another start with the flag always leaves it alone.
TEST(ForceNewClusterCrashTest, PowerCutsLeaveADirectoryThatStarts) {
  struct PowerCut {};
  bool whole = false;
  int was_old = 0;
  int was_alone = 0;
  for (int64_t calls = 1; !whole; calls += 3) {
    ASSERT_LT(calls, 2000);
    ClusterHarness cluster(3);
    cluster.OpenAndWaitReady();
    const size_t i = cluster.leader();
    ASSERT_EQ(cluster.Put(i, "a", "1"), Error::kOk);
    for (size_t m = 0; m < 3; ++m) cluster.Crash(m);
    Config& config = cluster.nodes[i]->config;
    FaultEnv& env = cluster.nodes[i]->env;

    config.force_new_cluster = true;
    env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    SetFatalHandlerForTest([](std::string_view) { throw PowerCut(); });
    try {
      whole = cluster.Open(i).ok() && cluster.StepUntil([&] { return cluster.AllReady(); });
    } catch (const PowerCut&) {
    }
    SetFatalHandlerForTest({});
    cluster.Crash(i, {.files = calls % 2 == 1 ? Unsynced::kLost : Unsynced::kSectorsKept,
                      .seed = static_cast<uint64_t>(calls)});

    config.force_new_cluster = false;
    ASSERT_OK(cluster.Open(i)) << "after " << calls << " calls";
    cluster.StepFor(std::chrono::seconds(3));
    const size_t members = cluster.at(i).Members().size();
    ASSERT_TRUE(members == 1 || members == 3) << members << " members after " << calls << " calls";
    EXPECT_EQ(cluster.leader(), members == 1 ? i : kNobody) << "after " << calls << " calls";
    members == 1 ? ++was_alone : ++was_old;
    cluster.Crash(i);

    config.force_new_cluster = true;
    ASSERT_OK(cluster.Open(i)) << "after " << calls << " calls";
    ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
    EXPECT_EQ(cluster.at(i).Members().size(), 1u);
    EXPECT_EQ(cluster.Get(i, "a"), "1");
  }
  EXPECT_GT(was_old, 2);
  EXPECT_GT(was_alone, 2);
}

}  // namespace
}  // namespace kvorum::server
