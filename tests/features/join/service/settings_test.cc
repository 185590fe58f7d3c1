#include "features/join/service/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::join {
namespace {

using testing::HasSubstr;

class JoinSettingsTest : public testing::Test {
 protected:
  std::string Problem() const {
    return std::string(CheckSettings(options_, config_, discovery_).message());
  }
  std::string Write(const std::string& name, const std::string& pem) const {
    EXPECT_OK(PosixEnv().WriteFile(dir_ / name, pem));
    return dir_ / name;
  }

  TempDir dir_;
  Options options_{.enabled = true};
  server::Config config_;
  server::discovery::Options discovery_;
};

TEST_F(JoinSettingsTest, AllowsPlaintextOnlyOnLoopbackOrOnRequest) {
  config_.listen_peer_urls = {"http://127.0.0.2:1", "http://[::1]:1", "unix://socket:1"};
  EXPECT_EQ(Problem(), "");
  for (const char* url : {"http://0.0.0.0:1", "http://[::]:1", "http://10.0.0.1:1"}) {
    config_.listen_peer_urls = {url};
    EXPECT_THAT(Problem(), HasSubstr("has no TLS")) << url;
  }
  config_.listen_peer_urls = {"http://127.0.0.1:1"};
  config_.initial_cluster += ",b=http://b.example:2380";
  EXPECT_THAT(Problem(), HasSubstr("--auto-join-insecure"));
  options_.insecure = true;
  EXPECT_EQ(Problem(), "");
}

TEST_F(JoinSettingsTest, NeverLetsAClientCertificateJoin) {
  const CertificateAuthority peer_ca("peers");
  const CertificateAuthority client_ca("clients");
  config_.listen_peer_urls = {"https://0.0.0.0:2380"};
  config_.peer_tls.client_cert_auth = true;
  EXPECT_THAT(Problem(), HasSubstr("mTLS with --peer-trusted-ca-file"));
  config_.peer_tls.trusted_ca_file = Write("peer.pem", peer_ca.cert_pem());
  EXPECT_EQ(Problem(), "");
  config_.client_tls.trusted_ca_file = Write("client.pem", client_ca.cert_pem());
  EXPECT_EQ(Problem(), "");
  for (const std::string& shared : {peer_ca.cert_pem(), client_ca.cert_pem() + peer_ca.cert_pem(),
                                    peer_ca.Intermediate("below").cert_pem()}) {
    Write("client.pem", shared);
    EXPECT_THAT(Problem(), HasSubstr("--peer-cert-allowed-cn"));
  }
  config_.peer_tls.allowed_cns = {"peer"};
  EXPECT_EQ(Problem(), "");
  config_.listen_peer_urls.emplace_back("http://0.0.0.0:2381");
  EXPECT_THAT(Problem(), HasSubstr("http://0.0.0.0:2381 has no TLS"));
}

TEST_F(JoinSettingsTest, AReplacementNeedsASizeAndTenElectionTimeouts) {
  options_.replace_after = std::chrono::seconds(10);
  EXPECT_THAT(Problem(), HasSubstr("requires --auto-join-size"));
  options_.size = 2;
  EXPECT_THAT(Problem(), HasSubstr("at least 3"));
  options_.size = 3;
  EXPECT_EQ(Problem(), "");
  for (const int seconds : {-10, 9}) {
    options_.replace_after = std::chrono::seconds(seconds);
    EXPECT_THAT(Problem(), HasSubstr("at least 10 election timeouts (10s)"));
  }
  options_.expect = 5;
  EXPECT_THAT(Problem(), HasSubstr("must not exceed --auto-join-size"));
}

TEST_F(JoinSettingsTest, DnsRequiresTheExpectedSize) {
  options_.insecure = true;
  config_.initial_cluster = "";
  discovery_.domain = "example.com";
  EXPECT_THAT(Problem(), HasSubstr("requires --auto-join-expect"));
  options_.expect = 3;
  EXPECT_EQ(Problem(), "");
  discovery_.service.endpoints = {"localhost:2379"};
  EXPECT_THAT(Problem(), HasSubstr("--discovery-endpoints"));
}

}  // namespace
}  // namespace kvorum::join
