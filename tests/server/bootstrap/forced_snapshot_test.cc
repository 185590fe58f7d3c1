// Tests the rewrite of a survivor's files for `kvorumutl recover-quorum`.

#include "server/bootstrap/forced_snapshot.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/bootstrap/directory_facts.h"
#include "server/etcdserver/backend_catch_up.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using testing::HasSubstr;

// A cluster of three at revision 2. The survivor's log ends with an uncommitted put, and with a
// transaction that writes "txn" only if that put has revision 3.
struct LostQuorum : ClusterHarness {
  LostQuorum() : ClusterHarness(3) {
    Configure([](Config* config) {
      config->wal_dir = "/other/wal";
      config->log_bounds.segment_bytes = 64 << 10;
    });
    OpenAndWaitReady();
    survivor = leader();
    EXPECT_EQ(Put(survivor, "a", "1"), Error::kOk);
    for (const size_t i : others()) Crash(i);
    const auto put = StartPut(survivor, "a", "2");
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    etcdserverpb::Compare* const compare = request->mutable_txn()->add_compare();
    compare->set_key("a");
    compare->set_target(etcdserverpb::Compare::MOD);
    compare->set_mod_revision(3);
    *request->mutable_txn()->add_success()->mutable_request_put() =
        MemberHarness::PutRequest("txn", "yes").put();
    TestCall txn;
    member().Propose(std::move(request), TimePoint::max(), &txn);
    StepFor(std::chrono::milliseconds(100));
    Stop(survivor);
  }

  std::vector<size_t> others() const { return {(survivor + 1) % 3, (survivor + 2) % 3}; }
  EtcdServer& member() { return at(survivor); }
  FaultEnv& env() { return nodes[survivor]->env; }
  Config& config() { return nodes[survivor]->config; }

  ForcedSnapshotOptions Options(uint64_t bump) {
    const WalFacts wal = InspectWal(env(), DataPaths::Of(config())).value();
    const Dependencies deps{
        .env = &env(), .clock = &clock, .new_random = [] { return NewSeededRandom(1); }};
    return {.identity = {.cluster = wal.identity.cluster, .member = wal.identity.node},
            .last = wal.last,
            .bump_revision = bump,
            .peer_urls = new_urls,
            .catch_up = std::bind_front(CatchUpBackend, config(), deps),
            .before_commit = absl::OkStatus};
  }
  Status Write(const ForcedSnapshotOptions& options) {
    return WriteForcedSnapshot(config(), env(), options).status();
  }
  void Recover(uint64_t bump) {
    ASSERT_OK(Write(Options(bump)));
    ASSERT_OK(Open(survivor));
    ASSERT_TRUE(StepUntil([this] { return member().ready(); }));
  }
  void ExpectAloneAt(int64_t revision) {
    ASSERT_TRUE(StepUntil([this] { return member().ready(); }));
    EXPECT_EQ(Get(survivor, "txn"), "yes");
    EXPECT_EQ(member().Members().size(), 1u);
    EXPECT_EQ(member().revision(), Revision(revision));
  }
  void ExpectOldClusterContinues() {
    ASSERT_NO_FATAL_FAILURE(OpenAndWaitReady());
    EXPECT_EQ(Put(survivor, "b", "1"), Error::kOk);
    EXPECT_EQ(member().Members().size(), 3u);
    EXPECT_EQ(Get(others()[0], "b"), "1");
    EXPECT_EQ(HashKv(survivor), HashKv(others()[0]));
  }
  Error ReadAt(int64_t revision) {
    etcdserverpb::RangeRequest request;
    request.set_key("a");
    request.set_revision(revision);
    RangeResult result;
    return member().Range(request, &result);
  }

  size_t survivor = 0;
  std::vector<std::string> new_urls;
};

TEST(ForcedSnapshotTest, KeepsUncommittedEntriesAndTheHistory) {
  LostQuorum c;
  ASSERT_NO_FATAL_FAILURE(c.Recover(0));
  c.ExpectAloneAt(4);
  EXPECT_EQ(c.ReadAt(2), Error::kOk);
}

TEST(ForcedSnapshotTest, RecordsANewPeerUrlEvenIfARemovedMemberHadIt) {
  LostQuorum c;
  c.new_urls = {c.UrlOf(c.others()[0])};
  ASSERT_NO_FATAL_FAILURE(c.Recover(0));
  c.ExpectAloneAt(4);
  EXPECT_EQ(c.member().Members().at(0).peer_urls, c.new_urls);
}

TEST(ForcedSnapshotTest, BumpsAfterTheKeptEntriesAndALearnerCanRecoverAgain) {
  LostQuorum c;
  ASSERT_NO_FATAL_FAILURE(c.Recover(1000));
  c.ExpectAloneAt(1004);
  EXPECT_EQ(c.ReadAt(1003), Error::kCompacted);

  ASSERT_EQ(c.Change(c.survivor, {.kind = MemberChange::Kind::kAddLearner,
                                  .id = MemberId(7),
                                  .peer_urls = {c.UrlOf(3)}}),
            Error::kOk);
  c.AddNode(c.NameOf(c.survivor) + "=" + c.UrlOf(c.survivor) + ",m3=" + c.UrlOf(3), "existing");
  ASSERT_OK(c.Open(3));
  ASSERT_TRUE(c.StepUntil([&] { return c.AllReady(); }));
  EXPECT_EQ(c.at(3).revision(), Revision(1004));
  EXPECT_EQ(c.HashKv(3), c.HashKv(c.survivor));

  c.Crash(c.survivor);
  c.Stop(c.survivor = 3);
  ASSERT_NO_FATAL_FAILURE(c.Recover(1000));
  c.ExpectAloneAt(2004);
  c.Stop(3);
  ASSERT_OK(c.Open(3));
  c.ExpectAloneAt(2004);
}

TEST(ForcedSnapshotTest, ForceNewClusterBumpsOnceAfterTheKeptEntries) {
  LostQuorum c;
  c.config().force_new_cluster = true;
  c.config().force_new_cluster_bump_revision = 1000;
  ASSERT_OK(c.Open(c.survivor));
  c.ExpectAloneAt(1004);
  EXPECT_EQ(c.ReadAt(1003), Error::kCompacted);

  // With leftover flags, a single member has lost no writes, so it keeps its history.
  EXPECT_EQ(c.Put(c.survivor, "b", "1"), Error::kOk);
  c.Crash(c.survivor);
  ASSERT_OK(c.Open(c.survivor));
  c.ExpectAloneAt(1005);
  EXPECT_EQ(c.ReadAt(1004), Error::kOk);
}

TEST(ForcedSnapshotTest, AFailedForcedStartSaysThatItNeedsTheFlagAgain) {
  LostQuorum c;
  c.config().force_new_cluster = true;
  c.config().force_new_cluster_bump_revision = 1000;
  c.env().SetFreeBytes(32 << 20);
  EXPECT_THAT(c.Open(c.survivor).ToString(), HasSubstr("needs --force-new-cluster again"));
  c.env().SetFreeBytes(uint64_t{1} << 40);
  ASSERT_OK(c.Open(c.survivor));
  c.ExpectAloneAt(1004);
}

TEST(ForcedSnapshotTest, TheBumpFlagAloneChangesNothing) {
  LostQuorum c;
  c.config().force_new_cluster_bump_revision = 1000;
  c.ExpectOldClusterContinues();
  EXPECT_LT(c.member().revision(), Revision(1000));
}

TEST(ForcedSnapshotTest, TheCopyIsADurableDataDirectoryOfTheOldCluster) {
  LostQuorum c;
  ASSERT_OK(c.env().CreateDir("/data/before-recovery"));
  ASSERT_NO_FATAL_FAILURE(c.Recover(1000));
  c.Crash(c.survivor);
  c.config().data_dir = "/data/before-recovery-2";
  c.config().wal_dir = "";
  c.ExpectOldClusterContinues();
}

TEST(ForcedSnapshotTest, ARefusalLeavesTheMemberUnchanged) {
  LostQuorum c;
  ForcedSnapshotOptions options = c.Options(1000);
  options.last.index = options.last.index + 1;
  EXPECT_THAT(c.Write(options).ToString(), HasSubstr("differ from the compared state"));
  options = c.Options(1000);
  options.before_commit = [] { return absl::AbortedError("a member is back"); };
  EXPECT_THAT(c.Write(options).ToString(), HasSubstr("unchanged: a member is back"));
  options = c.Options(1000);
  c.env().FailNthCall(FaultEnv::Op::kWrite, 1, absl::ResourceExhaustedError("no space"));
  EXPECT_THAT(c.Write(options).ToString(), HasSubstr("unchanged: cannot copy"));
  EXPECT_THAT(*c.env().List("/data"), testing::ElementsAre("member"));
  c.ExpectOldClusterContinues();
}

TEST(ForcedSnapshotTest, ChecksTheBumpAndTheSpace) {
  LostQuorum c;
  const auto check = [&](uint64_t bump) {
    return CheckForcedSnapshot(c.env(), DataPaths::Of(c.config()), Revision(2), bump);
  };
  EXPECT_OK(check(1'000'000'000));
  EXPECT_TRUE(absl::IsInvalidArgument(check(INT64_MAX - 2)));
  c.env().SetFreeBytes(32 << 20);
  EXPECT_TRUE(absl::IsResourceExhausted(check(0)));
}

TEST(ForcedSnapshotTest, AnUnknownLeaderOfTheOldClusterDoesNotLearnTheTerm) {
  LostQuorum c;
  ASSERT_NO_FATAL_FAILURE(c.Recover(0));
  const Term term = c.member().raft_node().term();
  c.nodes[c.survivor]->peers->AddPeer(MemberId(7), {c.UrlOf(7)});  // As for any unknown sender.
  int responses = 0;
  c.network.lose = [&](const raft::Message&) { return ++responses > 0; };
  c.network.Inject({.type = raft::MessageType::kHeartbeat,
                    .to = c.IdOf(c.survivor),
                    .from = MemberId(7),
                    .term = Term(500)});
  c.StepFor(std::chrono::seconds(1));
  EXPECT_EQ(responses, 0);
  EXPECT_EQ(c.member().raft_node().term(), term);
}

// The power fails at each call of the rewrite and of the start that follows it.
TEST(ForcedSnapshotTest, ACrashAtAnyStepLeavesAllOrNothing) {
  int unchanged = 0;
  int recovered = 0;
  bool whole = false;
  for (int64_t calls = 1; !whole && !HasFailure(); ++calls) {
    SCOPED_TRACE(calls);
    ASSERT_LT(calls, 2000);
    LostQuorum c;
    c.new_urls = {"http://10.0.1.1:2380"};
    const ForcedSnapshotOptions options = c.Options(1000);
    c.env().FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    const bool written = c.Write(options).ok();
    whole = written && c.Open(c.survivor).ok();
    c.Crash(c.survivor, {.files = calls % 2 == 1 ? Unsynced::kLost : Unsynced::kSectorsKept,
                         .seed = static_cast<uint64_t>(calls)});
    ASSERT_OK(c.Open(c.survivor));
    c.StepFor(std::chrono::milliseconds(100));
    // An abandoned file with the term 2,000,000 would prevent a rollback of the backend.
    EXPECT_THAT(*c.env().List("/data/member/snap"),
                testing::Contains(testing::MatchesRegex("0+1e8480-.*snap"))
                    .Times(c.member().Members().size() == 1 ? 1 : 0));
    EXPECT_EQ(c.member().state().membership().Find(c.IdOf(c.survivor))->peer_urls == c.new_urls,
              c.member().Members().size() == 1);
    if (c.member().Members().size() == 1) {
      ++recovered;
      EXPECT_TRUE(c.env().Exists("/data/before-recovery/member/STORE"));
    } else {
      ++unchanged;
      ASSERT_FALSE(written);
      ASSERT_EQ(c.member().revision(), Revision(2));
      c.Stop(c.survivor);
      // The old cluster must be able to continue beside the leftovers, and so must another run.
      if (calls % 2 == 0) {
        ASSERT_NO_FATAL_FAILURE(c.ExpectOldClusterContinues());
        c.Stop(c.survivor);
        ASSERT_OK(c.Open(c.survivor));
        ASSERT_TRUE(c.StepUntil([&] { return c.AllReady(); }));
        EXPECT_EQ(c.Get(c.survivor, "b"), "1");
        continue;
      }
      ASSERT_NO_FATAL_FAILURE(c.Recover(1000));
    }
    c.ExpectAloneAt(1004);
  }
  EXPECT_GT(unchanged, 20);
  EXPECT_GT(recovered, 20);
}

}  // namespace
}  // namespace kvorum::server
