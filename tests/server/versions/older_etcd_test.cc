// A cluster in which one member reports an older etcd release. tests/compat/cluster has the same
// cases with real etcd, and those that need entries which only etcd proposes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "base/strings.h"
#include "server/apply/older_requests.h"
#include "server/auth/older_checks.h"
#include "tests/server/apply/applier_fixture.h"
#include "tests/server/cluster_harness.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/proto_text.h"

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;

constexpr char kOlderReport[] = "applied an entry that etcd applies differently";
constexpr char kPutOfA[] = "success { request_put { key: 'a' } }";
constexpr char kNestedPutOfA[] =
    "txn { success { request_txn { success { request_put { key: 'a' } } } } }";

class OlderEtcdTest : public ::testing::Test {
 protected:
  // User u may read and write the key a, and only write the key w.
  void Start(const std::string& release) {
    // Founders do not start beside an unsupported release.
    const bool supported = !RefuseRelease(ParseServerVersion(release).value());
    cluster_.network.releases[ClusterHarness::UrlOf(2)] = supported ? release : "3.5.0";
    cluster_.OpenAndWaitReady();
    cluster_.network.releases[ClusterHarness::UrlOf(2)] = release;
    leader_ = cluster_.leader();
    // The leader knows only its own true version.
    const std::string version = release.substr(0, release.rfind('.')) + ".0";
    if (leader_ == 2) MoveLeaderToFirstMember();
    ASSERT_EQ(Propose("cluster_version_set { ver: '" + version + "' }"), Error::kOk);
    for (const char* text :
         {"auth_user_add { name: 'root' }", "auth_user_grant_role { user: 'root' role: 'root' }",
          "auth_user_add { name: 'u' }", "auth_role_add { name: 'r' }",
          "auth_user_grant_role { user: 'u' role: 'r' }",
          "auth_role_grant_permission { name: 'r' perm { permType: READWRITE key: 'a' } }",
          "auth_role_grant_permission { name: 'r' perm { permType: WRITE key: 'w' } }",
          "auth_enable { }"}) {
      ASSERT_EQ(Propose(text), Error::kOk) << text;
    }
  }
  void MoveLeaderToFirstMember() {
    TestWait moved;
    leader().MoveLeader(cluster_.IdOf(0), cluster_.clock.Now() + std::chrono::seconds(9), &moved);
    ASSERT_TRUE(cluster_.StepUntil([&] { return moved.done(); }));
    leader_ = 0;
  }
  EtcdServer& leader() { return cluster_.at(leader_); }
  etcdserverpb::InternalRaftRequest Signed(const std::string& user, const std::string& text) {
    return Request(StrCat("header { username: '", user,
                          "' auth_revision: ", leader().auth().revision(), " } ", text));
  }
  Error Propose(const std::string& text, const std::string& user = "root") {
    TestCall call;
    leader().Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(Signed(user, text)),
                     TimePoint::max(), &call);
    EXPECT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    return call.error;
  }
  // Proposes a request that must fail with `expected`, and returns the server log.
  std::string LogOfFailure(const std::string& text, const std::string& user, Error expected) {
    return LogOf([&] {
      EXPECT_EQ(Propose(text, user), expected) << text;
      cluster_.StepFor(std::chrono::seconds(1));
    });
  }
  void SetAlarm(const std::string& action, const std::string& type) {
    ASSERT_EQ(Propose(StrCat("alarm { action: ", action, " alarm: ", type, " memberID: 1 }")),
              Error::kOk);
  }
  // Steps the first two members for a while, and returns the server log. Neither may propose.
  std::string LogOfWaitingFounders() {
    std::string log = LogOf([&] { cluster_.StepFor(std::chrono::seconds(10)); });
    for (const size_t node : {size_t{0}, size_t{1}}) {
      const Membership& membership = cluster_.at(node).state().membership();
      EXPECT_THAT(membership.Find(membership.self()).value().client_urls, testing::IsEmpty());
      EXPECT_EQ(membership.cluster_version(), "");
    }
    return log;
  }
  // Adds a fourth member as a learner, and starts it.
  Status Join() {
    EXPECT_EQ(cluster_.Change(leader_, {.kind = MemberChange::Kind::kAddLearner,
                                        .id = kLearner,
                                        .peer_urls = {ClusterHarness::UrlOf(3)}}),
              Error::kOk);
    cluster_.StepFor(std::chrono::seconds(1));
    const std::string members = StrCat(cluster_.nodes[0]->config.initial_cluster, ",",
                                       ClusterHarness::NameOf(3), "=", ClusterHarness::UrlOf(3));
    return cluster_.Open(cluster_.AddNode(members, "existing"));
  }
  void SetUp() override {
    cluster_.Configure([](Config* config) { config->strict_reconfig_check = false; });
  }

  static constexpr MemberId kLearner{0x44};
  ClusterHarness cluster_{3};
  size_t leader_ = 0;
};

TEST_F(OlderEtcdTest, DeniedTxnsAreClassifiedAndRewritten) {
  Start("3.6.8");
  const std::string put = kPutOfA;
  const std::pair<std::string, std::optional<ReleaseDifference>> cases[] = {
      {"success { request_put { key: 'w' prev_kv: true } }", ReleaseDifference::kPutInTxn},
      {"failure { request_txn { success { request_put { key: 'w' prev_kv: true } } } }",
       ReleaseDifference::kPutInTxn},
      {"success { request_txn { success { request_put { key: 'x' } } } }",
       ReleaseDifference::kNestedTxn},
      {put + "failure { request_range { key: 'x' } }", ReleaseDifference::kRangeInTxn},
      {put + "compare { key: 'x' }", std::nullopt},
      {"success { request_delete_range { key: 'w' prev_kv: true } }", std::nullopt},
      {"success { request_txn { compare { key: 'x' } } }", std::nullopt}};
  ReplicatedState& state = leader().state();
  for (const auto& [ops, difference] : cases) {
    const std::string txn = "txn { " + ops + " }";
    auto request = Signed("u", txn);
    EXPECT_EQ(FindReleaseDifference(request, Error::kPermissionDenied, state), difference) << ops;
    EXPECT_EQ(ScreenForOlderEtcd(&request, state).rewritten, difference.has_value()) << ops;
    EXPECT_EQ(FindReleaseDifference(request, Error::kPermissionDenied, state), std::nullopt) << ops;
    EXPECT_THAT(LogOfFailure(txn, "u", Error::kPermissionDenied),
                testing::Not(HasSubstr(kOlderReport)));
  }
  EXPECT_EQ(Propose("txn { " + put + " }", "u"), Error::kOk);
  EXPECT_EQ(UsageOf(state.auth()).write_only_user, "u");
}

TEST_F(OlderEtcdTest, NothingIsRewrittenAtTheCurrentVersion) {
  Start("3.7.0");
  auto request = Signed("u", "txn { success { request_put { key: 'w' prev_kv: true } } }");
  EXPECT_FALSE(ScreenForOlderEtcd(&request, leader().state()).rewritten);
  EXPECT_FALSE(FindReleaseDifference(request, Error::kPermissionDenied, leader().state()));
}

TEST_F(OlderEtcdTest, AnUnreadableRangeIsRewrittenOrReportedWhileEtcdIsAMember) {
  Start("3.5.16");
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Propose("put { key: 'a' }"), Error::kOk);
  ASSERT_EQ(Propose("compaction { revision: 3 }"), Error::kOk);
  const auto txn = [](int revision) {
    return StrCat("txn { ", kPutOfA, " success { request_range { key: 'a' revision: ", revision,
                  " } } }");
  };
  EXPECT_THAT(LogOfFailure(txn(2), "root", Error::kCompacted),
              testing::Not(HasSubstr(kOlderReport)));
  EXPECT_THAT(LogOfFailure(txn(99), "root", Error::kFutureRevision),
              testing::AllOf(HasSubstr(kOlderReport), HasSubstr("etcd 3.5.16 checks")));
  cluster_.network.releases.clear();
  EXPECT_THAT(LogOfFailure(txn(99), "root", Error::kFutureRevision),
              testing::Not(HasSubstr(kOlderReport)));
}

TEST_F(OlderEtcdTest, ADeniedRequestIsNotProposedDuringAnAlarm) {
  Start("3.5.16");
  ASSERT_EQ(Propose("alarm { action: ACTIVATE alarm: NOSPACE memberID: 1 }"), Error::kOk);
  const Index before = leader().applied();
  EXPECT_EQ(Propose("delete_range { key: 'x' }", "u"), Error::kPermissionDenied);
  EXPECT_EQ(Propose("auth_disable { }", "u"), Error::kPermissionDenied);
  EXPECT_EQ(leader().applied(), before);
  EXPECT_EQ(FindReleaseDifference(Signed("u", "auth_disable { }"), Error::kPermissionDenied,
                                  leader().state()),
            ReleaseDifference::kPermissionsInAlarm);
  EXPECT_EQ(Propose("delete_range { key: 'a' }", "u"), Error::kOk);
}

TEST_F(OlderEtcdTest, ANestedPutIsReplacedDuringTheNoSpaceAlarm) {
  Start("3.6.13");
  auto request = Signed("u", kNestedPutOfA);
  EXPECT_FALSE(ScreenForOlderEtcd(&request, leader().state()).rewritten);
  SetAlarm("ACTIVATE", "NOSPACE");
  EXPECT_THAT(LogOfFailure(kNestedPutOfA, "u", Error::kNoSpace),
              testing::Not(HasSubstr(kOlderReport)));
  EXPECT_EQ(Propose("txn { success { request_txn { success { request_delete_range { key: 'a' } } "
                    "} } }"),
            Error::kOk);

  // The replacement has a top-level put, which also fails if the alarm is disarmed first.
  ASSERT_TRUE(ScreenForOlderEtcd(&request, leader().state()).rewritten);
  ASSERT_TRUE(request.txn().success(0).has_request_put());
  SetAlarm("DEACTIVATE", "NOSPACE");
  EXPECT_EQ(Propose("txn { " + ProtoText(request.txn()) + " }"), Error::kKeyNotFound);
}

TEST_F(OlderEtcdTest, ANestedPutDuringTheNoSpaceAlarmIsReportedBeside370) {
  Start("3.7.0");
  SetAlarm("ACTIVATE", "NOSPACE");
  EXPECT_THAT(LogOfFailure(kNestedPutOfA, "u", Error::kNoSpace),
              HasSubstr("etcd 3.7.0 applies the puts of a nested txn"));
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.7.1";
  EXPECT_THAT(LogOfFailure(kNestedPutOfA, "u", Error::kNoSpace),
              testing::Not(HasSubstr(kOlderReport)));
}

TEST_F(OlderEtcdTest, AnAlarmThatEtcd35NoLongerEnforcesIsReported) {
  Start("3.5.37");
  const auto reported = [&](const std::string& text, Error error) {
    return LogOfFailure(text, "root", error).find("stops enforcing an alarm") != std::string::npos;
  };
  const std::string put = "put { key: 'a' }";
  const std::string erase = "delete_range { key: 'a' }";
  SetAlarm("ACTIVATE", "CORRUPT");
  EXPECT_FALSE(reported(erase, Error::kCorrupt));
  SetAlarm("ACTIVATE", "NOSPACE");
  EXPECT_FALSE(reported(put, Error::kCorrupt));
  EXPECT_TRUE(reported(erase, Error::kCorrupt));
  SetAlarm("DEACTIVATE", "CORRUPT");
  EXPECT_TRUE(reported(put, Error::kNoSpace));
  SetAlarm("DEACTIVATE", "NOSPACE");
  SetAlarm("ACTIVATE", "NOSPACE");
  EXPECT_FALSE(reported(put, Error::kNoSpace));
}

TEST_F(OlderEtcdTest, ADifferenceInRolesRaisesACondition) {
  Start("3.5.8");
  const std::string grant =
      "auth_role_grant_permission { name: 'r' perm { key: 'b' range_end: 'a' } }";
  LogOfFailure(grant, "root", Error::kInvalidAuthManagement);
  EXPECT_FALSE(leader().conditions().HasAny(ConditionType::kStateDiverged));
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.5.7";
  LogOfFailure(grant, "root", Error::kInvalidAuthManagement);
  EXPECT_TRUE(leader().conditions().HasAny(ConditionType::kStateDiverged));
}

TEST_F(OlderEtcdTest, TheUpdateOfALearnerKeepsItsFlag) {
  Start("3.6.11");
  ASSERT_OK(Join());
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  const std::string log = LogOf([&] {
    EXPECT_EQ(cluster_.Change(leader_, {.kind = MemberChange::Kind::kUpdate,
                                        .id = kLearner,
                                        .peer_urls = {ClusterHarness::UrlOf(3)}}),
              Error::kOk);
    cluster_.StepFor(std::chrono::seconds(1));
  });
  EXPECT_THAT(log, testing::Not(HasSubstr(kOlderReport)));

  // The same change as an etcd leader would append it.
  raftpb::ConfChange update;
  update.set_type(raftpb::ConfChangeUpdateNode);
  update.set_node_id(kLearner.value());
  update.set_context(EncodeMemberJson({.id = kLearner, .peer_urls = {ClusterHarness::UrlOf(3)}}));
  OlderEntries entries(leader().state(), [] {});
  entries.OnMemberChanged(Index(9), update);
  EXPECT_EQ(entries.first_finding().value().difference, ReleaseDifference::kLearnerUpdate);
}

TEST_F(OlderEtcdTest, AMemberThatHasJoinedIsNotRefusedAfterACrash) {
  Start("3.6.11");
  ASSERT_OK(Join());
  ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  ASSERT_EQ(Propose("put { key: 'a' }"), Error::kOk);
  cluster_.Crash(3);
  // A new member would refuse this release, because user u has a write-only permission.
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.6.8";
  ASSERT_OK(cluster_.Open(3));
  EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
}

TEST_F(OlderEtcdTest, AnInterruptedJoinContinuesInAClusterWithoutV2Store) {
  Start("3.7.0");
  ASSERT_OK(Join());
  constexpr char kMarker[] = "/data/member/REFUSED";
  ASSERT_OK(cluster_.nodes[3]->env.WriteFile(kMarker, ""));
  EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
  EXPECT_FALSE(cluster_.nodes[3]->env.Exists(kMarker));
}

TEST_F(OlderEtcdTest, Version35IsHeldUntilTheOperatorEndsIt) {
  Start("3.5.16");
  EXPECT_EQ(Propose("cluster_version_set { }"), Error::kUnhealthy);
  cluster_.network.releases.clear();
  cluster_.StepFor(3 * VersionMonitor::kInterval);
  EXPECT_EQ(leader().cluster_version(), "3.5.0");
  const auto has_database = [&] { return cluster_.nodes[0]->env.Exists("/data/member/snap/db"); };
  EXPECT_TRUE(cluster_.StepUntil(has_database));
  cluster_.network.Cut(cluster_.IdOf(2));
  EXPECT_EQ(Propose("cluster_version_set { }"), Error::kUnhealthy);
  cluster_.network.Heal(cluster_.IdOf(2));
  EXPECT_EQ(Propose("cluster_version_set { }"), Error::kOk);
  EXPECT_EQ(leader().cluster_version(), "3.7.0");
  EXPECT_TRUE(cluster_.StepUntil([&] { return !has_database(); }));
}

TEST(OlderEtcdEntryTest, ANameThatIsNotUtf8IsParsed) {
  authpb::User user;
  user.set_name("u");
  user.add_roles("caf\xe9");
  user.add_roles("r");
  user.mutable_options()->set_no_password(true);
  authpb::User parsed;
  ASSERT_TRUE(ParseLeniently(user.SerializeAsString(), &parsed));
  EXPECT_EQ(parsed.SerializeAsString(), user.SerializeAsString());
}

TEST_F(OlderEtcdTest, AFounderDoesNotStartBesideAnUnsupportedRelease) {
  ASSERT_OK(cluster_.Open(2));
  cluster_.StepFor(std::chrono::seconds(1));
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.4.23";
  EXPECT_THAT(std::string(cluster_.Open(0).message()), HasSubstr("convert them in place"));
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.8.0";
  EXPECT_THAT(std::string(cluster_.Open(0).message()), HasSubstr("downgrade every member"));
}

TEST_F(OlderEtcdTest, AFounderProposesNothingWhileAMemberMayBeUnsupported) {
  ASSERT_OK(cluster_.Open(0));
  ASSERT_OK(cluster_.Open(1));
  // Each of the two members finds that the other runs `release`.
  const auto log_beside = [&](const std::string& release) {
    cluster_.network.releases = {{ClusterHarness::UrlOf(0), release},
                                 {ClusterHarness::UrlOf(1), release}};
    return LogOfWaitingFounders();
  };
  EXPECT_THAT(log_beside("3.4.23"), HasSubstr("convert them in place"));
  EXPECT_NE(cluster_.leader(), kNobody);
  EXPECT_THAT(log_beside("3.8.0"), HasSubstr("downgrade every member"));
  EXPECT_THAT(log_beside("3.5.16"), HasSubstr("is unreachable and may run etcd 3.4"));
  ASSERT_OK(cluster_.Open(2));
  EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
}

TEST_F(OlderEtcdTest, AFounderDoesNotWaitForAnUnreachableMemberWithoutEtcd35) {
  cluster_.network.releases[ClusterHarness::UrlOf(1)] = "3.6.8";
  ASSERT_OK(cluster_.Open(0));
  ASSERT_OK(cluster_.Open(1));
  EXPECT_TRUE(cluster_.StepUntil([&] { return cluster_.AllReady(); }));
}

TEST_F(OlderEtcdTest, ANewerReleaseIsNotJoined) {
  Start("3.7.0");
  cluster_.network.releases[ClusterHarness::UrlOf(2)] = "3.8.0";
  EXPECT_THAT(std::string(Join().message()), HasSubstr("downgrade every member to etcd 3.7"));
}

TEST_F(OlderEtcdTest, AClusterAt34IsNotJoinedWhileAMemberIsUnreachable) {
  Start("3.4.23");
  cluster_.Stop(2);
  EXPECT_THAT(std::string(Join().message()), HasSubstr("the cluster version is 3.4"));
}

}  // namespace
}  // namespace kvorum::server
