// Tests that a rejected handshake has the same log message and sends the same alert as with Go.

#include <gmock/gmock.h>
#include <openssl/crypto.h>
#include <openssl/ssl.h>

#include <string>

#include "net/tls/session/session.h"
#include "tests/net/tls/fixture.h"

namespace kvorum::tls {
namespace {

using testing::HasSubstr;
using testing::MatchesRegex;
using testing::StartsWith;

class RefusalTest : public TlsTest {
 protected:
  // Requires a client certificate signed by the test's CA.
  void DemandCertificates() { server_options_.trusted_ca_file = dir_ / "ca.pem"; }

  void ExpectRefusal(const std::string& by_server, const std::string& at_client) {
    ConnectAndRun();
    EXPECT_EQ(ServerError(), by_server);
    EXPECT_EQ(ClientError(), at_client);
  }
  // `offered` lists the client's suites in hexadecimal. Before OpenSSL 3.4, a client appends the
  // renegotiation SCSV to them; later versions send an extension instead.
  void ExpectNoCommonSuite(const std::string& offered) {
    const std::string scsv = OpenSSL_version_num() < 0x30400000 ? " ff" : "";
    ExpectRefusal("tls: no cipher suite supported by both client and server; client offered: [" +
                      offered + scsv + "]",
                  "remote error: tls: handshake failure");
  }
  void ExpectRefusalByClient(const std::string& by_client, const std::string& server_name) {
    ConnectAndRun(server_name);
    EXPECT_EQ(ClientError(), "tls: failed to verify certificate: x509: " + by_client);
    EXPECT_EQ(ServerError(), "remote error: tls: bad certificate");
  }
};

TEST_F(RefusalTest, AcceptsATrustedCertificate) {
  DemandCertificates();
  UseForClient(ca_.Issue({.common_name = "alice"}));
  ConnectAndRun();
  ASSERT_TRUE(Connected()) << ServerError() << ClientError();
  EXPECT_EQ(server_->peer().common_name, "alice");
  EXPECT_TRUE(server_->peer().verified);
}

TEST_F(RefusalTest, TrustedCaAloneMakesCertificatesMandatory) {
  DemandCertificates();
  ExpectRefusal("tls: client didn't provide a certificate",
                "remote error: tls: certificate required");
}

TEST_F(RefusalTest, InTls12AMissingCertificateIsAHandshakeFailure) {
  DemandCertificates();
  server_options_.max_version = Version::kTls12;
  ExpectRefusal("tls: client didn't provide a certificate", "remote error: tls: handshake failure");
}

TEST_F(RefusalTest, RequestsNoCertificateWithoutACa) {
  UseForClient(ca_.Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_TRUE(Connected());
  EXPECT_EQ(server_->peer().common_name, "");
}

TEST_F(RefusalTest, ClientCertAuthAloneUsesTheSystemCas) {
  server_options_.client_cert_auth = true;
  UseForClient(ca_.Issue({.common_name = "alice"}));
  ExpectRefusal("tls: failed to verify certificate: x509: certificate signed by unknown authority",
                "remote error: tls: unknown certificate authority");
}

TEST_F(RefusalTest, RejectsACertificateOfAnUnknownCa) {
  DemandCertificates();
  UseForClient(CertificateAuthority("other-ca").Issue({.common_name = "alice"}));
  ExpectRefusal("tls: failed to verify certificate: x509: certificate signed by unknown authority",
                "remote error: tls: unknown certificate authority");
}

TEST_F(RefusalTest, ErrorHintsAtACaWithTheSameName) {
  DemandCertificates();
  UseForClient(CertificateAuthority("test-ca").Issue({.common_name = "alice"}));
  ExpectRefusal(
      "tls: failed to verify certificate: x509: certificate signed by unknown authority (possibly "
      "because of \"x509: ECDSA verification failure\" while trying to verify candidate authority "
      "certificate \"test-ca\")",
      "remote error: tls: unknown certificate authority");
}

TEST_F(RefusalTest, ErrorHintsAtAnotherSignatureAlgorithm) {
  DemandCertificates();
  UseForClient(
      CertificateAuthority("test-ca", {.key = KeyKind::kRsa2048}).Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_EQ(ServerError(),
            "tls: failed to verify certificate: x509: certificate signed by unknown authority "
            "(possibly because of \"x509: signature algorithm specifies an RSA public key, but "
            "have public key of type *ecdsa.PublicKey\" while trying to verify candidate authority "
            "certificate \"test-ca\")");
}

TEST_F(RefusalTest, RejectsAnExpiredCa) {
  const CertificateAuthority old("old-ca", {.from_s = -7200, .to_s = -3600});
  server_options_.trusted_ca_file = Write("old-ca.pem", old.cert_pem());
  UseForClient(old.Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_THAT(ServerError(),
              StartsWith("tls: failed to verify certificate: x509: certificate has expired or is "
                         "not yet valid: current time "));
  EXPECT_EQ(ClientError(), "remote error: tls: expired certificate");
}

TEST_F(RefusalTest, AnExpiredCertificate) {
  DemandCertificates();
  UseForClient(ca_.Issue({.common_name = "alice", .from_s = -7200, .to_s = -3600}));
  ConnectAndRun();
  EXPECT_THAT(ServerError(),
              MatchesRegex("tls: failed to verify certificate: x509: certificate has expired or is "
                           "not yet valid: current time 20..-..-..T..:..:..[^ ]+ is after "
                           "20..-..-..T..:..:..Z"));
  EXPECT_EQ(ClientError(), "remote error: tls: expired certificate");
}

TEST_F(RefusalTest, RejectsACertificateThatIsNotYetValid) {
  DemandCertificates();
  UseForClient(ca_.Issue({.common_name = "alice", .from_s = 3600, .to_s = 7200}));
  ConnectAndRun();
  EXPECT_THAT(ServerError(), HasSubstr(" is before 20"));
  EXPECT_EQ(ClientError(), "remote error: tls: expired certificate");
}

TEST_F(RefusalTest, RejectsAServerCertificateFromAClient) {
  DemandCertificates();
  UseForClient(ca_.Issue({.common_name = "alice", .for_clients = false}));
  ExpectRefusal(
      "tls: failed to verify certificate: x509: certificate specifies an incompatible key usage",
      "remote error: tls: bad certificate");
}

TEST_F(RefusalTest, CertificateWithoutExtendedKeyUsageServesBothRoles) {
  DemandCertificates();
  const CertificatePair both = ca_.Issue(
      {.common_name = "m0", .ips = {"127.0.0.1"}, .for_clients = false, .for_servers = false});
  UseForClient(both);
  UseForServer(both);
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
}

TEST_F(RefusalTest, ChainThroughAnIntermediateCa) {
  DemandCertificates();
  UseForClient(ca_.Intermediate("below").Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
}

TEST_F(RefusalTest, IntermediateCaCanBeATrustAnchor) {
  const CertificateAuthority below = ca_.Intermediate("below");
  server_options_.trusted_ca_file = Write("below.pem", below.cert_pem());
  UseForClient(below.Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
}

TEST_F(RefusalTest, LeafCannotSignCertificates) {
  DemandCertificates();
  UseForClient(ca_.Leaf("leaf").Issue({.common_name = "alice"}));
  ExpectRefusal(
      "tls: failed to verify certificate: x509: certificate signed by unknown authority (possibly "
      "because of \"x509: invalid signature: parent certificate cannot sign this kind of "
      "certificate\" while trying to verify candidate authority certificate \"leaf\")",
      "remote error: tls: unknown certificate authority");
}

TEST_F(RefusalTest, EnforcesThePathLengthConstraint) {
  DemandCertificates();
  UseForClient(ca_.Intermediate("last", "CA:TRUE,pathlen:0")
                   .Intermediate("below")
                   .Issue({.common_name = "x"}));
  ExpectRefusal(
      "tls: failed to verify certificate: x509: too many intermediates for path length constraint",
      "remote error: tls: bad certificate");
}

TEST_F(RefusalTest, LeafMayHaveTheNameOfItsCa) {
  DemandCertificates();
  UseForClient(ca_.Issue({.namesake = true}));
  ConnectAndRun();
  ASSERT_TRUE(Connected()) << ServerError() << ClientError();
  EXPECT_TRUE(server_->peer().verified);
}

TEST_F(RefusalTest, LeafWithTheNameOfItsCaIsStillVerified) {
  DemandCertificates();
  UseForClient(ca_.Issue({.for_clients = false, .namesake = true}));
  ExpectRefusal(
      "tls: failed to verify certificate: x509: certificate specifies an incompatible key usage",
      "remote error: tls: bad certificate");
  UseForClient(ca_.Issue({.namesake = true, .from_s = -100, .to_s = -50}));
  ConnectAndRun();
  EXPECT_THAT(ServerError(), HasSubstr("x509: certificate has expired or is not yet valid"));
  UseForClient(CertificateAuthority("test-ca").Issue({.namesake = true}));
  ConnectAndRun();
  EXPECT_THAT(ServerError(), HasSubstr("certificate signed by unknown authority"));
  EXPECT_THAT(ClientError(), HasSubstr("tls: unknown certificate authority"));
}

TEST_F(RefusalTest, CommonNamesAreAllowedByList) {
  DemandCertificates();
  server_options_.allowed_cns = {"alice", "bob"};
  UseForClient(ca_.Issue({.common_name = "bob"}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  UseForClient(ca_.Issue({.common_name = "eve"}));
  ExpectRefusal("client certificate authentication failed", "remote error: tls: bad certificate");
}

TEST_F(RefusalTest, HostNamesAreAllowedByList) {
  DemandCertificates();
  server_options_.allowed_hostnames = {"a.example.com", "10.0.0.1"};
  UseForClient(ca_.Issue({.common_name = "x", .dns_names = {"*.example.com"}}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  UseForClient(ca_.Issue({.common_name = "x", .ips = {"10.0.0.1"}}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  UseForClient(ca_.Issue({.common_name = "a.example.com", .dns_names = {"b.example.com"}}));
  ExpectRefusal("client certificate authentication failed", "remote error: tls: bad certificate");
}

TEST_F(RefusalTest, RevokedSerialsAreRefused) {
  DemandCertificates();
  const CertificatePair alice = ca_.Issue({.common_name = "alice"});
  server_options_.crl_file = Write("list.crl", ca_.RevocationListDer({"1234", alice.serial_hex}));
  UseForClient(alice);
  ExpectRefusal("transport: certificate serial " + alice.serial_hex + " revoked",
                "remote error: tls: bad certificate");
  UseForClient(ca_.Issue({.common_name = "bob"}));
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
}

TEST_F(RefusalTest, VerifiesServerNames) {
  ExpectRefusalByClient("certificate is valid for 127.0.0.1, not 10.0.0.1", "10.0.0.1");
  ExpectRefusalByClient("certificate is valid for localhost, not example.com", "example.com");
  UseForServer(ca_.Issue({.common_name = "s", .dns_names = {"a", "*.b.com"}}));
  ExpectRefusalByClient(
      "cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs",
      "127.0.0.1");
  ExpectRefusalByClient("certificate is valid for a, *.b.com, not x.y.b.com", "x.y.b.com");
  UseForServer(ca_.Issue({.common_name = "localhost"}));
  ExpectRefusalByClient("certificate relies on legacy Common Name field, use SANs instead",
                        "localhost");
  ExpectRefusalByClient("certificate is not valid for any names, but wanted to match other",
                        "other");
}

TEST_F(RefusalTest, RejectsServersOfUnknownCas) {
  UseForServer(CertificateAuthority("other").Issue({.common_name = "s", .ips = {"127.0.0.1"}}));
  ExpectRefusalByClient("certificate signed by unknown authority", "127.0.0.1");
}

TEST_F(RefusalTest, RejectsAClientCertificateFromAServer) {
  UseForServer(ca_.Issue({.common_name = "s", .ips = {"127.0.0.1"}, .for_servers = false}));
  ExpectRefusalByClient("certificate specifies an incompatible key usage", "127.0.0.1");
}

TEST_F(RefusalTest, ServerVerificationCanBeSkipped) {
  UseForServer(CertificateAuthority("other").Issue({.common_name = "s"}));
  client_options_.skip_server_verification = true;
  ConnectAndRun("10.9.8.7");
  EXPECT_TRUE(Connected()) << ClientError();
  EXPECT_FALSE(client_->peer().verified);
}

TEST_F(RefusalTest, NoCommonVersion) {
  server_options_.min_version = Version::kTls13;
  client_options_.max_version = Version::kTls12;
  ExpectRefusal("tls: client offered only unsupported versions: [303 302 301]",
                "remote error: tls: protocol version not supported");
}

TEST_F(RefusalTest, NoCommonCipherSuite) {
  server_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"};
  client_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  client_options_.max_version = Version::kTls12;
  ExpectNoCommonSuite("c02b");
}

TEST_F(RefusalTest, ListingOnlyTls13SuitesDisablesAllTls12Suites) {
  server_options_.cipher_suites = {"TLS_AES_128_GCM_SHA256"};
  ConnectAndRun();
  EXPECT_TRUE(Connected());
  client_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  client_options_.max_version = Version::kTls12;
  ExpectNoCommonSuite("c02b");
}

TEST_F(RefusalTest, CertificateIncompatibleWithTheOfferedSuites) {
  UseForServer(ca_.Issue({.common_name = "s", .ips = {"127.0.0.1"}, .key = KeyKind::kRsa2048}));
  client_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  client_options_.max_version = Version::kTls12;
  ExpectNoCommonSuite("c02b");
}

}  // namespace
}  // namespace kvorum::tls
