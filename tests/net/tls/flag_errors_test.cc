#include "net/tls/inspect/flag_errors.h"

#include <gmock/gmock.h>

#include <string>

#include "net/tls/session/context.h"
#include "tests/net/tls/fixture.h"

namespace kvorum::tls {
namespace {

class FlagErrorsTest : public TlsTest {
 protected:
  // Returns the startup error for the server's options.
  std::string Error(std::string_view prefix = "") {
    const Status status = Context::New(server_options_).status();
    return std::string(WithFlags(status, server_options_, prefix).message());
  }
};

TEST_F(FlagErrorsTest, APairIsNamedWithBothFlags) {
  const std::string cert = server_options_.cert_file;
  const std::string key = server_options_.key_file;
  const std::string missing = dir_ / "missing.pem";
  server_options_.cert_file = missing;
  const std::string why =
      " --key-file=" + key + ": open " + missing + ": no such file or directory";
  EXPECT_EQ(Error(), "--cert-file=" + missing + why);
  server_options_.cert_file = cert;
  server_options_.key_file = cert;
  EXPECT_EQ(Error("peer-"),
            "--peer-cert-file=" + cert + " --peer-key-file=" + cert +
                ": tls: found a certificate rather than a key in the PEM for the private key");
}

TEST_F(FlagErrorsTest, OtherFilesAreNamedAlone) {
  const std::string bad = Write("bad.pem",
                                "-----BEGIN CERTIFICATE-----\nAAAA\n"
                                "-----END CERTIFICATE-----\n");
  server_options_.trusted_ca_file = bad;
  EXPECT_EQ(Error("peer-"), "--peer-trusted-ca-file=" + bad + ": x509: malformed certificate");
  server_options_.trusted_ca_file = "";
  server_options_.crl_file = bad;
  EXPECT_EQ(Error(), "--client-crl-file=" + bad + ": x509: malformed crl");
  EXPECT_EQ(Error("peer-"), "--peer-crl-file=" + bad + ": x509: malformed crl");
}

TEST_F(FlagErrorsTest, DiscoveryFilesAreNamedByTheirFlags) {
  const std::string empty = Write("empty.pem", "");
  EXPECT_EQ(CheckClientFiles({.trusted_ca_file = empty}, "discovery-").message(),
            "--discovery-cacert=" + empty + ": the CA file contains no certificates");
  EXPECT_TRUE(
      CheckClientFiles({.trusted_ca_file = empty, .skip_server_verification = true}, "discovery-")
          .ok());
  const std::string cert = server_options_.cert_file;
  EXPECT_THAT(
      std::string(CheckClientFiles({.cert_file = cert, .key_file = empty}, "discovery-").message()),
      testing::StartsWith("--discovery-cert=" + cert + " --discovery-key=" + empty + ": "));
  EXPECT_TRUE(
      CheckClientFiles({.cert_file = cert, .key_file = server_options_.key_file}, "discovery-")
          .ok());
}

TEST_F(FlagErrorsTest, ErrorsWithoutAFileAreUnchanged) {
  server_options_.crl_file = dir_ / "missing.pem";
  const Status taken = absl::UnavailableError("listen tcp 127.0.0.1:2379: address already in use");
  EXPECT_EQ(WithFlags(taken, server_options_, ""), taken);
}

}  // namespace
}  // namespace kvorum::tls
