// Tests which changes of the CRL and the CA bundle close an established session, and which do not.

#include "net/tls/session/open_sessions.h"

#include <gmock/gmock.h>

#include <memory>
#include <string>

#include "base/files/env.h"
#include "net/tls/session/reload_status.h"
#include "tests/net/tls/fixture.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::tls {
namespace {

// Both sides have a certificate, a CA bundle and a CRL. The parameter is true if the server's files
// change, and false if the client's do.
class OpenSessionsTest : public TlsTest, public testing::WithParamInterface<bool> {
 protected:
  OpenSessionsTest() {
    UseForServer(server_pair_);
    UseForClient(client_pair_);
    server_options_.trusted_ca_file = Write("server-cas.pem", ca_.cert_pem());
    client_options_.trusted_ca_file = Write("client-cas.pem", ca_.cert_pem());
    server_options_.crl_file = Write("server.crl", ca_.RevocationListDer({}));
    client_options_.crl_file = Write("client.crl", ca_.RevocationListDer({}));
    ConnectAndRun();
    EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  }

  const Options& own() const { return GetParam() ? server_options_ : client_options_; }
  Session& session() const { return GetParam() ? *server_ : *client_; }
  Session& other() const { return GetParam() ? *client_ : *server_; }
  const std::string& other_serial() const {
    return (GetParam() ? client_pair_ : server_pair_).serial_hex;
  }

  static void ReplaceAndPoll(const std::string& path, const std::string& bytes) {
    ASSERT_OK(PosixEnv().WriteFile(path + ".new", bytes));
    ASSERT_OK(PosixEnv().Rename(path + ".new", path));
    ReloadChangedFiles();
  }
  void ExpectUndisturbed() {
    EXPECT_FALSE(session().draining() || AnySessionIsDraining());
    ReloadChangedFiles();
    ExpectTransfer(&other(), &session(), "request");
    ExpectTransfer(&session(), &other(), "response");
  }
  static Progress ReadByte(Session& from) {
    char byte = 0;
    size_t n = 0;
    return from.Read(&byte, 1, &n);
  }

  const CertificateAuthority next_{"next"};
  const CertificatePair server_pair_ =
      ca_.Intermediate("servers").Issue({.common_name = "server", .ips = {"127.0.0.1"}});
  const CertificatePair client_pair_ = ca_.Intermediate("clients").Issue({.common_name = "client"});
};

TEST_P(OpenSessionsTest, ARevocationClosesTheSessionAndDiscardsItsInput) {
  size_t n = 0;
  ASSERT_EQ(other().Write("x", 1, &n), Progress::kDone);
  const std::string log =
      LogOf([&] { ReplaceAndPoll(own().crl_file, ca_.RevocationListDer({other_serial()})); });
  EXPECT_THAT(log, testing::HasSubstr("serial " + other_serial() + " revoked"));
  EXPECT_EQ(ReadByte(session()), Progress::kFailed);
  EXPECT_EQ(ReadByte(other()), Progress::kEnd);
  Reconnect();
  Run();
  EXPECT_THAT(GetParam() ? ServerError() : ClientError(), testing::EndsWith(" revoked"));
}

TEST_P(OpenSessionsTest, AHandshakeThatBeganBeforeTheRevocationIsClosedToo) {
  Reconnect();
  ReplaceAndPoll(own().crl_file, ca_.RevocationListDer({other_serial()}));
  Run();
  ASSERT_TRUE(Connected());
  ReloadChangedFiles();
  EXPECT_EQ(ReadByte(other()), Progress::kEnd);
}

TEST_P(OpenSessionsTest, TheRemovalOfItsCaDrainsAndThenClosesTheSession) {
  ReplaceAndPoll(own().trusted_ca_file, next_.cert_pem());
  EXPECT_TRUE(session().draining() && AnySessionIsDraining());
  EXPECT_FALSE(other().draining());
  ExpectTransfer(&other(), &session(), "a request in flight");
  ReloadChangedFiles();
  EXPECT_EQ(ReadByte(other()), Progress::kEnd);
  EXPECT_FALSE(AnySessionIsDraining());
}

TEST_P(OpenSessionsTest, ACaThatReturnsEndsTheDrain) {
  ReplaceAndPoll(own().trusted_ca_file, next_.cert_pem());
  ReplaceAndPoll(own().trusted_ca_file, next_.cert_pem() + ca_.cert_pem());
  ExpectUndisturbed();
}

TEST_P(OpenSessionsTest, RoutineChangesCloseNothing) {
  ReplaceAndPoll(own().crl_file,
                 ca_.RevocationListDer({ca_.Issue({.common_name = "x"}).serial_hex}));
  ExpectUndisturbed();
  ReplaceAndPoll(own().trusted_ca_file, ca_.cert_pem() + next_.cert_pem());
  ExpectUndisturbed();
  const CertificatePair renewed = next_.Issue({.common_name = "renewed"});
  ReplaceAndPoll(own().key_file, renewed.key_pem);
  ReplaceAndPoll(own().cert_file, renewed.cert_pem);
  ExpectUndisturbed();
}

TEST_P(OpenSessionsTest, UnusableFilesCloseNothing) {
  const std::string truncated = next_.cert_pem() + ca_.cert_pem().substr(0, 100);
  for (const std::string& path : {own().crl_file, own().trusted_ca_file}) {
    for (const std::string& bytes : {std::string(), std::string("nonsense"), truncated}) {
      ReplaceAndPoll(path, bytes);
      ExpectUndisturbed();
    }
    ASSERT_OK(PosixEnv().RemoveFile(path));
    ReloadChangedFiles();
    ExpectUndisturbed();
  }
}

// No handshake accepts an expired certificate, so the test adds the session itself.
TEST_P(OpenSessionsTest, ExpiryClosesNothing) {
  const auto expired = std::make_shared<OpenSession>();
  expired->server = GetParam();
  const CertificatePair pair = ca_.Issue({.common_name = "old", .from_s = -600, .to_s = -60});
  ASSERT_OK_AND_ASSIGN(expired->chain, ParseCertificates(pair.cert_pem));
  ASSERT_OK_AND_ASSIGN(const auto material,
                       (GetParam() ? server_context_ : client_context_)->ForClient());
  material->sessions->Add(expired);
  ReplaceAndPoll(own().trusted_ca_file, ca_.cert_pem() + next_.cert_pem());
  EXPECT_EQ(expired->state.load(), OpenSession::State::kOpen);
  ReplaceAndPoll(own().trusted_ca_file, next_.cert_pem());
  EXPECT_EQ(expired->state.load(), OpenSession::State::kDraining);
  material->sessions->Remove(expired);
}

// The descriptor may belong to another connection by then.
TEST_P(OpenSessionsTest, TheSocketOfADetachedSessionIsLeftAlone) {
  session().Detach();
  ReplaceAndPoll(own().crl_file, ca_.RevocationListDer({other_serial()}));
  ExpectUndisturbed();
}

INSTANTIATE_TEST_SUITE_P(BothSides, OpenSessionsTest, testing::Bool());

}  // namespace
}  // namespace kvorum::tls
