#include "net/tls/session/self_signed.h"

#include <gmock/gmock.h>
#include <sys/stat.h>

#include <string>

#include "base/files/env.h"
#include "tests/net/tls/fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::tls {
namespace {

using testing::ElementsAre;

class SelfSignedTest : public TlsTest {
 protected:
  const std::string made_ = dir_ / "fixtures/peer";
};

TEST_F(SelfSignedTest, MembersWithSelfSignedCertificatesConnect) {
  ASSERT_OK_AND_ASSIGN(server_options_,
                       WithSelfSigned({}, made_, {"127.0.0.1:2380", "[::1]:2380", "m0:2380"}, 1));
  client_options_ = server_options_;
  ConnectAndRun("10.1.2.3");
  ASSERT_TRUE(Connected()) << ServerError() << ClientError();
  EXPECT_THAT(client_->peer().ip_addresses, ElementsAre("127.0.0.1", "::1"));
  EXPECT_THAT(client_->peer().dns_names, ElementsAre("m0"));
}

TEST_F(SelfSignedTest, AClientThatTrustsItChecksItsNames) {
  ASSERT_OK_AND_ASSIGN(server_options_, WithSelfSigned({}, made_, {"127.0.0.1:2379"}, 1));
  client_options_.trusted_ca_file = server_options_.cert_file;
  ConnectAndRun("127.0.0.1");
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  ConnectAndRun("127.0.0.2");
  EXPECT_EQ(ClientError(),
            "tls: failed to verify certificate: x509: certificate is valid for 127.0.0.1, not "
            "127.0.0.2");
}

TEST_F(SelfSignedTest, KeyIsOwnerOnly) {
  ASSERT_OK_AND_ASSIGN(const Options made, WithSelfSigned({}, made_, {"m0"}, 1));
  struct stat s;
  ASSERT_EQ(stat(made.key_file.c_str(), &s), 0);
  EXPECT_EQ(s.st_mode & 0777, 0600u);
  EXPECT_EQ(made.cert_file, made_ + "/cert.pem");
  EXPECT_EQ(made.client_key_file, made.key_file);
  EXPECT_THAT(*PosixEnv().ReadFile(made.key_file),
              testing::StartsWith("-----BEGIN EC PRIVATE KEY-----\n"));
}

TEST_F(SelfSignedTest, ReusesExistingFiles) {
  ASSERT_OK_AND_ASSIGN(const Options made, WithSelfSigned({}, made_, {"m0"}, 1));
  const std::string first = *PosixEnv().ReadFile(made.cert_file);
  ASSERT_OK(WithSelfSigned({}, made_, {"m1"}, 1).status());
  EXPECT_EQ(*PosixEnv().ReadFile(made.cert_file), first);
  ASSERT_OK(PosixEnv().RemoveFile(made.key_file));
  ASSERT_OK(WithSelfSigned({}, made_, {"m1"}, 1).status());
  EXPECT_NE(*PosixEnv().ReadFile(made.cert_file), first);
}

TEST_F(SelfSignedTest, DisablesPeerVerification) {
  const Options asked{.trusted_ca_file = "ca.pem",
                      .client_cert_auth = true,
                      .allowed_cns = {"a"},
                      .min_version = Version::kTls13};
  ASSERT_OK_AND_ASSIGN(const Options made, WithSelfSigned(asked, made_, {"m0"}, 1));
  EXPECT_EQ(made.trusted_ca_file, "");
  EXPECT_FALSE(made.client_cert_auth);
  EXPECT_TRUE(made.allowed_cns.empty());
  EXPECT_TRUE(made.skip_server_verification);
  EXPECT_EQ(made.min_version, Version::kTls13);
}

TEST_F(SelfSignedTest, YearsHaveBounds) {
  EXPECT_EQ(WithSelfSigned({}, made_, {"m0"}, 0).status().message(),
            "selfSignedCertValidity is invalid,it should be greater than 0");
  EXPECT_CODE(kInvalidArgument, WithSelfSigned({}, made_, {"m0"}, 100'000).status());
  EXPECT_OK(WithSelfSigned({}, made_, {"m0"}, 200).status());
}

}  // namespace
}  // namespace kvorum::tls
