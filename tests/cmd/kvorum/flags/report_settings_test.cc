#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/strings.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Args = std::vector<std::string>;

health::SettingReport ReportOf(Args args, int64_t cgroup_bytes = 0) {
  args.insert(args.begin(), "kvorum");
  const Outcome outcome = ParseFlags(args, {}, /*default_host=*/"", cgroup_bytes);
  EXPECT_TRUE(outcome.config) << args.back();
  return outcome.setting_report;
}

// Returns the names of the shared settings that both members report with different values.
std::string Differences(const Args& one, const Args& other) {
  const auto theirs = ReportOf(other).shared;
  std::string names;
  for (const auto& [name, value] : ReportOf(one).shared) {
    if (theirs.contains(name) && theirs.at(name) != value) names += name;
  }
  return names;
}

TEST(ReportSettingsTest, EachSharedFlagDiffersUnderItsOwnName) {
  for (const std::string flag : {"audit-log=/a.log",
                                 "auth-token=jwt,sign-method=HS256,priv-key=/k",
                                 "auth-token-ttl=9",
                                 "auto-join",
                                 "auto-maintenance",
                                 "client-cert-allowed-hostname=a",
                                 "client-cert-auth",
                                 "digest-check-time=0",
                                 "election-timeout=2000",
                                 "enable-grpc-gateway=false",
                                 "feature-gates=LeaseCheckpoint=true",
                                 "heartbeat-interval=50",
                                 "max-learners=2",
                                 "max-request-bytes=4MiB",
                                 "max-txn-ops=9",
                                 "memory-limit-bytes=1GiB",
                                 "peer-cert-allowed-cn=a",
                                 "peer-cert-allowed-hostname=a",
                                 "peer-client-cert-auth",
                                 "pre-vote=false",
                                 "prefix-quota=/a/=1MiB",
                                 "prefix-quota-each=/a/=1%",
                                 "strict-reconfig-check=false",
                                 "tls-min-version=TLS1.3",
                                 "unsafe-no-fsync"}) {
    EXPECT_EQ(Differences({}, {"--" + flag}), flag.substr(0, flag.find('=')));
  }
  const Args base = {"--backup-url=s3://a/b", "--audit-log=/a.log"};
  for (const std::string flag : {"backup-url=s3://a/c", "backup-retention=1h", "audit-log-strict",
                                 "audit-log-read-prefixes=/a", "audit-log-exclude-prefixes=/a"}) {
    EXPECT_EQ(Differences(base, {base[0], base[1], "--" + flag}), flag.substr(0, flag.find('=')));
  }
}

TEST(ReportSettingsTest, SpellingsAndPropertiesOfTheHostDoNotDiffer) {
  EXPECT_EQ(Differences({"--name=a", "--memory-limit-bytes=2GiB", "--auth-token-ttl=0",
                         "--prefix-quota=/a/=1MiB,/b/=1KiB", "--peer-cert-allowed-cn=a,b",
                         "--backup-url=s3://a/b/", "--backup-retention=1h", "--audit-log=/a",
                         "--auth-token=jwt,sign-method=HS256,priv-key=/a"},
                        {"--name=b", "--memory-limit-bytes=2147483648", "--leader-priority=2",
                         "--prefix-quota=/b/=1024,/a/=1048576", "--peer-cert-allowed-cn=b,a",
                         "--backup-url=s3://a/b?region=x", "--backup-retention=60m",
                         "--audit-log=/b", "--auth-token=jwt,priv-key=/b,sign-method=HS256"}),
            "");
  EXPECT_EQ(Differences({}, {"--backup-url=s3://a/b", "--backup-retention=1h"}), "")
      << "backup-partial reports that";
  EXPECT_EQ(ReportOf({}, 200 << 20).shared["memory-limit-bytes"], "199229440 from the cgroup");
}

TEST(ReportSettingsTest, HidesSecretsFromRootAndNamesFromOtherUsers) {
  const health::SettingReport report =
      ReportOf({"--initial-cluster-token=secret", "--discovery-password=secret",
                "--discovery-user=anna:secret", "--backup-url=s3://a:secret@private/b",
                "--prefix-quota=/private/=1MiB", "--peer-cert-allowed-cn=private",
                "--auth-token=jwt,sign-method=HS256,priv-key=/private", "--peer-crl-file=/crl"});
  std::string flags;
  for (const auto& flag : report.flags) {
    StrAppend(&flags, flag.is_set ? " +" : " ", flag.name, "=", flag.value);
  }
  EXPECT_THAT(flags, testing::AllOf(Not(HasSubstr("secret")), HasSubstr(" max-txn-ops=128"),
                                    HasSubstr(" +discovery-user=anna:***")));
  for (const auto& [name, value] : report.shared) EXPECT_THAT(value, Not(HasSubstr("private")));
  using testing::Pair;
  EXPECT_THAT(report.trust_files,
              testing::ElementsAre(Pair("client-crl-file", ""), Pair("peer-crl-file", "/crl"),
                                   Pair("peer-trusted-ca-file", ""), Pair("trusted-ca-file", "")));
}

}  // namespace
}  // namespace kvorum::flags
