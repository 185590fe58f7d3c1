#include "cmd/kvorum/auto_tls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "net/tls/session/context.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class SecurePortsTest : public testing::Test {
 protected:
  SecurePortsTest() {
    config_.data_dir = dir_ / "data";
    config_.listen_client_urls = {"https://127.0.0.1:2379"};
    config_.client_tls.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
    config_.client_tls.min_version = tls::Version::kTls12;
    config_.client_tls.max_version = tls::Version::kTls12;
    config_.client_tls.alpn = {"h2"};
  }
  const TempDir dir_;
  server::Config config_;
};

TEST_F(SecurePortsTest, GeneratesNothingByDefault) {
  ASSERT_OK(PrepareClientTls(&config_));
  ASSERT_OK(PreparePeerTls(&config_));
  EXPECT_TRUE(config_.client_tls.empty());
  EXPECT_TRUE(config_.peer_tls.empty());
}

TEST_F(SecurePortsTest, GeneratesASelfSignedCertificate) {
  config_.client_auto_tls = true;
  config_.client_tls.trusted_ca_file = "ca.pem";
  config_.client_tls.client_cert_auth = true;
  ASSERT_OK(PrepareClientTls(&config_));
  const tls::Options& made = config_.client_tls;
  EXPECT_EQ(made.cert_file, dir_ / "data/fixtures/client/cert.pem");
  EXPECT_EQ(made.key_file, dir_ / "data/fixtures/client/key.pem");
  EXPECT_EQ(made.trusted_ca_file, "") << "clients have no certificates then, as in etcd";
  EXPECT_FALSE(made.client_cert_auth);
  EXPECT_THAT(made.cipher_suites, ElementsAre("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"));
  EXPECT_EQ(made.max_version, tls::Version::kTls12);
  EXPECT_THAT(made.alpn, ElementsAre("h2"));
  EXPECT_OK(tls::Context::New(made).status());
}

TEST_F(SecurePortsTest, ConfiguredCertificateTakesPrecedence) {
  config_.client_auto_tls = true;
  config_.client_tls.cert_file = "mine.pem";
  config_.client_tls.key_file = "mine-key.pem";
  ASSERT_OK(PrepareClientTls(&config_));
  EXPECT_EQ(config_.client_tls.cert_file, "mine.pem");
}

TEST_F(SecurePortsTest, PeersDoNotVerifySelfSignedCertificates) {
  config_.peer_auto_tls = true;
  ASSERT_OK(PreparePeerTls(&config_));
  EXPECT_EQ(config_.peer_tls.cert_file, dir_ / "data/fixtures/peer/cert.pem");
  EXPECT_TRUE(config_.peer_tls.skip_server_verification);
  EXPECT_THAT(config_.peer_tls.alpn, IsEmpty());
}

TEST_F(SecurePortsTest, ErrorNamesThePort) {
  config_.client_auto_tls = true;
  config_.self_signed_cert_validity_years = 0;
  EXPECT_EQ(PrepareClientTls(&config_).message(),
            "failed to get client self-signed certs: selfSignedCertValidity is invalid,it should "
            "be greater than 0");
}

}  // namespace
}  // namespace kvorum
