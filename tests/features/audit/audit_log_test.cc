// Tests the audit log of whole members, on a manual clock.

#include "features/audit/audit_log.h"

#include <sys/stat.h>

#include "features/audit/attach.h"
#include "features/audit/search.h"
#include "tests/features/audit/log_fixture.h"
#include "tests/server/cluster_harness.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::audit {
namespace {

using etcdserverpb::InternalRaftRequest;

std::unique_ptr<server::TestCall> StartAsAlice(server::Server& server,
                                               InternalRaftRequest request) {
  auto caller = std::make_shared<server::Caller>();
  caller->user = "alice";
  caller->method = "Test";
  auto call = std::make_unique<server::TestCall>();
  call->caller = std::move(caller);
  server.Propose(std::make_unique<InternalRaftRequest>(std::move(request)), TimePoint::max(),
                 call.get());
  return call;
}

class AuditLogTest : public ::testing::Test {
 protected:
  AuditLogTest() {
    member_.attach = [this](const server::ExtensionHost& host) -> Status {
      ASSIGN_OR_RETURN(log_, Attach(host, options_));
      return absl::OkStatus();
    };
  }

  std::unique_ptr<server::TestCall> StartPut(std::string_view key, std::string_view value = "v") {
    return StartAsAlice(*member_.server, server::MemberHarness::PutRequest(key, value));
  }
  server::Error Put(std::string_view key, std::string_view value = "v") {
    const auto call = StartPut(key, value);
    EXPECT_TRUE(member_.StepUntil([&] { return call->done(); }));
    return call->error;
  }
  // Lets time pass while the audit log's disk is stalled.
  void StallFor(Duration time) {
    for (const TimePoint end = member_.clock.Now() + time; member_.clock.Now() < end;) {
      for (size_t stage = 0; stage < server::EtcdServer::kStages; ++stage)
        member_.server->StepStage(stage);
      member_.clock.Advance(std::chrono::milliseconds(10));
    }
  }
  std::vector<nlohmann::json> Records(const std::string& type) {
    return RecordsOf(member_.env, type);
  }

  Options options_{.path = kLogPath};
  AuditLog* log_ = nullptr;
  server::MemberHarness member_;
};

TEST_F(AuditLogTest, RecordsAChangeWhoseClientHasGone) {
  member_.OpenAndWaitReady();
  ASSERT_TRUE(member_.server->Abandon(StartPut("k").get()));
  ASSERT_TRUE(member_.StepUntil([&] { return member_.Value("k").has_value(); }));
  ASSERT_EQ(Records("change").size(), 1u);
  EXPECT_EQ(Records("change")[0]["user"], "alice");
  EXPECT_EQ(Records("change")[0]["revision"], 2);
}

TEST_F(AuditLogTest, ReplayAddsNoDuplicateAndLostLinesAreInAGap) {
  member_.OpenAndWaitReady();
  ASSERT_EQ(Put("synced"), server::Error::kOk);
  ASSERT_OK(log_->writer().WriteQueued(/*sync=*/true));
  ASSERT_EQ(Put("lost"), server::Error::kOk);
  member_.Crash();
  member_.OpenAndWaitReady();
  EXPECT_EQ(Records("change").size(), 1u);
  auto gaps = Records("gap");
  ASSERT_EQ(gaps.size(), 2u);
  EXPECT_FALSE(gaps[0].contains("last_revision"));
  EXPECT_EQ(gaps[1]["reason"], "crash");
  EXPECT_EQ(gaps[1]["first_revision"], 2);
  EXPECT_EQ(gaps[1]["last_revision"], 3);
}

TEST_F(AuditLogTest, ACleanRestartLeavesNoGapButARunWithoutTheLogDoes) {
  for (const char* path : {kLogPath, kLogPath, ""}) {
    options_.path = path;
    member_.OpenAndWaitReady();
    ASSERT_EQ(member_.Put("k", "v"), server::Error::kOk);
    member_.Stop();
  }
  EXPECT_TRUE(Records("gap").empty());
  options_.path = kLogPath;
  member_.OpenAndWaitReady();
  EXPECT_EQ(Records("gap").at(1)["reason"], "restart");
  EXPECT_EQ(Records("gap").at(1)["last_revision"], 4);
}

TEST_F(AuditLogTest, AStopWithAnUnresolvedProposalLeavesAGap) {
  member_.OpenAndWaitReady();
  const auto call = StartPut("k");
  member_.Stop();
  member_.OpenAndWaitReady();
  EXPECT_EQ(Records("gap").at(0)["reason"], "restart");
}

TEST_F(AuditLogTest, AStartNoticesRemovalsAndTheRecordsOfAnotherMember) {
  member_.OpenAndWaitReady();
  const MemberId self = member_.server->member_id();
  ASSERT_EQ(Put("k"), server::Error::kOk);
  member_.Stop();
  EXPECT_EQ(FindLastRun(member_.env, kLogPath, MemberId(7))->other_member, Revision(2));
  // Runs the log of a recovered member, and returns the gaps that a search reports.
  const auto run = [&](MemberId id, int64_t revision) {
    const AuditLog::Deps deps = {.env = &member_.env,
                                 .clock = &member_.clock,
                                 .member = id,
                                 .revision = [revision] { return Revision(revision); },
                                 .removed_members = [] { return 2; }};
    AuditLog::Open(member_.config, options_, deps).value()->Close(Index(0));
    kvorumpb::AuditSearchResponse response;
    const auto never = [] { return false; };
    EXPECT_OK(SearchLog(member_.env, options_, {}, {}, never, &response));
    std::string gaps;
    for (const auto& gap : response.gaps())
      StrAppend(&gaps, gap.reason(), " ", gap.last_revision(), ";");
    return gaps;
  };
  EXPECT_EQ(run(self, 10), "removed member 10;");
  EXPECT_EQ(run(self, 20), "removed member 10;");
  EXPECT_EQ(run(MemberId(7), 30), "earlier member 30;removed member 10;");
}

TEST_F(AuditLogTest, AFullDiskStopsNeitherTheStartNorWrites) {
  FillAuditDisk(member_.env);
  member_.OpenAndWaitReady();
  EXPECT_EQ(Put("k"), server::Error::kOk);
  member_.env.ClearFaults();
  ASSERT_TRUE(member_.StepUntil([&] { return !Records("gap").empty(); }));
  EXPECT_EQ(Records("gap")[0]["last_revision"], 2);
}

TEST_F(AuditLogTest, AFileThatAnotherMemberUsesFailsTheStart) {
  LogFile other(member_.env, options_);
  ASSERT_OK(other.Append("\n"));
  EXPECT_THAT(member_.Open().ToString(), ::testing::HasSubstr("cannot open --audit-log"));
}

TEST_F(AuditLogTest, AFifoFailsTheStartWithoutBlocking) {
  const TempDir dir;
  options_.path = dir / "fifo";
  ASSERT_EQ(mkfifo(options_.path.c_str(), 0600), 0);
  const auto opened = AuditLog::Open(
      member_.config, options_,
      {.env = &PosixEnv(), .clock = &member_.clock, .revision = [] { return Revision(1); }});
  EXPECT_THAT(opened.status().ToString(), ::testing::HasSubstr("cannot open --audit-log"));
}

TEST_F(AuditLogTest, TheAlarmOfAFullQuotaIsRecordedOnceAndWithoutAUser) {
  member_.config.quota_backend_bytes = 100'000;
  member_.OpenAndWaitReady();
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(Put("k", std::string(200'000, 'v')), server::Error::kNoSpace);
  ASSERT_EQ(Records("change").size(), 1u);
  EXPECT_EQ(Records("change")[0]["alarm"], "NOSPACE");
  EXPECT_FALSE(Records("change")[0].contains("user"));
}

TEST_F(AuditLogTest, StrictModeHasTheIntentOfEveryChangeAfterAPowerCut) {
  options_.strict = true;
  member_.OpenAndWaitReady();
  ASSERT_EQ(Put("k"), server::Error::kOk);
  member_.Crash();
  ASSERT_EQ(Records("intent").size(), 1u);
  EXPECT_EQ(Records("intent")[0]["keys"][0]["key"], "k");
}

TEST_F(AuditLogTest, StrictModeRejectsAChangeWhoseIntentIsNotSynced) {
  options_.strict = true;
  member_.OpenAndWaitReady();
  member_.env.Inject({.op = FaultEnv::Op::kSync, .path_part = kLogPath});
  EXPECT_EQ(Put("rejected"), server::Error::kNotRecorded);
  EXPECT_EQ(Put("accepted"), server::Error::kOk);
  EXPECT_FALSE(member_.Value("rejected"));
}

TEST_F(AuditLogTest, AStalledDiskInStrictModeDelaysNeitherExpiryNorExcludedKeys) {
  options_.strict = true;
  options_.exclude_prefixes = {"/excluded/"};
  member_.OpenAndWaitReady();
  ASSERT_EQ(member_.Grant(0xab, 3), server::Error::kOk);
  ASSERT_EQ(member_.Put("leased", "v", 0xab), server::Error::kOk);
  const auto blocked = StartPut("blocked");
  const auto excluded = StartPut("/excluded/k");
  StallFor(std::chrono::seconds(10));
  EXPECT_TRUE(blocked->done());
  EXPECT_TRUE(member_.Value("/excluded/k"));
  EXPECT_FALSE(member_.Value("leased"));
  member_.StepUntilIdle();
  EXPECT_FALSE(member_.Value("blocked")) << "a request that has timed out must not be proposed";
  auto expiry = Records("change").at(2);
  EXPECT_EQ(expiry["method"], "LeaseExpire");
  EXPECT_EQ(expiry["lease"], "00000000000000ab");
  EXPECT_EQ(expiry["keys"][0]["key"], "leased");
}

// A follower's proposal is committed, but the follower does not learn of it before its timeout.
class AuditClusterTest : public ::testing::Test {
 protected:
  void ProposeAndFallBehind(int further_puts) {
    cluster_.attach = [this](size_t member, const server::ExtensionHost& host) -> Status {
      ASSIGN_OR_RETURN(logs_[member], Attach(host, {.path = kLogPath}));
      return absl::OkStatus();
    };
    cluster_.Configure([](server::Config* config) {
      config->snapshot_count = 50;
      config->snapshot_catchup_entries = 10;
    });
    cluster_.OpenAndWaitReady();
    const size_t leader = cluster_.leader();
    follower_ = (leader + 1) % 3;
    const MemberId id = cluster_.IdOf(follower_);
    cluster_.network.lose = [id](const raft::Message& message) { return message.to == id; };
    const auto call =
        StartAsAlice(cluster_.at(follower_), server::MemberHarness::PutRequest("k", "v"));
    ASSERT_TRUE(cluster_.StepUntil([&] { return call->done(); }));
    ASSERT_NE(call->error, server::Error::kOk);
    for (int i = 0; i < further_puts; ++i)
      ASSERT_EQ(cluster_.Put(leader, "x", "v"), server::Error::kOk);
    cluster_.network.lose = [](const raft::Message&) { return false; };
    ASSERT_TRUE(cluster_.StepUntil(
        [&] { return cluster_.at(follower_).revision() == Revision(2 + further_puts); }));
  }
  std::vector<nlohmann::json> Records(size_t member, const std::string& type) {
    logs_[member]->writer().Step(server::Wait::kNo);
    return RecordsOf(cluster_.nodes[member]->env, type);
  }

  AuditLog* logs_[3] = {};
  server::ClusterHarness cluster_{3};
  size_t follower_ = 0;
};

TEST_F(AuditClusterTest, OnlyTheProposerRecordsAChangeAfterItsTimeout) {
  ProposeAndFallBehind(0);
  for (size_t i = 0; i < 3; ++i) ASSERT_EQ(Records(i, "change").size(), i == follower_ ? 1u : 0u);
  EXPECT_EQ(Records(follower_, "change")[0]["user"], "alice");
}

TEST_F(AuditClusterTest, EveryMemberRecordsARemovalEvenFromASnapshot) {
  ProposeAndFallBehind(0);
  cluster_.StepFor(std::chrono::seconds(6));  // An addition requires stable connections.
  const size_t leader = cluster_.leader();
  const size_t behind = (leader + 1) % 3;
  using Kind = server::MemberChange::Kind;
  ASSERT_EQ(cluster_.Change(leader, {.kind = Kind::kAddLearner,
                                     .id = MemberId(7),
                                     .peer_urls = {"http://10.0.0.9:2380"}}),
            server::Error::kOk);
  const MemberId id = cluster_.IdOf(behind);
  cluster_.network.lose = [id](const raft::Message& message) { return message.to == id; };
  ASSERT_EQ(cluster_.Change(leader, {.kind = Kind::kRemove, .id = MemberId(7)}),
            server::Error::kOk);
  for (int i = 0; i < 300; ++i) ASSERT_EQ(cluster_.Put(leader, "x", "v"), server::Error::kOk);
  cluster_.network.lose = [](const raft::Message&) { return false; };
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.at(behind).revision() == Revision(302); }));
  for (size_t i = 0; i < 3; ++i) {
    ASSERT_EQ(Records(i, "removal").size(), 1u);
    EXPECT_EQ(Records(i, "removal")[0]["revision"] > 2, i == behind);
  }
}

TEST_F(AuditClusterTest, AChangeThatArrivesInASnapshotIsInAGap) {
  ProposeAndFallBehind(300);
  EXPECT_TRUE(Records(follower_, "change").empty());
  auto gap = Records(follower_, "gap").at(0);
  EXPECT_EQ(gap["reason"], "snapshot");
  EXPECT_LE(gap["first_revision"], 2);
  EXPECT_GE(gap["last_revision"], 2);
}

}  // namespace
}  // namespace kvorum::audit
