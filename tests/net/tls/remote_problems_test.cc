#include "net/tls/inspect/remote_problems.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/strings.h"
#include "net/tls/session/open_sessions.h"
#include "net/tls/session/reload_status.h"
#include "tests/net/tls/fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::tls {
namespace {

class RemoteProblemsTest : public TlsTest {
 protected:
  RemoteProblemsTest() {
    server_options_.alpn = {"h2"};
    server_options_.trusted_ca_file = Write("cas.pem", old_.cert_pem());
  }
  ~RemoteProblemsTest() override {
    Disconnect();
    ExamineClients(SystemClock().WallNow());
  }

  // The certificate is valid between these hours, counted from now.
  void ConnectWith(const CertificateAuthority& issuer, int64_t from = -1, int64_t to = 8760) {
    UseForClient(issuer.Issue({.common_name = "app", .from_s = from * 3600, .to_s = to * 3600}));
    Disconnect();
    ConnectAndRun();
    EXPECT_TRUE(Connected()) << ServerError();
  }
  void Disconnect() { server_.reset(); }
  void SetBundle(const std::string& pem) {
    ASSERT_OK(PosixEnv().Rename(Write("next.pem", pem), server_options_.trusted_ca_file));
    ReloadChangedFiles();
  }
  // Returns the problems of clients after so many days, as "type subject;".
  static std::string After(int days) {
    ExamineClients(SystemClock().WallNow() + std::chrono::days(days));
    std::string text;
    for (const RemoteProblem& one : RemoteProblems(TimePoint::max())) {
      StrAppend(&text, one.type, " ", one.subject, ";");
    }
    return text;
  }

  const CertificateAuthority old_{"kvorum authority 20260101T000000.000000000Z"};
  const CertificateAuthority new_{"kvorum authority 20270101T000000.000000000Z"};
};

TEST_F(RemoteProblemsTest, ReportsAClientUntilItReconnectsWithARenewedCertificate) {
  ConnectWith(old_);
  EXPECT_EQ(After(334), "");
  EXPECT_EQ(After(336), "certificate_expiring CN=app;");
  EXPECT_EQ(After(366), "certificate_expiring CN=app;");
  ConnectWith(old_, -1, 20000);
  EXPECT_EQ(After(366), "");
}

TEST_F(RemoteProblemsTest, WarnsOnlyInTheLastTenthOfTheValidityPeriod) {
  ConnectWith(old_, 0, 2160);  // 90 days
  EXPECT_EQ(After(80), "");
  EXPECT_EQ(After(82), "certificate_expiring CN=app;");
}

TEST_F(RemoteProblemsTest, AShortLivedCertificateIsJudgedAtItsHandshake) {
  ConnectWith(old_, -16, 8);
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(100), "");
  ConnectWith(old_, -23, 1);
  EXPECT_EQ(After(0), "certificate_expiring CN=app;");
}

TEST_F(RemoteProblemsTest, ReportsAnOpenConnectionOnceItsCaHasASuccessor) {
  ConnectWith(old_.Intermediate("team"));
  EXPECT_EQ(After(0), "");
  SetBundle(new_.cert_pem() + old_.cert_pem());
  EXPECT_EQ(After(0), "certificate_ca_retiring CN=app;");
  ConnectWith(new_);
  EXPECT_EQ(After(0), "");
}

TEST_F(RemoteProblemsTest, CasThatCoexistAreNotBeingRetired) {
  const CertificateAuthority other("another CA");
  ConnectWith(old_);
  for (const std::string& bundle :
       {other.cert_pem() + old_.cert_pem(), old_.cert_pem() + new_.cert_pem()}) {
    SetBundle(bundle);
    EXPECT_EQ(After(0), "");
  }
  SetBundle(new_.cert_pem() + old_.cert_pem() + other.cert_pem());
  ConnectWith(other);
  EXPECT_EQ(After(0), "");
}

TEST_F(RemoteProblemsTest, APeerIsNoClient) {
  server_options_.alpn.clear();
  ConnectWith(old_);
  EXPECT_EQ(After(366), "");
}

TEST_F(RemoteProblemsTest, KeepsTheClientsThatExpireFirstAndEscapesTheirSubjects) {
  ConnectWith(old_);
  ASSERT_OK_AND_ASSIGN(const auto material, server_context_->ForServer());
  for (int64_t i = 40; i > 0; --i) {
    const auto session = std::make_shared<OpenSession>();
    const CertificatePair pair =
        old_.Issue({.common_name = StrCat("\"\n", i), .from_s = -100'000'000, .to_s = i * 3600});
    ASSERT_OK_AND_ASSIGN(session->chain, ParseCertificates(pair.cert_pem));
    material->sessions->Add(session);
  }
  std::string expected;
  for (int i = 1; i <= 16; ++i) StrAppend(&expected, R"(certificate_expiring CN=\"\0A)", i, ";");
  EXPECT_EQ(After(0), expected);
  for (const auto& session : material->sessions->All()) material->sessions->Remove(session);
}

TEST_F(RemoteProblemsTest, AnAddressMismatchIsBoundedAndEndsWithItsCause) {
  const Status mismatch = absl::PermissionDeniedError("not valid");
  // The other tests of this process use the real clock, whose mismatches are over by then.
  const TimePoint start = SystemClock().Now() + std::chrono::hours(1);
  for (int i = 0; i < 40; ++i) {
    NotePeerAddressCheck({.common_name = "m1"}, StrCat("10.0.0.", i), mismatch, start);
  }
  NotePeerAddressCheck({.common_name = "m2"}, "10.0.1.2", absl::OkStatus(), start);
  EXPECT_EQ(RemoteProblems(start + std::chrono::seconds(14)).size(), 16U);
  EXPECT_THAT(RemoteProblems(start + std::chrono::seconds(15)), testing::IsEmpty());
  NotePeerAddressCheck({.common_name = "m1"}, "10.0.1.1", absl::OkStatus(), start);
  NotePeerAddressCheck({.common_name = "m3"}, "10.0.1.3", absl::UnavailableError("busy"), start);
  EXPECT_THAT(RemoteProblems(start), testing::IsEmpty());
}

}  // namespace
}  // namespace kvorum::tls
