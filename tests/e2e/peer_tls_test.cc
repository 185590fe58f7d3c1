// Tests clusters of real processes that use peer TLS.

#include <gmock/gmock.h>

#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "tests/e2e/cluster.h"
#include "tests/testing/certificates.h"

namespace kvorum::e2e {
namespace {

using testing::HasSubstr;

class PeerTlsClusterTest : public testing::Test {
 protected:
  PeerTlsClusterTest() {
    WriteFile("ca.crt", ca_.cert_pem());
    for (size_t i = 0; i < kMembers; ++i) WritePair(Cluster::name(i), ca_);
  }

  // Replaces the file by a rename, as certificate renewal tools do.
  void WriteFile(const std::string& name, const std::string& bytes) {
    const std::string path = File(name);
    std::ofstream(path + ".new") << bytes;
    ASSERT_EQ(std::rename((path + ".new").c_str(), path.c_str()), 0);
  }
  void WritePair(const std::string& name, const CertificateAuthority& authority) {
    const CertificatePair pair =
        authority.Issue({.common_name = name, .dns_names = {"localhost"}, .ips = {"127.0.0.1"}});
    WriteFile(name + ".crt", pair.cert_pem);
    WriteFile(name + ".key", pair.key_pem);
  }
  std::string File(const std::string& name) const { return scratch_.path() + "/" + name; }

  // Returns the TLS flags of member i. Setting a trusted CA is enough to require client
  // certificates.
  std::vector<std::string> Files(size_t i) const {
    return {"--peer-cert-file=" + File(Cluster::name(i) + ".crt"),
            "--peer-key-file=" + File(Cluster::name(i) + ".key"),
            "--peer-trusted-ca-file=" + File("ca.crt")};
  }
  Cluster::Options Options() const {
    return {.members = kMembers,
            .dir = scratch_.path(),
            .extra_args = {"--snapshot-count=50", "--snapshot-catchup-entries=10"},
            .peer_scheme = "https",
            .member_args = [this](size_t i) { return Files(i); }};
  }

  static void Put(const Cluster& cluster, size_t i, const std::string& key,
                  const std::string& value) {
    const CommandResult put = cluster.Etcdctl(i, {"put", key}, value);
    ASSERT_EQ(put.exit_code, 0) << put.err;
  }
  static std::string Get(const Cluster& cluster, size_t i, const std::string& key) {
    return cluster.Etcdctl(i, {"get", key, "--print-value-only"}).out;
  }

  static constexpr size_t kMembers = 3;
  const ScratchDir scratch_;
  const CertificateAuthority ca_{"peers"};
};

TEST_F(PeerTlsClusterTest, LaggingMemberReceivesASnapshot) {
  Cluster cluster(Options());
  cluster.Start();
  EXPECT_THAT(cluster.member(0).output(), HasSubstr("starting with peer TLS"));
  const size_t leader = cluster.WaitForLeader();
  const size_t lagging = (leader + 1) % kMembers;
  cluster.member(lagging).Signal(SIGKILL);
  cluster.member(lagging).Wait();
  for (int i = 0; i < 150; ++i) {
    Put(cluster, leader, "key" + std::to_string(i), std::string(50'000, 'v'));
  }
  cluster.StartMember(lagging, "existing");
  EXPECT_TRUE(
      cluster.member(lagging).WaitForOutput("received and saved database snapshot", kWaitTimeout));
  EXPECT_TRUE(
      cluster.member(lagging).WaitForOutput("ready to serve client requests", kWaitTimeout));
  EXPECT_EQ(Get(cluster, lagging, "key149"), std::string(50'000, 'v') + "\n");
  cluster.Stop();
}

// Follows the CA rotation procedure: trust both CAs, renew the certificates, then drop the old CA.
TEST_F(PeerTlsClusterTest, RotatesCertificatesAndCaDuringWrites) {
  const CertificateAuthority next("next");
  Cluster cluster(Options());
  cluster.Start();
  const auto write = [&](const std::string& step) {
    for (size_t i = 0; i < kMembers; ++i) Put(cluster, i, step + std::to_string(i), step);
  };
  write("before");
  WriteFile("ca.crt", ca_.cert_pem() + next.cert_pem());
  write("both");
  for (size_t i = 0; i < kMembers; ++i) WritePair(Cluster::name(i), next);
  write("renewed");
  WriteFile("ca.crt", next.cert_pem());
  write("after");
  // A restarted member opens all of its connections again.
  cluster.member(2).Signal(SIGTERM);
  cluster.member(2).Wait();
  cluster.StartMember(2, "existing");
  EXPECT_TRUE(cluster.member(2).WaitForOutput("ready to serve client requests", kWaitTimeout));
  EXPECT_EQ(Get(cluster, 2, "after1"), "after\n");
  cluster.Stop();
}

TEST_F(PeerTlsClusterTest, RejectsAnUntrustedMember) {
  WritePair("m2", CertificateAuthority("foreign"));
  Cluster cluster(Options());
  for (size_t i = 0; i < kMembers; ++i) cluster.StartMember(i, "new");
  for (size_t i : {0, 1}) {
    EXPECT_TRUE(cluster.member(i).WaitForOutput("ready to serve client requests", kWaitTimeout));
    EXPECT_TRUE(cluster.member(i).WaitForOutput("\"msg\":\"rejected connection on peer endpoint\"",
                                                kWaitTimeout));
    EXPECT_TRUE(cluster.member(i).WaitForOutput(
        "tls: failed to verify certificate: x509: certificate signed by unknown authority",
        kWaitTimeout));
  }
  EXPECT_TRUE(cluster.member(2).WaitForOutput("remote error: tls: ", kWaitTimeout));
  Put(cluster, 0, "key", "value");
  // With valid certificates the member is accepted, and no member needs a restart.
  WritePair("m2", ca_);
  EXPECT_TRUE(cluster.member(2).WaitForOutput("ready to serve client requests", kWaitTimeout));
  EXPECT_EQ(Get(cluster, 2, "key"), "value\n");
  cluster.Stop();
}

TEST_F(PeerTlsClusterTest, MembersGenerateSelfSignedCertificates) {
  Cluster::Options options = Options();
  options.member_args = [](size_t) { return std::vector<std::string>{"--peer-auto-tls"}; };
  Cluster cluster(options);
  cluster.Start();
  for (size_t i = 0; i < kMembers; ++i) Put(cluster, i, "key" + std::to_string(i), "value");
  EXPECT_EQ(Get(cluster, 0, "key2"), "value\n");
  EXPECT_TRUE(std::ifstream(cluster.data_dir(0) + "/fixtures/peer/cert.pem").good());
  cluster.Stop();
}

TEST_F(PeerTlsClusterTest, InvalidTlsSettingsFailStartup) {
  const auto failure = [&](const std::vector<std::string>& args) {
    Cluster::Options options = Options();
    options.member_args = [&](size_t) { return args; };
    Cluster cluster(options);
    cluster.StartMember(0, "new");
    EXPECT_EQ(cluster.member(0).Wait(), 1);
    return cluster.member(0).output();
  };
  EXPECT_THAT(failure({}), HasSubstr("KeyFile and CertFile are not presented"));
  EXPECT_THAT(failure({"--peer-cert-file=" + File("m0.crt")}),
              HasSubstr("KeyFile and CertFile must both be present"));
  std::vector<std::string> args = Files(0);
  args.push_back("--peer-cert-allowed-cn=a");
  args.push_back("--peer-cert-allowed-hostname=b");
  EXPECT_THAT(failure(args), HasSubstr("AllowedCNs and AllowedHostnames are mutually exclusive"));
  args = Files(0);
  args.push_back("--cipher-suites=NONE");
  EXPECT_THAT(failure(args), HasSubstr("unexpected TLS cipher suite"));
  args = Files(0);
  args[1] = "--peer-key-file=" + File("m1.key");
  EXPECT_THAT(failure(args), HasSubstr("tls: private key does not match public key"));
}

}  // namespace
}  // namespace kvorum::e2e
