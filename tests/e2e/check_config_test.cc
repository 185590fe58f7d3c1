// Tests --check-config, and the certificate metric and warning of a running member.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "tests/e2e/process.h"
#include "tests/testing/certificates.h"

namespace kvorum::e2e {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class CheckConfigTest : public ::testing::Test {
 protected:
  using Args = std::vector<std::string>;
  static constexpr int64_t kDay = int64_t{24} * 3600;

  static std::string LoopbackUrl(const std::string& scheme) {
    return scheme + "://127.0.0.1:" + std::to_string(FreePort());
  }
  std::string Write(const std::string& name, const std::string& text) const {
    std::string path = files_.path() + "/" + name;
    std::ofstream(path) << text;
    return path;
  }
  // Returns the path of a file with a certificate and its key.
  std::string Issue(const std::string& name, int64_t to_days, int64_t from_days = -100) const {
    const CertificatePair pair =
        ca_.Issue({.common_name = name, .from_s = from_days * kDay, .to_s = to_days * kDay});
    return Write(name + ".pem", pair.cert_pem + pair.key_pem);
  }
  Args ClientTls(const std::string& cert, const std::string& key,
                 const std::string& more = "--name=default") const {
    return {"--listen-client-urls=" + LoopbackUrl("https"), "--cert-file=" + cert,
            "--key-file=" + key, more};
  }
  // Returns a valid command line, in which `args` override earlier flags.
  Args Command(const Args& args) const {
    Args argv = {ServerBinary(), "--data-dir=" + data_, "--listen-client-urls=" + client_,
                 "--advertise-client-urls=" + client_, "--listen-peer-urls=" + peer_};
    argv.insert(argv.end(), args.begin(), args.end());
    return argv;
  }
  CommandResult Check(Args args, const Args& env = {}) const {
    args.insert(args.begin(), "--check-config");
    return RunCommand(Command(args), env);
  }
  // Returns the warnings.
  std::string ExpectValid(const Args& args) const {
    const CommandResult result = Check(args);
    EXPECT_EQ(result.exit_code, 0) << result.err;
    EXPECT_EQ(result.out, "The configuration is valid.\n");
    return result.err;
  }
  void ExpectInvalid(const Args& args, const std::string& error, const Args& env = {}) const {
    const CommandResult result = Check(args, env);
    EXPECT_EQ(result.exit_code, 1) << error;
    EXPECT_EQ(result.out, "");
    EXPECT_THAT(result.err, AllOf(HasSubstr("The configuration is invalid"), HasSubstr(error)));
  }

  const ScratchDir files_;
  const ScratchDir output_;  // A check must leave this directory empty.
  const std::string data_ = output_.path() + "/data";
  const std::string client_ = LoopbackUrl("http");
  const std::string peer_ = LoopbackUrl("http");
  const CertificateAuthority ca_{"ca", {.to_s = 1000 * kDay}};
  const std::string good_ = Issue("good", 100);
  const std::string missing_ = files_.path() + "/missing";
};

TEST_F(CheckConfigTest, NoDirectoryIsCreatedWithACommentOrWhitespaceInItsName) {
  for (const std::string flag : {"--data-dir", "--wal-dir"}) {
    for (const std::string stray :
         {"  # note", "#note", "/ # see a/b", " ;note", "\r", " ", "\u00a0", "\nETCD_NAME=m1"}) {
      const Args args = {StrCat(flag, "=", data_, stray), "--auto-tls",
                         StrCat("--log-outputs=stderr,", data_, stray, "/log")};
      ExpectInvalid(args, "for " + flag + ", because its name");
      const CommandResult start = RunCommand(Command(args));
      EXPECT_EQ(start.exit_code, 1);
      EXPECT_THAT(start.err, HasSubstr("create the directory first"));
    }
  }
  ExpectInvalid({"--data-dir=", "--name=m1 "}, "m1 .etcd");
  EXPECT_TRUE(std::filesystem::is_empty(output_.path()));
}

TEST_F(CheckConfigTest, AnExistingDirectoryMayHaveAnyName) {
  const std::string existing = files_.path() + "/c# ";
  std::filesystem::create_directory(existing);
  for (const std::string& path : {existing, existing + "/new data"}) {
    EXPECT_THAT(ExpectValid({"--data-dir=" + path}), HasSubstr("--data-dir contains #"));
    Process server(Command({"--data-dir=" + path}), Args{});
    EXPECT_TRUE(server.WaitForOutput("ready to serve client requests", std::chrono::seconds(120)))
        << server.output();
  }
}

TEST_F(CheckConfigTest, CreatesNoFile) {
  ExpectValid({"--auto-tls", "--peer-auto-tls", "--listen-client-urls=" + LoopbackUrl("https"),
               "--listen-peer-urls=" + LoopbackUrl("https"),
               "--listen-metrics-urls=unixs://" + output_.path() + "/socket",
               "--log-outputs=" + output_.path() + "/logs/log"});
  EXPECT_TRUE(std::filesystem::is_empty(output_.path()));
}

TEST_F(CheckConfigTest, ChecksTheAuditLogWithoutCreatingIt) {
  ExpectInvalid({"--audit-log=" + good_ + "/log"}, "not a directory");
  ExpectInvalid({"--audit-log=" + files_.path()}, "is not a regular file");
  ExpectValid({"--audit-log=" + output_.path() + "/audit/log"});
  EXPECT_TRUE(std::filesystem::is_empty(output_.path()));
}

TEST_F(CheckConfigTest, PrintsNoPasswordOfAUrl) {
  const std::string url = "http://anna:secret@127.0.0.1:2380";
  for (const Args& args : {Args{"--listen-peer-urls=" + url + "/path"},
                           Args{"--listen-peer-urls=" + url, "--listen-client-urls=" + url}}) {
    const CommandResult result = Check(args);
    EXPECT_NE(result.exit_code, 0);
    EXPECT_THAT(result.err, AllOf(HasSubstr("http://***@127.0.0.1"), Not(HasSubstr("secret"))));
  }
}

TEST_F(CheckConfigTest, PassesWhileAMemberHoldsThePortsAndTheData) {
  const Member member({.data_dir = data_});
  ExpectValid({"--listen-client-urls=http://" + member.endpoint()});
  EXPECT_THAT(ExpectValid({"--initial-cluster=other=" + peer_}),
              HasSubstr("a member with existing data ignores them"));
}

TEST_F(CheckConfigTest, RejectsWhatAStartRejectsWithTheSameError) {
  const std::vector<std::pair<Args, std::string>> cases = {
      {{"--heartbeat-interval=0"}, "--heartbeat-interval must be >0"},
      {{"--config-file=" + missing_}, "no such file or directory"},
      {{"--log-outputs=" + files_.path()}, "is a directory"},
      {{"--log-outputs=" + good_ + "/log"}, "not a directory"},
      {{"--auto-tls", "--self-signed-cert-validity=0"}, "selfSignedCertValidity is invalid"},
      {{"--cipher-suites=NONE"}, "unexpected TLS cipher suite"},
      {{"--listen-peer-urls=" + LoopbackUrl("https")}, "KeyFile and CertFile are not presented"},
      {{"--listen-client-urls=" + LoopbackUrl("https")}, "must be provided for client url"},
      {{"--listen-metrics-urls=" + LoopbackUrl("https")}, "must be provided for metrics"},
      {{"--listen-metrics-urls=http://127.0.0.1:65536"}, "invalid port"},
      {{"--peer-cert-file=" + missing_, "--peer-key-file=" + good_},
       "--peer-cert-file=" + missing_},
      {ClientTls(good_, Issue("other", 100)), "private key does not match public key"},
      {ClientTls(good_, good_, "--trusted-ca-file=" + good_), "must contain only certificates"},
      {ClientTls(good_, good_, "--client-crl-file=" + good_), "x509: malformed crl"},
      {{"--auto-compaction-retention=soon"}, "error parsing CompactionRetention"},
      {{"--auth-token=jwt,sign-method=RS256,pub-key=" + missing_}, "auth: invalid auth options"},
      {{"--initial-cluster=other=" + peer_}, "couldn't find local name"},
      {{"--initial-cluster=default=" + peer_}, "missing from --initial-advertise-peer-urls"},
      {{"--discovery-token=t", "--discovery-endpoints=" + LoopbackUrl("https"),
        "--discovery-cacert=" + missing_},
       "--discovery-cacert=" + missing_},
  };
  for (const auto& [args, error] : cases) {
    ExpectInvalid(args, error);
    const CommandResult start = RunCommand(Command(args));
    EXPECT_EQ(start.exit_code, 1) << error;
    EXPECT_THAT(start.err, HasSubstr(error));
  }
}

TEST_F(CheckConfigTest, RejectsOverlappingListenAddresses) {
  const std::string everywhere = "http://0.0.0.0" + peer_.substr(peer_.rfind(':'));
  ExpectInvalid({"--listen-client-urls=" + peer_}, "the addresses overlap");
  ExpectInvalid({"--listen-metrics-urls=" + everywhere}, "the addresses overlap");
  // One listener serves an address both with and without TLS.
  ExpectValid(
      ClientTls(good_, good_, "--listen-client-urls=" + client_ + ",https" + client_.substr(4)));
}

TEST_F(CheckConfigTest, ChecksTheDatesOfCertificatesInUse) {
  const std::string expired = Issue("expired", -1);
  const std::string early = Issue("early", 100, 1);
  const std::string soon = Issue("soon", 10);
  ExpectInvalid(ClientTls(expired, expired), "\"CN=expired\" expired at");
  ExpectInvalid({"--peer-client-cert-file=" + early, "--peer-client-key-file=" + early},
                "\"CN=early\" is not valid before");
  ExpectInvalid({"--discovery-token=t", "--discovery-endpoints=" + LoopbackUrl("https"),
                 "--discovery-cert=" + expired, "--discovery-key=" + expired},
                "--discovery-cert (");
  EXPECT_THAT(ExpectValid(ClientTls(soon, soon)), HasSubstr("certificate expires soon"));
  EXPECT_THAT(ExpectValid({"--cert-file=" + expired, "--key-file=" + expired}),
              HasSubstr("ignoring key and cert files"));
}

TEST_F(CheckConfigTest, ACheckAndAStartWarnOfTheMembersOwnRevokedPeerCertificate) {
  const CertificatePair pair = ca_.Issue({.common_name = "revoked"});
  const std::string revoked = Write("revoked.pem", pair.cert_pem + pair.key_pem);
  const std::string crl = Write("crl.der", ca_.RevocationListDer({pair.serial_hex}));
  const auto with = [&crl](const std::string& file) -> Args {
    return {"--peer-cert-file=" + file, "--peer-key-file=" + file, "--peer-crl-file=" + crl};
  };
  const std::string warning = "revokes this member's own certificate";
  EXPECT_THAT(ExpectValid(with(good_)), Not(HasSubstr(warning)));
  EXPECT_THAT(ExpectValid(with(revoked)), HasSubstr(warning));
  Process server(Command(with(revoked)), Args{});
  EXPECT_TRUE(server.WaitForOutput(warning)) << server.output();
}

TEST_F(CheckConfigTest, WarnsOfAMemoryLimitThatTheHostCannotMeet) {
  EXPECT_THAT(ExpectValid({"--memory-limit-bytes=9999GiB"}), HasSubstr("too little memory"));
  EXPECT_THAT(ExpectValid({"--memory-limit-bytes=128MiB"}), Not(HasSubstr("too little memory")));
}

TEST_F(CheckConfigTest, DoesNotResolveHostNames) {
  EXPECT_THAT(ExpectValid({"--initial-cluster=default=http://member.invalid:2380"}),
              HasSubstr("must resolve to the same addresses"));
}

TEST_F(CheckConfigTest, ReadsVariablesAndTheConfigurationFile) {
  ExpectInvalid({}, "ETCD_SNAPSHOT_COUNT", {"ETCD_SNAPSHOT_COUNT=many"});
  ExpectInvalid({"--config-file=" + Write("bad.yml", "heartbeat-interval: 0\n")}, "must be >0");
  EXPECT_THAT(ExpectValid({"--config-file=" + Write("good.yml", "name: a\nnmae: b\n")}),
              HasSubstr("nmae"));
}

TEST_F(CheckConfigTest, NeitherAVariableNorAKeyEnablesIt) {
  Process by_variable(Command({}), {"ETCD_CHECK_CONFIG=true"});
  const std::string yaml = "check-config: true\ndata-dir: " + data_ +
                           "2\nlisten-client-urls: " + LoopbackUrl("http") +
                           "\nlisten-peer-urls: " + LoopbackUrl("http");
  Process by_key({ServerBinary(), "--config-file=" + Write("key.yml", yaml)}, {});
  for (Process* server : {&by_variable, &by_key}) {
    EXPECT_TRUE(server->WaitForOutput("ready to serve client requests")) << server->output();
  }
}

TEST_F(CheckConfigTest, AMemberReportsTheExpiryOfEachFileInUse) {
  const std::string soon = Issue("soon", 10);
  const std::string ca = Write("ca.pem", ca_.cert_pem());
  Member member({.data_dir = data_,
                 .extra_args = {"--listen-metrics-urls=" + LoopbackUrl("https"),
                                "--cert-file=" + soon, "--key-file=" + soon,
                                "--trusted-ca-file=" + ca, "--auto-tls", "--peer-auto-tls"}});
  EXPECT_THAT(member.process().output(), HasSubstr("certificate expires soon"));
  const std::string text =
      RunCommand({"curl", "-s", "http://" + member.endpoint() + "/metrics"}).out;
  const std::string name = "\nkvorum_certificate_expiration_timestamp_seconds{flag=";
  EXPECT_THAT(text, HasSubstr(name + R"("cert-file",index="0",subject="CN=soon"} )"));
  EXPECT_THAT(text, HasSubstr(name + R"("trusted-ca-file",index="0",subject="CN=ca"} )"));
  EXPECT_THAT(text, HasSubstr(name + R"("peer-auto-tls",index="0",subject="O=etcd"} )"));
  EXPECT_THAT(text, Not(HasSubstr(name + R"("auto-tls")")));
}

}  // namespace
}  // namespace kvorum::e2e
