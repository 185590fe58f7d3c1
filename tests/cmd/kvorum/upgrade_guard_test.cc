#include "cmd/kvorum/upgrade_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/takeover/etcd_files.h"
#include "tests/server/cluster_harness.h"
#include "tests/server/member_harness.h"
#include "tests/testing/expect_ok.h"

namespace kvorum {
namespace {

using std::chrono::minutes;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

etcdserverpb::InternalRaftRequest SetVersion36() {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_cluster_version_set()->set_ver("3.6.0");
  return request;
}

class LastGauge final : public metrics::Samples {
 public:
  void AddGauge(std::string_view, std::string_view, double gauge, const metrics::Labels&) override {
    value = gauge;
  }
  void AddCounter(std::string_view, std::string_view, double, const metrics::Labels&) override {}

  double value = -1;
};

class UpgradeGuardTest : public ::testing::Test {
 protected:
  static constexpr char kGeneration[] = "/data/member/GENERATION";

  // Leaves the directory of a release that does not record its starts.
  void SetUp() override {
    member_.OpenAndWaitReady();
    member_.Stop();
  }
  void Start(const UpgradeGuard::Options& options = {.expect_rollback = true}) {
    ASSERT_OK(member_.Open());
    guard_ = &UpgradeGuard::Attach(*member_.server, options);
    ASSERT_TRUE(member_.StepUntil([this] { return member_.server->ready(); }));
  }
  void Stop() {
    member_.server->Stop();
    guard_->RecordStop();
    member_.server.reset();
  }
  std::vector<std::string> ListAfter(Duration time) {
    member_.clock.Advance(time);
    member_.StepUntilIdle();
    return member_.env.List("/data").value();
  }
  // Returns the condition that the status receives, and checks that the metric agrees.
  std::string Reported() const {
    constexpr auto kType = server::ConditionType::kUpgradeUnguarded;
    const bool active = member_.server->conditions().HasAny(kType);
    LastGauge gauge;
    guard_->CollectMetrics(&gauge);
    EXPECT_EQ(gauge.value, active ? 1 : 0);
    return active ? server::ConditionName(kType) : "";
  }
  // Takes kubeadm's copy long after the last upgrade. Its generation stands for all of member/.
  std::string StartAndCopy(const UpgradeGuard::Options& options) {
    Start(options);
    EXPECT_THAT(ListAfter(server::kUpgradeProbation), ElementsAre("member"));
    return member_.env.ReadFile(kGeneration).value();
  }
  std::string OpenCopy(const std::string& copy) {
    EXPECT_OK(member_.env.WriteFile(kGeneration, copy));
    return std::string(member_.Open().message());
  }

  server::MemberHarness member_;
  UpgradeGuard* guard_ = nullptr;
};

TEST_F(UpgradeGuardTest, TheEvidenceExpiresAfterOneHour) {
  Start();
  EXPECT_THAT(ListAfter(minutes(58)), ElementsAre("member", StartsWith("upgrade-1-")));
  EXPECT_THAT(ListAfter(minutes(2)), ElementsAre("member"));
}

TEST_F(UpgradeGuardTest, AFailedExpiryIsRetried) {
  Start();
  member_.env.Inject({.path_part = "upgrade-"});
  EXPECT_THAT(ListAfter(server::kUpgradeProbation), ElementsAre("member", StartsWith("upgrade-")));
  EXPECT_EQ(Reported(), "");
  EXPECT_THAT(ListAfter(server::kUpgradeProbation), ElementsAre("member"));
}

TEST_F(UpgradeGuardTest, AMemberServesAndRestartsIfTheEvidenceCannotBeWritten) {
  member_.env.Inject({.and_all_after = true, .path_part = "upgrade-"});
  Start();
  EXPECT_EQ(member_.Put("a", "1"), server::Error::kOk);
  EXPECT_THAT(member_.env.List("/data").value(), ElementsAre("member"));
  Stop();
  member_.env.ClearFaults();
  Start();
  EXPECT_THAT(member_.env.List("/data").value(), ElementsAre("member", StartsWith("upgrade-")));
}

TEST_F(UpgradeGuardTest, AFailedWriteIsReportedUntilARetrySucceeds) {
  member_.env.Inject({.and_all_after = true, .path_part = "GENERATION.tmp"});
  Start();
  EXPECT_THAT(ListAfter(minutes(90)), ElementsAre("member"));
  EXPECT_EQ(Reported(), "upgrade_unguarded");
  member_.env.ClearFaults();
  EXPECT_THAT(ListAfter(UpgradeGuard::kCheckInterval),
              ElementsAre("member", StartsWith("upgrade-")));
  EXPECT_EQ(Reported(), "");
  EXPECT_THAT(ListAfter(server::kUpgradeProbation), ElementsAre("member"));
}

TEST_F(UpgradeGuardTest, AFailureToBlockEtcdLaterIsReportedAndRetried) {
  Start();
  ASSERT_OK(member_.env.CreateDir("/data/member/etcd-original"));
  ASSERT_OK(member_.env.WriteFile("/data/member/snap/db", "bbolt"));
  member_.env.Inject({.and_all_after = true, .path_part = "proxy"});
  ASSERT_OK(server::RemoveEtcdDatabase(member_.env, server::DataPaths::Of(member_.config)));
  EXPECT_THAT(ListAfter(minutes(1)), ElementsAre("member", StartsWith("upgrade-")));
  EXPECT_EQ(Reported(), "upgrade_unguarded");
  member_.env.ClearFaults();
  EXPECT_THAT(ListAfter(minutes(1)), ElementsAre("member", "proxy", StartsWith("upgrade-")));
  EXPECT_EQ(Reported(), "");
}

TEST_F(UpgradeGuardTest, WithoutTheFlagAStartRemovesTheEvidenceAndAStopLeavesNone) {
  for (const bool delay : {false, true}) {
    Start();
    Stop();
    Start({.delay_version_upgrade = delay});
    EXPECT_THAT(member_.env.List("/data").value(), ElementsAre("member"));
    Stop();
    EXPECT_THAT(member_.env.List("/data").value(), ElementsAre("member"));
  }
}

TEST_F(UpgradeGuardTest, WithoutTheFlagAFailedRemovalRaisesNoCondition) {
  Start();
  Stop();
  member_.env.Inject({.and_all_after = true, .path_part = "upgrade-"});
  Start({});
  EXPECT_THAT(ListAfter(minutes(1)), ElementsAre("member", StartsWith("upgrade-")));
  EXPECT_EQ(Reported(), "");
}

TEST_F(UpgradeGuardTest, ACopyIsRefusedEvenIfTheNewPodNeverStarted) {
  const std::string copy = StartAndCopy({.expect_rollback = true});
  Stop();
  EXPECT_THAT(OpenCopy(copy), HasSubstr("was replaced by an older copy"));
}

TEST_F(UpgradeGuardTest, ACopyIsRefusedAfterARestartOfTheSameBuild) {
  const std::string copy = StartAndCopy({.expect_rollback = true});
  member_.Crash();
  Start({.expect_rollback = true});
  member_.Crash();
  EXPECT_THAT(OpenCopy(copy), HasSubstr("was replaced by an older copy"));
}

TEST_F(UpgradeGuardTest, NoClusterIsBootstrappedBesideEvidence) {
  Start({.expect_rollback = true});
  Stop();
  const auto check = [this] { return CheckNoRollbackInProgress(member_.config, member_.env); };
  EXPECT_OK(check());
  ASSERT_OK(member_.env.RemoveAll("/data/member"));
  EXPECT_THAT(std::string(check().message()), HasSubstr("delete upgrade-2-"));
  member_.config.initial_cluster_state = "existing";
  EXPECT_OK(check());
  member_.config.initial_cluster_state = "new";
  ASSERT_OK(member_.env.RemoveAll("/data"));
  EXPECT_OK(check());
}

TEST_F(UpgradeGuardTest, Version36IsKeptForOneHourOnlyOnRequest) {
  const auto version_after = [this](Duration time) {
    ListAfter(time);
    return member_.server->cluster_version();
  };
  Start({});
  ASSERT_EQ(member_.Do(SetVersion36())->error, server::Error::kOk);
  EXPECT_EQ(version_after(server::VersionMonitor::kInterval), "3.7.0");
  Stop();
  Start({.delay_version_upgrade = true});
  ASSERT_EQ(member_.Do(SetVersion36())->error, server::Error::kOk);
  EXPECT_EQ(version_after(server::VersionMonitor::kInterval), "3.6.0");
  EXPECT_EQ(version_after(minutes(59)), "3.6.0");
  EXPECT_EQ(version_after(minutes(1)), "3.7.0");
}

TEST(DelayedVersionRaiseTest, TheDelayBeginsWhenTheLastMemberIsConverted) {
  constexpr Duration kDelay = 5 * server::VersionMonitor::kInterval;
  server::ClusterHarness cluster(3);
  for (size_t i = 0; i < 3; ++i) {
    ASSERT_OK(cluster.Open(i));
    cluster.at(i).DelayVersionRaise(kDelay);
  }
  ASSERT_TRUE(cluster.StepUntil([&] { return cluster.AllReady(); }));
  server::EtcdServer& leader = cluster.at(cluster.leader());
  const std::string follower = server::ClusterHarness::UrlOf((cluster.leader() + 1) % 3);
  cluster.network.releases[follower] = "3.6.11";
  server::TestCall call;
  leader.Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(SetVersion36()),
                 TimePoint::max(), &call);
  ASSERT_TRUE(cluster.StepUntil([&] { return call.done(); }));
  // The first two conversions are rolled back.
  for (int attempt = 0; attempt < 3; ++attempt) {
    cluster.network.releases[follower] = "3.6.11";
    cluster.StepFor(2 * server::VersionMonitor::kInterval);
    cluster.network.releases.clear();
    cluster.StepFor(kDelay - server::VersionMonitor::kInterval);
    EXPECT_EQ(leader.cluster_version(), "3.6.0") << attempt;
  }
  cluster.StepFor(3 * server::VersionMonitor::kInterval);
  EXPECT_EQ(leader.cluster_version(), "3.7.0");
}

}  // namespace
}  // namespace kvorum
