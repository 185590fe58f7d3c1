#include "features/health/diagnosis.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cctype>
#include <fstream>
#include <string>

#include "features/health/time_text.h"
#include "tests/features/health/views.h"

namespace kvorum::health {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Returns true if `page`, such as "docs/tls.md#unusable-files", names an existing heading.
bool PageExists(const std::string& page) {
  const size_t hash = page.find('#');
  std::ifstream file(KVORUM_SOURCE_DIR "/" + page.substr(0, hash));
  if (hash == std::string::npos) return file.good();
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with("##")) continue;
    std::erase(line, '.');
    for (char& c : line) c = c == ' ' ? '-' : static_cast<char>(std::tolower(c));
    if (line.substr(line.find('-') + 1) == page.substr(hash + 1)) return true;
  }
  return false;
}

class DiagnosisTest : public ::testing::Test {
 protected:
  // Diagnoses `view_`, and returns the codes with "!!" for critical ones and "!" for warnings.
  std::string Codes() {
    findings_ = Diagnose(view_);
    std::string codes;
    for (const Finding& finding : findings_) {
      EXPECT_TRUE(finding.summary.ends_with('.') && finding.remedy.ends_with('.')) << finding.code;
      EXPECT_TRUE(PageExists(finding.page)) << finding.page;
      StrAppend(&codes, codes.empty() ? "" : " ", finding.code,
                std::string(static_cast<size_t>(finding.severity), '!'));
    }
    return codes;
  }
  // Diagnoses `view_`, and returns the remedy of the first finding with this code.
  std::string RemedyOf(std::string_view code) {
    const std::string codes = Codes();
    for (const Finding& finding : findings_) {
      if (finding.code == code) return finding.remedy;
    }
    ADD_FAILURE() << "no " << code << " among " << codes;
    return "";
  }
  void LoseQuorum() {
    for (size_t i = 1; i < view_.members.size(); ++i) MakeUnreachable(&view_.members[i]);
    state(0).leader = MemberId();
  }
  MemberState& state(size_t i) { return *view_.members[i].state; }
  void AddCertificate(size_t i, int64_t seconds_left, bool is_ca = false) {
    state(i).certificates.push_back({.flag = is_ca ? "trusted-ca-file" : "cert-file",
                                     .subject = "CN=x",
                                     .not_after = kNow + seconds_left,
                                     .is_ca = is_ca});
  }

  ClusterView view_ = HealthyView();
  Findings findings_;
};

TEST_F(DiagnosisTest, ComparesOnlyTheSettingsThatMembersReport) {
  state(0).shared_settings = {{"max-txn-ops", "128"}, {"peer-crl-file", "none"}};
  state(1).shared_settings = {{"max-txn-ops", "128"}, {"of-a-later-release", "1"}};
  EXPECT_EQ(Codes(), "");
  state(2).shared_settings = {{"max-txn-ops", "`9`"}, {"peer-crl-file", "1 entry"}};
  ASSERT_EQ(Codes(), "settings-differ! trust-differs!");
  EXPECT_THAT(findings_[0].summary,
              EndsWith("--max-txn-ops: 128 on members m1 and m2; '9' on member m3."));
}

TEST_F(DiagnosisTest, SettingsThatMayDifferOnPurposeAreNotices) {
  state(0).shared_settings = {{"election-timeout", "1000"}, {"peer-cert-allowed-cn", "digest 1"}};
  state(1).shared_settings = {{"election-timeout", "2000"}, {"peer-cert-allowed-cn", "digest 2"}};
  EXPECT_EQ(Codes(), "settings-differ settings-differ");
  state(2).shared_settings = {{"peer-cert-allowed-cn", "none"}};
  EXPECT_EQ(Codes(), "settings-differ! settings-differ");
}

TEST_F(DiagnosisTest, MemoryLimitsMayFollowTheHost) {
  const auto codes = [&](const char* one, const char* other) {
    state(0).shared_settings["memory-limit-bytes"] = one;
    state(1).shared_settings["memory-limit-bytes"] = other;
    return Codes();
  };
  EXPECT_EQ(codes("1000", "900 from the cgroup"), "");
  EXPECT_EQ(codes("1000", "899 from the cgroup"), "settings-differ!");
  EXPECT_EQ(codes("0", "1000"), "settings-differ!");
  EXPECT_EQ(codes("0", "1000 from the cgroup"), "settings-differ");
}

TEST_F(DiagnosisTest, AMemberThatRespondsIsNeverToBeReplaced) {
  for (size_t i = 0; i < 3; ++i) state(i).auto_join = true;
  Member& member = view_.members[2];
  MakeUnreachable(&member);
  ASSERT_THAT(RemedyOf("member-unreachable"), HasSubstr("empty data directory"));
  member.failures.push_back({.endpoint = "relay"});
  for (const char* const cause :
       {"the server's certificate is not valid for this host name", "etcdserver: request timed out",
        "the server closed the connection; it may not use TLS",
        "member a3 did not respond at https://m3:2380: remote error: tls: bad certificate",
        "member a3 runs etcd or an earlier release of kvorum"}) {
    member.failures[1].cause = cause;
    EXPECT_THAT(RemedyOf("member-unreachable"), Not(HasSubstr("data"))) << cause;
  }
  for (const auto& [cause, remedy] : {std::pair("user name is empty", "--client-cert-auth"),
                                      std::pair("invalid auth token", "--auth-token"),
                                      std::pair("permission denied", "root role")}) {
    member.failures[1].cause = StrCat("etcdserver: ", cause);
    EXPECT_EQ(Codes(), "member-refuses!");
    EXPECT_THAT(RemedyOf("member-refuses"), HasSubstr(remedy));
  }
}

TEST_F(DiagnosisTest, ARefusalHasItsRemedyAtAnEndpointAndBesideTheRelay) {
  view_.failed_endpoints = {{.endpoint = "a:1", .cause = "etcdserver: user name is empty"}};
  view_.members[1].failures = {
      {.endpoint = "b:1", .cause = "the server's certificate has expired"}};
  EXPECT_THAT(RemedyOf("endpoint-failed"), HasSubstr("--client-cert-auth"));
  EXPECT_THAT(RemedyOf("member-relayed"), HasSubstr("certificates"));
}

TEST_F(DiagnosisTest, HealthyClustersHaveNoFinding) {
  for (const uint64_t size : {1, 3, 5}) {
    view_ = HealthyView(size);
    EXPECT_EQ(Codes(), "");
    EXPECT_EQ(WorstOf(findings_), Severity::kNotice);
  }
}

TEST_F(DiagnosisTest, AMemberThatRespondsWithoutItsStateRaisesNoAlarm) {
  for (const int i : {0, 1}) {
    MakeUnreachable(&view_.members[i]);
    view_.members[i].failures.push_back({.cause = "it runs etcd", .running = true});
  }
  ASSERT_EQ(Codes(), "member-incomplete member-incomplete");
  EXPECT_THAT(findings_[0].summary, HasSubstr("m1 is running, but was not examined: it runs etcd"));

  MakeUnreachable(&view_.members[1]);
  EXPECT_EQ(Codes(), "member-unreachable! quorum-at-risk! member-incomplete");
  view_.members[2].state->leader = MemberId();
  EXPECT_EQ(Codes(), "no-quorum!! member-unreachable! member-incomplete");
}

TEST_F(DiagnosisTest, AFailedUrlOfARelayedMemberIsANotice) {
  view_.members[1].failures.push_back({.endpoint = "http://m2:2379", .cause = "refused"});
  ASSERT_EQ(Codes(), "member-relayed");
  EXPECT_THAT(findings_[0].summary, HasSubstr("another member (http://m2:2379: refused)"));
}

TEST_F(DiagnosisTest, AFailedUrlThatNoTunnelExplainsIsAWarning) {
  view_.members[1].failures.push_back({.cause = "refused", .affects_clients = true});
  EXPECT_EQ(Codes(), "member-relayed!");
}

TEST_F(DiagnosisTest, OneMissingMemberOfThreeLeavesNoTolerance) {
  MakeUnreachable(&view_.members[2]);
  ASSERT_EQ(Codes(), "member-unreachable! quorum-at-risk!");
  EXPECT_THAT(findings_[0].summary,
              HasSubstr("m3 cannot be reached from this host (http://m3:2379: "
                        "connection refused)"));
  EXPECT_THAT(findings_[0].remedy, Not(HasSubstr("--auto-join")));
  state(0).auto_join = true;
  EXPECT_THAT(RemedyOf("member-unreachable"), Not(HasSubstr("--auto-join")));
  state(1).auto_join = true;
  Codes();
  EXPECT_THAT(findings_[0].remedy, HasSubstr("--auto-join"));
  for (const Finding& finding : findings_) {
    EXPECT_EQ(finding.page, "docs/health.md#a-member-is-down") << finding.code;
  }
}

TEST_F(DiagnosisTest, AMissingMemberIsNotToBeReplacedWhileADirectoryHasChanged) {
  MakeUnreachable(&view_.members[2]);
  state(0).auto_join = state(1).auto_join = true;
  state(0).conditions = {{.type = "directory_changed", .members = {view_.members[2].id}}};
  ASSERT_EQ(Codes(), "directory-changed!! member-unreachable! quorum-at-risk!");
  EXPECT_THAT(findings_[1].remedy, HasSubstr("Do not replace it"));
  EXPECT_THAT(findings_[1].remedy, Not(HasSubstr("empty data directory")));
}

TEST_F(DiagnosisTest, OneMissingMemberOfFiveLeavesTolerance) {
  view_ = HealthyView(5);
  MakeUnreachable(&view_.members[2]);
  EXPECT_EQ(Codes(), "member-unreachable!");
}

TEST_F(DiagnosisTest, AnUnreachableMajorityIsNoQuorumLossWhileReadsSucceed) {
  MakeUnreachable(&view_.members[1]);
  MakeUnreachable(&view_.members[2]);
  ASSERT_EQ(Codes(), "member-unreachable! member-unreachable!");
  EXPECT_THAT(findings_[0].remedy, HasSubstr("The cluster has a quorum"));
}

TEST_F(DiagnosisTest, QuorumLossComesFirstAndSuggestsNoReplacement) {
  MakeUnreachable(&view_.members[1]);
  MakeUnreachable(&view_.members[2]);
  state(0).leader = MemberId();
  ASSERT_EQ(Codes(), "no-quorum!! member-unreachable! member-unreachable!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("needs 2 of its 3 voting members, and 1 responds."));
  EXPECT_THAT(findings_[1].remedy, Not(HasSubstr("replace")));
  EXPECT_EQ(WorstOf(findings_), Severity::kCritical);
  EXPECT_EQ(findings_[0].page, "docs/quorum-loss.md#start-the-stopped-members");
  state(0).auto_join = true;
  Codes();
  EXPECT_EQ(findings_[0].page, "docs/quorum-loss.md#start-the-stopped-members");
}

TEST_F(DiagnosisTest, ALeaderThatCannotServeReadsIsNoQuorum) {
  for (size_t i = 0; i < 3; ++i) state(i).read_error = "timeout";
  ASSERT_EQ(Codes(), "no-quorum!!");
  EXPECT_THAT(findings_[0].remedy, Not(HasSubstr("backup")));
}

TEST_F(DiagnosisTest, QuorumLossWithoutALogin) {
  view_ = {.failed_endpoints = {{.endpoint = "a:1", .cause = "no leader", .leaderless = true}}};
  ASSERT_EQ(Codes(), "no-quorum!! endpoint-failed");
  EXPECT_THAT(findings_[0].summary, HasSubstr("a login needs a quorum"));
  EXPECT_THAT(findings_[1].remedy, Not(HasSubstr("delete")));
}

TEST_F(DiagnosisTest, IsolatedMember) {
  state(2).leader = MemberId();
  EXPECT_EQ(Codes(), "member-isolated! quorum-at-risk!");
  MakeUnreachable(&view_.members[2]);
  view_.members[2].failures[0].leaderless = true;
  EXPECT_EQ(Codes(), "member-isolated! quorum-at-risk!");
}

TEST_F(DiagnosisTest, LagAndFailedReads) {
  state(1).applied = view_.committed - 5000;
  state(2).applied = view_.committed + 9000;
  EXPECT_EQ(Codes(), "");
  state(1).applied = view_.committed - 5001;
  EXPECT_EQ(Codes(), "member-lagging!");
  state(2).read_error = "timeout";
  EXPECT_EQ(Codes(), "member-lagging! member-not-serving! quorum-at-risk!");
}

TEST_F(DiagnosisTest, UnstartedMembersCountTowardsTheQuorumUnlessTheyAreLearners) {
  view_.members.push_back({.id = MemberId(0xb4), .peer_urls = {"http://m4:2380"}});
  ASSERT_EQ(Codes(), "member-unstarted! quorum-at-risk! even-voters");
  EXPECT_THAT(findings_[0].remedy, HasSubstr("`etcdctl member remove b4`"));
  view_.members.back().is_learner = true;
  EXPECT_EQ(Codes(), "member-unstarted!");
}

TEST_F(DiagnosisTest, WithoutAQuorumAnUnstartedMemberCanOnlyBeStarted) {
  view_ = HealthyView(1);
  view_.members.push_back({.id = MemberId(0xb2), .peer_urls = {"http://a:1", "http://`b`:1"}});
  state(0).leader = MemberId();
  const std::string remedy = RemedyOf("member-unstarted");
  EXPECT_THAT(remedy, HasSubstr("=m1=http://m1:2380,NAME=http://a:1,NAME=http://'b':1 "));
  EXPECT_THAT(remedy, Not(HasSubstr("`")));
}

TEST_F(DiagnosisTest, ALostDirectoryOfAMajorityAllowsNoMembershipChange) {
  view_ = HealthyView(5);
  for (const size_t i : {0, 1, 2}) state(i).conditions = {{.type = "directory_lost"}};
  MakeUnreachable(&view_.members[4]);
  view_.members.push_back({.id = MemberId(0xb6)});
  EXPECT_THAT(RemedyOf("member-unreachable"), Not(HasSubstr("replace")));
  EXPECT_THAT(RemedyOf("member-unstarted"), Not(HasSubstr("member remove")));
  EXPECT_THAT(Codes(), Not(HasSubstr("even-voters")));
}

TEST_F(DiagnosisTest, ASurvivorThatRunsEtcdIsRecoveredByHand) {
  LoseQuorum();
  EXPECT_THAT(RemedyOf("no-quorum"), HasSubstr("`kvorumutl recover-quorum --data-dir DIR`"));
  state(0).program = Program::kEtcd;
  EXPECT_THAT(RemedyOf("no-quorum"), Not(HasSubstr("recover-quorum")));
}

TEST_F(DiagnosisTest, ARemedyNamesTheFindingThatMustBeResolvedFirst) {
  view_.alarms = {{MemberId(0xa1), "NOSPACE"}};
  state(0).conditions = {{.type = "setting_ineffective"}};
  EXPECT_THAT(RemedyOf("alarm-nospace"), StartsWith("Raise"));
  EXPECT_THAT(RemedyOf("setting-ineffective"), EndsWith("and restart the member."));

  MakeUnreachable(&view_.members[2]);
  EXPECT_THAT(RemedyOf("alarm-nospace"), HasSubstr("fails for each member that it cannot reach"));
  EXPECT_THAT(RemedyOf("setting-ineffective"), EndsWith("bring the other voters back."));
  state(0).conditions.push_back({.type = "tls_reload_failing"});
  EXPECT_THAT(RemedyOf("setting-ineffective"), EndsWith("repair the TLS file."));
  view_.alarms.push_back({MemberId(0xa2), "CORRUPT"});
  EXPECT_THAT(RemedyOf("alarm-nospace"), StartsWith("First resolve the CORRUPT alarm. Raise"));

  LoseQuorum();
  EXPECT_THAT(RemedyOf("alarm-nospace"), StartsWith("First restore the quorum. Raise"));
  EXPECT_THAT(RemedyOf("alarm-corrupt"), StartsWith("First restore the quorum. Compare"));
  EXPECT_THAT(RemedyOf("setting-ineffective"), EndsWith("restore the quorum."));
  EXPECT_THAT(RemedyOf("tls-reload-failing"), Not(HasSubstr("quorum")));
}

TEST_F(DiagnosisTest, AMemberIsReplacedOnlyIfOthersHaveAQuorum) {
  for (const char* const type : {"directory_lost", "disk_failing"}) {
    const std::string_view code = FaultOfCondition(type).code;
    view_ = HealthyView();
    state(0).conditions = {{.type = type}};
    EXPECT_THAT(RemedyOf(code), EndsWith(", replace the member."));
    LoseQuorum();
    EXPECT_THAT(RemedyOf(code), HasSubstr("only once the other voters have a quorum"));

    view_ = HealthyView(2);
    view_.members[1].is_learner = true;
    state(0).conditions = {{.type = type}};
    EXPECT_THAT(RemedyOf(code), EndsWith("the only voter cannot be replaced."));
    std::swap(state(0).conditions, state(1).conditions);
    EXPECT_THAT(RemedyOf(code), EndsWith(", replace the member."));
  }
  view_ = HealthyView(1);
  view_.alarms = {{MemberId(0xa2), "CORRUPT"}};
  EXPECT_THAT(RemedyOf("alarm-corrupt"), Not(HasSubstr("replace")));
}

TEST_F(DiagnosisTest, ALearnerWithAFullDiskIsNotToBePromoted) {
  view_ = HealthyView(2);
  view_.members[1].is_learner = true;
  state(1).errors = {"etcdserver: no space left"};
  EXPECT_THAT(RemedyOf("learner"), StartsWith("Do not promote"));
}

TEST_F(DiagnosisTest, TwoVotersAreAWarningEvenWithALearner) {
  view_.members[2].is_learner = true;
  EXPECT_EQ(Codes(), "even-voters! learner");
  EXPECT_THAT(RemedyOf("even-voters"), StartsWith("Add a learner"));
  for (size_t i = 0; i < 3; ++i) state(i).auto_join = true;
  EXPECT_THAT(RemedyOf("even-voters"), StartsWith("Start another host"));
  view_ = HealthyView(4);
  EXPECT_EQ(Codes(), "even-voters");
}

TEST_F(DiagnosisTest, MembersWithDiskFaultsDoNotCountTowardsTheQuorum) {
  const Condition stall = {.type = "disk_stalled", .detail = "A write to `x` is blocked."};
  state(1).conditions = {stall, stall};
  state(1).read_error = "timeout";
  ASSERT_EQ(Codes(), "disk-stalled!! quorum-at-risk!");
  EXPECT_EQ(findings_[0].summary, "A disk of member m2 has stalled. A write to 'x' is blocked.");
  state(2).conditions = {{.type = "directory_lost"}};
  ASSERT_EQ(Codes(), "disk-stalled!! directory-lost!! no-quorum!!");
  EXPECT_THAT(findings_[2].remedy, Not(HasSubstr("backup")));
}

TEST_F(DiagnosisTest, MembersThatBootstrappedEmptyOutvoteNobody) {
  const Condition empty = {.type = "directory_changed", .subject = "quarantine"};
  const Condition blame = {.type = "state_diverged", .members = {MemberId(0xa3)}};
  state(0).conditions = state(1).conditions = {empty, blame};
  EXPECT_EQ(Codes(), "directory-changed!! directory-changed!!");
  EXPECT_THAT(RemedyOf("directory-changed"), Not(HasSubstr("either side")));

  view_ = HealthyView(5);
  state(0).conditions = {empty, blame};
  EXPECT_EQ(Codes(), "directory-changed!! state-diverged!!") << "the others are a majority";
}

TEST_F(DiagnosisTest, AFaultThatSeveralMembersReportIsOneFinding) {
  for (size_t i = 0; i < 3; ++i) {
    state(i).conditions = {
        {.type = "state_diverged", .members = {MemberId(0xa3)}, .detail = std::to_string(i)},
        {.type = "duplicate_member", .members = {MemberId(0xa2)}}};
  }
  ASSERT_EQ(Codes(), "state-diverged!! duplicate-member!!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("member m3 differs"));
  for (size_t i = 0; i < 3; ++i) state(i).conditions = {{.type = "state_diverged"}};
  ASSERT_EQ(Codes(), "state-diverged!!");
  EXPECT_THAT(findings_[0].members, ::testing::IsEmpty());
}

TEST_F(DiagnosisTest, AnUnusableCrlIsCriticalAndOtherTlsFilesAreWarnings) {
  state(0).conditions = {{.type = "tls_reload_failing"}, {.type = "crl_unusable"}};
  EXPECT_EQ(Codes(), "crl-unusable!! tls-reload-failing!");
}

TEST_F(DiagnosisTest, MarkerFilesThatCannotBeWrittenAreAWarning) {
  state(0).conditions = {{.type = "upgrade_unguarded"}};
  EXPECT_EQ(Codes(), "upgrade-unguarded!");
}

TEST_F(DiagnosisTest, AuditFailuresAreCriticalInStrictModeAndUnknownConditionsAreShown) {
  state(0).conditions = state(1).conditions = {{.type = "audit_failing"}};
  state(1).audit_strict = true;
  state(2).conditions = {{.type = "disk_failing"}, {.type = "of_a_later_release"}};
  EXPECT_EQ(Codes(), "audit-failing!! disk-failing!! audit-failing! member-error!");
}

TEST_F(DiagnosisTest, AnOutdatedPeerUrlHasTheExactCommand) {
  for (const auto& [urls, argument] :
       std::map<std::string, std::string>{{"http://ID:1,https://b:2", "http://ID:1,https://b:2"},
                                          {"http://[::1]:1", "'http://[::1]:1'"},
                                          {"unix:a`b';$c", R"('unix:a'\''b'\'';$c')"}}) {
    state(1).conditions = {{.type = "peer_url_outdated", .subject = urls}};
    ASSERT_EQ(Codes(), "peer-url-outdated!");
    EXPECT_THAT(findings_[0].remedy,
                HasSubstr("`etcdctl member update a2 --peer-urls=" + argument + "`"));
  }
}

TEST_F(DiagnosisTest, ALinkIsBlamedOnlyIfBothEndsHaveBeenRunning) {
  state(1).conditions = {{.type = "peer_unreachable", .members = {MemberId(0xa3)}}};
  EXPECT_EQ(Codes(), "link-down!");
  state(2).conditions = {{.type = "peer_unreachable", .members = {MemberId(0xa2)}}};
  EXPECT_EQ(Codes(), "link-down!");
  state(2).uptime_milliseconds = 500;
  EXPECT_EQ(Codes(), "");
  MakeUnreachable(&view_.members[2]);
  EXPECT_EQ(Codes(), "member-unreachable! quorum-at-risk!");
}

TEST_F(DiagnosisTest, InodesAndPrefixQuotas) {
  state(0).disk_free_inodes = {{"data", 1000}};
  state(0).prefix_quotas = {{.prefix = "/a/", .used_bytes = 90, .limit_bytes = 100}};
  EXPECT_EQ(Codes(), "");
  state(1).disk_free_inodes = {{"data", 5000}, {"wal", 999}};
  state(2).disk_free_inodes = {{"data", 15}};
  state(1).prefix_quotas =
      state(2).prefix_quotas = {{.prefix = "/a/", .used_bytes = 91, .limit_bytes = 100}};
  EXPECT_EQ(Codes(), "inodes-exhausted!! inodes-low! prefix-quota-low!");
}

TEST_F(DiagnosisTest, ChildIsNamedFromEightyPercent) {
  state(0).prefix_quotas = {{"/r/a/", 79, 100, /*is_child=*/true}};
  EXPECT_EQ(Codes(), "");
  state(1).prefix_quotas = {{"/r/b/", 80, 100, /*is_child=*/true}};
  ASSERT_EQ(Codes(), "prefix-quota-low!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("\"/r/b/\""));
}

TEST_F(DiagnosisTest, KeyWithALargeHistoryIsNamed) {
  state(0).largest_key = {.key = "/r/`\xff", .history_bytes = state(0).quota_bytes / 11};
  EXPECT_EQ(Codes(), "");
  state(0).largest_key->history_bytes = state(0).quota_bytes / 9;
  ASSERT_EQ(Codes(), "key-history-large");
  EXPECT_THAT(findings_[0].summary, HasSubstr("The key \"/r/'\\"));
}

TEST_F(DiagnosisTest, LearnerNeedsNoAttention) {
  view_ = HealthyView(4);
  view_.members[3].is_learner = true;
  ASSERT_EQ(Codes(), "learner");
  EXPECT_THAT(findings_[0].remedy, HasSubstr("`etcdctl member promote a4`"));
  view_.members = {view_.members[3]};
  view_.list_error = "not supported for learner";
  EXPECT_EQ(Codes(), "members-unknown! learner");
}

TEST_F(DiagnosisTest, PromotionIsNotAdvisedWhileALinkOfTheLearnerIsDown) {
  view_ = HealthyView(4);
  view_.members[3].is_learner = true;
  state(0).conditions = {{.type = "peer_unreachable", .members = {MemberId(0xa2)}}};
  ASSERT_EQ(Codes(), "link-down! learner");
  EXPECT_THAT(findings_[1].remedy, HasSubstr("`etcdctl member promote a4`"));
  state(0).conditions[0].members = {MemberId(0xa4)};
  ASSERT_EQ(Codes(), "link-down! learner");
  EXPECT_EQ(findings_[1].remedy, "Do not promote it until its links work.");
}

TEST_F(DiagnosisTest, EndpointsOutsideTheCluster) {
  view_.outsiders = {{.endpoint = "a:1", .cluster = view_.id, .id = MemberId(9)},
                     {.endpoint = "b:1", .cluster = ClusterId(0xc2), .id = MemberId(0xa1)}};
  EXPECT_EQ(Codes(), "different-cluster!! removed-member!");
}

TEST_F(DiagnosisTest, AlarmsAreGroupedByType) {
  view_.alarms = {{MemberId(0xa1), "NOSPACE"},
                  {MemberId(0xff), "NOSPACE"},
                  {MemberId(0xa2), "CORRUPT"},
                  {MemberId(0xa2), "9"}};
  state(0).db_size_bytes = state(0).quota_bytes;
  ASSERT_EQ(Codes(), "alarm!! alarm-corrupt!! alarm-nospace!!");
  EXPECT_THAT(findings_[2].summary, HasSubstr("members m1 and ff"));
  EXPECT_THAT(findings_[2].remedy, HasSubstr("`etcdctl alarm disarm`"));
  for (size_t i = 0; i < 3; ++i) state(i).auto_maintenance = true;
  Codes();
  EXPECT_THAT(findings_[2].remedy, Not(HasSubstr("disarm")));
}

TEST_F(DiagnosisTest, ACorruptAlarmWithoutAMajorityBlamesNoMember) {
  view_.alarms = {{MemberId(0), "CORRUPT"}};
  ASSERT_EQ(Codes(), "alarm-corrupt!!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("no majority"));
  EXPECT_THAT(findings_[0].remedy, HasSubstr("snapshot of every member"));
}

TEST_F(DiagnosisTest, TheRemedyForALowQuotaDependsOnWhatFillsIt) {
  state(0).db_size_bytes = state(0).db_in_use_bytes = 1'800'000'000;
  EXPECT_EQ(Codes(), "");
  ++state(0).db_size_bytes;
  ASSERT_EQ(Codes(), "quota-low!");
  EXPECT_THAT(findings_[0].remedy, HasSubstr("etcdctl compact"));
  state(0).auto_compaction = true;
  Codes();
  EXPECT_THAT(findings_[0].remedy, HasSubstr("lower --auto-compaction-retention"));
  state(0).db_in_use_bytes = 1000;
  Codes();
  EXPECT_EQ(findings_[0].remedy, "Run `etcdctl defrag --cluster` to release the unused space.");
}

TEST_F(DiagnosisTest, UnknownAndUnlimitedQuotasAreNeverLow) {
  state(0).db_size_bytes = state(0).db_in_use_bytes = 9'000'000'000;
  state(0).quota_bytes = 0;
  EXPECT_EQ(Codes(), "");
  state(0).quota_bytes = -1;
  EXPECT_EQ(Codes(), "quota-differs");
}

TEST_F(DiagnosisTest, FragmentationIsLeftToAutoMaintenance) {
  state(0).db_size_bytes = 500'000'000;
  EXPECT_EQ(Codes(), "fragmented");
  state(0).auto_maintenance = true;
  EXPECT_EQ(Codes(), "");
}

TEST_F(DiagnosisTest, TheFullestDiskCounts) {
  state(0).disk_free_bytes["wal"] = 999'999'999;
  state(1).disk_free_bytes.clear();
  EXPECT_EQ(Codes(), "disk-low!");
  state(0).errors = {"something new", "etcdserver: disk space is low in /d: 1 bytes are free"};
  EXPECT_EQ(Codes(), "disk-full!! member-error!");
}

TEST_F(DiagnosisTest, CertificateSeverityRisesTowardsExpiry) {
  const std::pair<int64_t, std::string> cases[] = {
      {30 * kSecondsPerDay, ""},
      {30 * kSecondsPerDay - 1, "certificate-expiring!"},
      {7 * kSecondsPerDay, "certificate-expiring!"},
      {7 * kSecondsPerDay - 1, "certificate-expiring!!"},
      {0, "certificate-expired!!"}};
  for (const auto& [left, codes] : cases) {
    state(0).certificates.clear();
    AddCertificate(0, left);
    EXPECT_EQ(Codes(), codes) << left;
  }
  state(0).certificates = {{.not_before = kNow + 1, .not_after = 2 * kNow}};
  EXPECT_EQ(Codes(), "certificate-not-yet-valid!!");
}

TEST_F(DiagnosisTest, ARemoteCertificateIsReportedOnce) {
  const std::pair<std::string, std::string> cases[] = {
      {"certificate_expiring", "client-certificate-expiring!"},
      {"certificate_ca_retiring", "certificate-ca-retiring!"},
      {"certificate_address_mismatch", "certificate-address-mismatch!"}};
  for (const auto& [type, codes] : cases) {
    state(0).conditions = state(2).conditions = {{.type = type, .detail = "It is `x`."}};
    ASSERT_EQ(Codes(), codes);
    EXPECT_EQ(findings_[0].summary, "It is 'x'. This is reported by members m1 and m3.");
  }
}

TEST_F(DiagnosisTest, ASharedCaIsReportedOnceAndIsHarmlessOnceReplacedEverywhere) {
  for (size_t i = 0; i < 3; ++i) AddCertificate(i, -1, /*is_ca=*/true);
  for (size_t i = 0; i < 2; ++i) AddCertificate(i, 99 * kSecondsPerDay, /*is_ca=*/true);
  ASSERT_EQ(Codes(), "certificate-expired!!");
  EXPECT_EQ(findings_[0].summary,
            "The CA \"CN=x\" in --trusted-ca-file of members m1, m2 and m3 expired at "
            "2027-01-15T07:59:59Z.");
  AddCertificate(2, 99 * kSecondsPerDay, /*is_ca=*/true);
  EXPECT_EQ(Codes(), "certificate-expired");
  EXPECT_EQ(FirstExpiryOf(state(0), kNow), kNow + 99 * kSecondsPerDay);
}

TEST_F(DiagnosisTest, VersionsAndDowngrades) {
  state(1).program = Program::kEtcd;
  state(2).downgrade_target = "3.6.0";
  ASSERT_EQ(Codes(), "mixed-versions downgrade");
  EXPECT_EQ(findings_[0].summary,
            "The cluster runs etcd 3.7.4 (member m2) and kvorum 1.2.3 (members m1 and m3).");
  state(1).program = Program::kUnknown;
  EXPECT_EQ(Codes(), "member-incomplete! downgrade");
}

TEST_F(DiagnosisTest, ABackupThatIsBehindOrFailing) {
  for (size_t i = 0; i < 3; ++i) state(i).backup = {.timeline = "t", .age_milliseconds = 70'000};
  state(0).backup = {.uploading = true, .timeline = "t", .age_milliseconds = 60'000};
  EXPECT_EQ(Codes(), "");
  state(0).backup->age_milliseconds = 61'000;
  EXPECT_EQ(Codes(), "backup-behind!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("last 1m1s"));
  // Another member uploads in place of the failing one.
  state(0).backup->error = "run `reboot` " + std::string(5000, 'x');
  state(1).backup = {.uploading = true, .timeline = "t"};
  EXPECT_EQ(Codes(), "backup-failing!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("member m1: run 'reboot' x"));
  EXPECT_LT(findings_[0].summary.size(), 600u);
}

TEST_F(DiagnosisTest, ACurrentBackupWithProblemsIsNotHealthy) {
  const auto codes_with = [this](const BackupState& backup) {
    for (size_t i = 0; i < 3; ++i) state(i).backup = {.timeline = "t"};
    state(0).backup = backup;
    return Codes();
  };
  EXPECT_EQ(codes_with({.key_problem = "no key", .error = "no key"}), "backup-key-mismatch!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("member m1: no key"));
  EXPECT_EQ(codes_with({.vanished_timeline = "old"}), "backup-timeline-vanished!");
  EXPECT_EQ(codes_with({.forked_timeline = "old"}), "backup-timeline-forked!");
  EXPECT_EQ(codes_with({.newer_timeline = "new"}), "backup-target-shared!");
  EXPECT_EQ(codes_with({.gap = "lost", .gap_is_recent = true}), "backup-gap!");
  EXPECT_EQ(codes_with({.gap = "lost"}), "backup-gap");
  EXPECT_EQ(codes_with({.uploading = true, .time_ahead_milliseconds = 3'600'000}), "");
  EXPECT_EQ(codes_with({.uploading = true, .time_ahead_milliseconds = 3'600'001}),
            "backup-time-ahead!");
}

TEST_F(DiagnosisTest, ARestoreDrillThatFailedOrIsOld) {
  for (size_t i = 0; i < 3; ++i) state(i).backup = {.uploading = i == 0, .timeline = "t"};
  EXPECT_EQ(Codes(), "");
  // The uploading member runs an earlier release, which reports no drills.
  BackupState& backup = *state(1).backup;
  backup.last_drill = backup.last_verified_drill = DrillState{.age_milliseconds = 72 * 3'600'000};
  EXPECT_EQ(Codes(), "");
  ++backup.last_verified_drill->age_milliseconds;
  EXPECT_EQ(Codes(), "backup-drill-old!");
  backup.last_verified_drill.reset();
  backup.last_drill->error = "run `reboot`";
  EXPECT_EQ(Codes(), "backup-drill-failed!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("run 'reboot'"));
  state(0).backup->last_drill.emplace();  // It has seen a later drill first.
  EXPECT_EQ(Codes(), "");
}

TEST_F(DiagnosisTest, AnIsolatedMemberDoesNotHideTheBackupAge) {
  for (size_t i = 0; i < 3; ++i) {
    state(i).backup = {.uploading = true, .timeline = "t", .age_milliseconds = 90'000};
  }
  state(2).backup->age_milliseconds = 0;
  state(2).leader = MemberId();
  EXPECT_THAT(Codes(), HasSubstr("backup-behind!"));
}

TEST_F(DiagnosisTest, ARestartedMemberDoesNotHideTheBackupAge) {
  state(0).backup = BackupState();
  state(1).backup = state(2).backup = {.timeline = "t", .age_milliseconds = 90'000};
  EXPECT_EQ(Codes(), "backup-behind!");
}

TEST_F(DiagnosisTest, ARestartOfAllMembersInAnOutageDoesNotHideTheBackupAge) {
  for (size_t remembers = 0; remembers < 3; ++remembers) {
    for (size_t i = 0; i < 3; ++i) {
      state(i).backup = {.age_milliseconds = i == remembers ? 90'000 : 1000};
    }
    EXPECT_EQ(Codes(), "backup-behind!") << remembers;
  }
}

TEST_F(DiagnosisTest, EachStepOfAReplacementIsShown) {
  for (const size_t i : {0, 1, 2})
    state(i).replacement = {.size = 3, .replace_after_milliseconds = 60'000};
  ReplacementState& leader = *state(0).replacement;
  EXPECT_EQ(Codes(), "");
  leader.newcomers = 1;
  leader.obstacle = "no place";
  EXPECT_EQ(Codes(), "newcomer-waiting");

  MakeUnreachable(&view_.members[2]);
  leader.dead_voters = {view_.members[2].id};
  ASSERT_EQ(Codes(), "member-unreachable! quorum-at-risk! replacement-waiting!");
  EXPECT_THAT(findings_[2].summary, HasSubstr("a newcomer waits: no place"));
  leader.newcomers = 0;
  ASSERT_EQ(Codes(), "member-unreachable! quorum-at-risk! replacement-waiting!");
  EXPECT_THAT(findings_[2].summary, HasSubstr("no newcomer"));
  leader.successor = MemberId(0xa4);
  EXPECT_EQ(Codes(), "member-unreachable! quorum-at-risk! replacement-running!");
}

TEST_F(DiagnosisTest, ARejectedNewcomerIsShownOnceWhicheverMembersItReaches) {
  for (const size_t i : {0, 1, 2}) state(i).replacement = {.size = 3};
  for (const size_t i : {1, 2}) state(i).replacement->rejected_newcomers = {"m4: another token"};
  ASSERT_EQ(Codes(), "newcomer-rejected!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("m4: another token"));
  state(0).replacement->dead_voters = {view_.members[2].id};
  ASSERT_EQ(Codes(), "replacement-waiting! newcomer-rejected!");
  EXPECT_THAT(findings_[0].summary, HasSubstr("m4: another token"));
}

TEST_F(DiagnosisTest, TheSizeDiffersFromItsTargetOrBetweenMembers) {
  view_ = HealthyView(5);
  for (const auto& [size, codes] :
       {std::pair(7U, "size-below-target!"), std::pair(4U, "size-above-target"),
        std::pair(3U, "size-above-target!"), std::pair(5U, "")}) {
    for (Member& member : view_.members) member.state->replacement = {.size = size};
    EXPECT_EQ(Codes(), codes);
  }
  state(1).replacement.reset();
  state(2).replaced_copies = {"/data/replaced-1"};
  EXPECT_EQ(Codes(), "replacement-settings-differ! replaced-copy");
}

TEST_F(DiagnosisTest, ALeaderWithALowerPriorityIsANotice) {
  state(1).leader_priority = 0;
  EXPECT_EQ(Codes(), "");
  state(2).leader_priority = 2;
  state(0).priority_obstacle = "Member m3 has not caught up.";
  ASSERT_EQ(Codes(), "leader-not-preferred");
  EXPECT_THAT(findings_[0].summary, HasSubstr("m3 has a higher one. Member m3 has not caught up."));
  MakeUnreachable(&view_.members[2]);
  EXPECT_THAT(Codes(), Not(HasSubstr("leader-not-preferred")));
}

TEST_F(DiagnosisTest, BackupSettingsDiffer) {
  state(0).backup = {.uploading = true, .timeline = "t"};
  state(1).backup.emplace();
  EXPECT_EQ(Codes(), "backup-partial!");
  EXPECT_EQ(findings_[0].members, std::vector{state(2).id});
  state(2).backup = {.timeline = "u"};
  EXPECT_EQ(Codes(), "backup-timelines-differ!");
}

}  // namespace
}  // namespace kvorum::health
