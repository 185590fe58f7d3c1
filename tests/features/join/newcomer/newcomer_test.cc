// Tests Joiner under --auto-join-size and --auto-join-replace-after.

#include "base/files/durable_dirs.h"
#include "features/join/replaced_members.h"
#include "tests/features/join/newcomer/joiner_fixture.h"

namespace kvorum::join {
namespace {

class NewcomerTest : public JoinerTest {
 protected:
  NewcomerTest() { UseDisposableHosts(); }

  // Members 1 to 3 run.
  void UseDisposableHosts() {
    for (Host& host : hosts_) {
      host.options = {.enabled = true, .size = 3, .replace_after = std::chrono::minutes(1)};
    }
    cluster_.size = 3;
    running_ = {{1, {}}, {2, {}}, {3, {}}};
  }
  // Member 4 has taken the place of member 3, which has learned of its removal and stopped.
  void RemoveMember3() {
    GiveData(3);
    ASSERT_OK(
        RecordRemoval(hosts_[3].config, *hosts_[3].env, *random_, MemberId(3), Listing().members));
    cluster_.table.members.erase(MemberId(3));
    cluster_.table.removed.insert(MemberId(3));
    cluster_.table.members[MemberId(4)] = StartedMember(4);
    running_ = {{1, {}}, {2, {}}, {4, {}}};
  }
  void ExpectOldData() {
    EXPECT_EQ(wal::Inspect(*hosts_[3].env, "/data/replaced-3/member/wal").value().last_index(),
              Index(1));
  }
};

TEST_F(NewcomerTest, TakesNoPlaceWhileItCouldNotStart) {
  Status obstacle;
  hosts_[4].hooks.check_start = [&obstacle] { return obstacle; };
  Start(4);
  Run();
  ExpectWaiting(4, "cluster_full");
  obstacle = absl::InternalError("no audit log");
  Run();
  cluster_.size = 5;
  Run();
  ExpectWaiting(4, "cannot_start: no audit log");
  obstacle = absl::OkStatus();
  hosts_[4].env->SetFreeBytes(hosts_[4].config.log_bounds.segment_bytes);
  Run();
  ExpectWaiting(4, "refused: this member's disk");
  EXPECT_EQ(cluster_.table.members.size(), 3U);
  hosts_[4].env->SetFreeBytes(1 << 30);
  Run();
  ExpectJoined(4);
}

TEST_F(NewcomerTest, OneLiveAddressInAnOutdatedListIsEnough) {
  hosts_[4].config.initial_cluster = ListOf({1, 5});
  for (const char* const gone : {"a", "b"}) {
    StrAppend(&hosts_[4].config.initial_cluster, ",", gone, "=http://", gone, ":2380");
  }
  cluster_.size = 5;
  hosts_[4].options.size = 0;
  Start(4);
  Run();
  ExpectWaiting(4, "different_clusters");
  hosts_[4].options.size = 3;
  Start(4);
  Run();
  EXPECT_TRUE(hosts_[4].HasWal()) << hosts_[4].reason;
}

TEST_F(NewcomerTest, IgnoresAnotherClusterThatTakesOverAnAddressWhileItWaits) {
  hosts_[4].config.initial_cluster = ListOf({1, 5});
  Start(4);
  Run();
  ExpectWaiting(4, "cluster_full");
  running_[5] = {.cluster = ClusterId(0xc2), .has_token = false};
  cluster_.size = 5;
  Run();
  ExpectJoined(4);
}

TEST_F(NewcomerTest, JoinsNeitherOfTwoClustersBehindOneName) {
  UseSeed(4, {1, 5});
  Start(4);
  Run();
  ExpectWaiting(4, "cluster_full");
  running_[5] = {.cluster = ClusterId(0xc2), .stale_members = std::vector{StartedMember(5)}};
  cluster_.size = 5;
  Run();
  ExpectWaiting(4, "different_clusters");
  running_.erase(5);
  Run();
  ExpectJoined(4);
}

TEST_F(NewcomerTest, JoinsNeitherOfTwoClustersWithOneId) {
  UseSeed(4, {1, 3});
  running_[3] = {.stale_members = std::vector{StartedMember(3)}, .leader = MemberId(3)};
  cluster_.size = 5;
  Start(4);
  Run();
  ExpectWaiting(4, "different_clusters");
  running_[3] = {};
  Run();
  ExpectJoined(4);
}

TEST(ProvesReplacementTest, IgnoresTheClusterThatARecoveryLeftBehind) {
  const State successor{.id = MemberId(4),
                        .members = {StartedMember(2), StartedMember(3), StartedMember(4)},
                        .replaced = {MemberId(1)}};
  EXPECT_TRUE(ProvesReplacement(successor, MemberId(1), {MemberId(9)}));
  EXPECT_FALSE(ProvesReplacement(successor, MemberId(1), {MemberId(2), MemberId(3)}));
  EXPECT_FALSE(ProvesReplacement(successor, MemberId(2), {}));
}

TEST_F(NewcomerTest, IsASpareOnlyOnceItIsAcceptedAndHasDiskSpace) {
  int reports = 0;
  hosts_[4].hooks.on_spare = [&reports] { ++reports; };
  hosts_[4].config.initial_cluster_token = "other";
  Start(4);
  Run();
  ExpectWaiting(4, "settings_differ");
  hosts_[4].config.initial_cluster_token = kToken;
  hosts_[4].env->SetFreeBytes(10 << 10);
  Start(4);
  Run();
  ExpectWaiting(4, "refused: this member's disk");
  EXPECT_EQ(reports, 0);
  hosts_[4].env->SetFreeBytes(1 << 20);
  Run();
  EXPECT_EQ(reports, 1);
}

std::string SpaceOf(int64_t size, int64_t quota) {
  return StrCat(R"({"dbSizeInUse":1,"dbSize":)", size, R"(,"dbSizeQuota":)", quota, "}");
}

TEST_F(NewcomerTest, ASpareWaitsOnceTheDatabaseHasOutgrownItsQuota) {
  hosts_[4].config.quota_backend_bytes = 1000;
  space_ = SpaceOf(900, 2000);
  Start(4);
  Run();
  ExpectWaiting(4, "cluster_full");
  cluster_.size = 5;
  for (const int64_t quota : {2000, -1}) {
    space_ = SpaceOf(1470, quota);
    Run();
    ExpectWaiting(4, "quota_too_low");
    EXPECT_THAT(hosts_[4].reason, testing::EndsWith(StrCat("--quota-backend-bytes=", quota)));
  }
  space_ = absl::DeadlineExceededError("one lost response");
  Step(4);
  ExpectWaiting(4, "quota_too_low");
  space_ = SpaceOf(900, 2000);
  Run();
  ExpectJoined(4);
}

TEST_F(NewcomerTest, AWipedMemberWaitsOnlyOnProofThatItsQuotaIsTooLow) {
  for (const StatusOr<std::string>& relief :
       std::vector<StatusOr<std::string>>{SpaceOf(1470, 1000), "{}", absl::UnavailableError("")}) {
    Reset();
    UseDisposableHosts();
    LoseMember3();
    hosts_[3].config.quota_backend_bytes = 1000;
    space_ = SpaceOf(1470, 2000);
    Start(3);
    Run();
    ExpectWaiting(3, "quota_too_low");
    EXPECT_TRUE(cluster_.table.members.contains(MemberId(3)));
    space_ = relief;
    Run();
    ExpectJoined(3);
  }
}

TEST_F(NewcomerTest, InheritsTheReplacedMembersOfAllPeers) {
  running_[1].replaced = {MemberId(7)};
  running_[3].replaced = {MemberId(7), MemberId(8)};
  cluster_.size = 5;
  Start(4);
  Run();
  ExpectJoined(4);
  EXPECT_THAT(ReplacedMembers(hosts_[4].env.get(), hosts_[4].paths()).ids(),
              testing::ElementsAre(MemberId(7), MemberId(8)));
}

TEST_F(NewcomerTest, DrawsANewIdIfItWasReplacedBeforeItStarted) {
  Start(4);
  const MemberId id = StateOf(4).id;
  cluster_.table.removed.insert(id);
  running_[2].replaced = {id};
  cluster_.size = 5;
  Run();
  EXPECT_NE(ExpectJoined(4), id);
}

TEST_F(NewcomerTest, AReplacedMemberKeepsItsDataAndRejoinsAfterAnyCrash) {
  ForEachCrash([this](const auto& arm) {
    UseDisposableHosts();
    RemoveMember3();
    running_[4].replaced = {MemberId(3)};
    cluster_.size = 5;
    arm(hosts_[3]);
    Start(3);
    Run();
    const bool crashed = Reboot(3);
    if (crashed) Start(3);
    Run();
    ExpectJoined(3);
    // FaultEnv can lose a file that is moved between directories, as no journal would.
    if (!power_loss_) ExpectOldData();
    return crashed;
  });
}

TEST_F(NewcomerTest, ADamagedMemberThatWasReplacedBecomesANewcomerToo) {
  RemoveMember3();
  ASSERT_OK(hosts_[3].env->RemoveFile("/data/member/JOIN"));
  running_[1].replaced = {MemberId(3)};
  Start(3, Damage());
  Run();
  ExpectWaiting(3, "cluster_full");
  ExpectOldData();
}

TEST_F(NewcomerTest, AReplacedMemberNeverFoundsACluster) {
  RemoveMember3();
  running_[1].replaced = {MemberId(3)};
  Start(3);
  Run();
  running_.clear();
  for (const uint64_t n : {1, 2, 3, 4}) Start(n);
  Run();
  ExpectWaiting(3, "no_leader");
  EXPECT_FALSE(hosts_[1].HasWal());
}

TEST_F(NewcomerTest, ARemovalIsFinalOnceEveryVoterDeniesAReplacement) {
  RemoveMember3();
  running_.erase(4);
  Start(3);
  Run();
  EXPECT_THAT(hosts_[3].reason, testing::HasSubstr("(m4) has not confirmed the removal"));
  EXPECT_FALSE(hosts_[3].started() || hosts_[3].reported_removal);
  running_[4] = {};
  Run();
  EXPECT_TRUE(IsRemovalByOperator(hosts_[3].error)) << hosts_[3].error;
  EXPECT_TRUE(hosts_[3].reported_removal && hosts_[3].HasWal());
}

TEST_F(NewcomerTest, AReportOfAnotherClusterMovesNoFiles) {
  RemoveMember3();
  for (auto& [n, member] : running_) {
    member = {.cluster = ClusterId(0xc2), .replaced = {MemberId(3)}};
  }
  Start(3);
  Run();
  EXPECT_TRUE(hosts_[3].HasWal());
}

TEST_F(NewcomerTest, AMemberResumesIfNoLeaderConfirmsItsRemoval) {
  for (const bool has_leader : {false, true}) {
    Reset();
    UseDisposableHosts();
    RemoveMember3();
    cluster_ = HealthyCluster(3);
    if (!has_leader) running_.clear();
    Start(3);
    Run();
    ASSERT_TRUE(hosts_[3].started()) << hosts_[3].reason;
    EXPECT_EQ(hosts_[3].Identity().node, MemberId(3));
    EXPECT_FALSE(hosts_[3].env->Exists("/data/member/JOIN"));
  }
}

TEST_F(NewcomerTest, AMemberWithABlankLogResumesOnlyWithPeers) {
  Host& host = hosts_[4];
  ASSERT_OK(server::CreateMemberLog(host.config, *host.env, clock_,
                                    {.cluster = kCluster, .self = MemberId(4), .joins = true}));
  ASSERT_OK(RecordRemoval(host.config, *host.env, *random_, MemberId(4), /*members=*/{}));
  running_.clear();
  Start(4);
  Run();
  ASSERT_FALSE(host.started());
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  Run();
  ASSERT_TRUE(host.started()) << host.reason << host.error;
  EXPECT_EQ(host.Identity().node, MemberId(4));
  EXPECT_FALSE(host.joiner->outcome()->has_data);
  EXPECT_EQ(host.joiner->outcome()->peers, Listing().members);
}

TEST_F(NewcomerTest, ReportsWhyItsSeedHasNotResponded) {
  running_.clear();
  hosts_[4].config.cluster_exists = true;
  Start(4);
  Run();
  ExpectWaiting(4, "peer_unreachable");
  EXPECT_THAT(hosts_[4].reason, testing::HasSubstr("connection refused"));
}

TEST_F(NewcomerTest, ForceNewClusterUsesTheDataOfARemovedMember) {
  RemoveMember3();
  hosts_[3].config.force_new_cluster = true;
  Start(3);
  EXPECT_TRUE(hosts_[3].started());
}

TEST(ReplacedMembersTest, RecordsOnlyTheRemovalsOfTheFeatureAndForgetsTheOldest) {
  const ManualClock clock;
  FaultEnv env(clock);
  server::Config config;
  config.data_dir = "/data";
  const server::DataPaths paths = server::DataPaths::Of(config);
  ASSERT_OK(CreateDurableDirs(env, paths.member));
  ReplacedMembers replaced(&env, paths);
  const auto remove = [&replaced](uint64_t id, const char* context, server::Error error) {
    raftpb::ConfChange change;
    change.set_type(raftpb::ConfChangeRemoveNode);
    change.set_node_id(id);
    change.set_context(context);
    replaced.OnConfChange(change, error);
  };
  remove(1, "", server::Error::kOk);
  remove(1, kReplacedContext, server::Error::kMemberNotFound);
  EXPECT_THAT(replaced.ids(), testing::IsEmpty());
  for (uint64_t id = 1; id <= ReplacedMembers::kMaxIds + 1; ++id) {
    remove(id, kReplacedContext, server::Error::kOk);
  }
  ASSERT_TRUE(replaced.Save());
  const std::vector<MemberId> ids = ReplacedMembers(&env, paths).ids();
  ASSERT_EQ(ids.size(), ReplacedMembers::kMaxIds);
  EXPECT_EQ(ids.front(), MemberId(2));

  const std::string path = JoinPath(paths.member, "REPLACED");
  ASSERT_OK_AND_ASSIGN(
      std::string text,
      PosixEnv().ReadFile(KVORUM_SOURCE_DIR "/tests/e2e/formats/replaced-1/member/REPLACED"));
  ASSERT_OK(env.WriteFile(path, text));
  EXPECT_THAT(ReplacedMembers(&env, paths).ids(),
              testing::ElementsAre(MemberId(0xfedcba9876543210), MemberId(0x2a)));
  text.replace(text.find("2a"), 2, "2b");
  ASSERT_OK(env.WriteFile(path, text));
  EXPECT_THAT(ReplacedMembers(&env, paths).ids(), testing::IsEmpty());
}

}  // namespace
}  // namespace kvorum::join
