#include "net/tls/inspect/expiry.h"

#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <thread>

#include "net/tls/inspect/expiry_monitor.h"
#include "tests/net/tls/fixture.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::tls {
namespace {

using ::testing::_;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::DoubleNear;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;
using ::testing::SizeIs;

// Records each sample's value under "flag index subject".
class ExpirySamples : public metrics::Samples {
 public:
  void AddGauge(std::string_view, std::string_view, double value,
                const metrics::Labels& labels) override {
    if (!labels.contains("flag")) return;  // A series of kvorum_tls_reload_failing.
    values[labels.at("flag") + " " + labels.at("index") + " " + labels.at("subject")] = value;
  }
  void AddCounter(std::string_view, std::string_view, double, const metrics::Labels&) override {
    ADD_FAILURE() << "an expiry time is not a counter";
  }

  std::map<std::string, double> values;
};

class ExpiryTest : public TlsTest {
 protected:
  static constexpr int64_t kDay = int64_t{24} * 3600;

  ExpiryTest() { clock_.JumpWall(SystemClock().WallNow() - clock_.WallNow()); }

  // Returns a certificate that is valid between these days, counted from now.
  std::string Pem(const std::string& name, int64_t to_days, int64_t from_days = -100) const {
    return ca_.Issue({.common_name = name, .from_s = from_days * kDay, .to_s = to_days * kDay})
        .cert_pem;
  }
  CertificateFile File(const std::string& pem, bool is_ca_bundle = false) {
    return {"cert-file", Write("watched.pem", pem), is_ca_bundle};
  }
  std::string Error(const CertificateFile& file) const {
    return std::string(CheckValidity(file, clock_.WallNow()).message());
  }
  // Matches a time `days` from the start of the test.
  auto InDays(int64_t days) const {
    const std::chrono::duration<double> now = clock_.WallNow().time_since_epoch();
    return DoubleNear(now.count() + static_cast<double>(days * kDay), 3600);
  }
  static std::map<std::string, double> Scrape(const ExpiryMonitor& monitor) {
    ExpirySamples samples;
    monitor.Collect(&samples);
    return samples.values;
  }
  static std::string LogOfPoll(ExpiryMonitor& monitor) {
    return LogOf([&] { monitor.Poll(); });
  }

  ManualClock clock_;
};

TEST_F(ExpiryTest, EveryCertificateOfAChainMustBeValid) {
  EXPECT_EQ(Error(File(Pem("leaf", 10) + Pem("issuer", 100))), "");
  EXPECT_THAT(Error(File(Pem("leaf", -1))),
              AllOf(HasSubstr("--cert-file ("), HasSubstr("\"CN=leaf\" expired at 2")));
  EXPECT_THAT(Error(File(Pem("leaf", 10, 1))), HasSubstr("\"CN=leaf\" is not valid before 2"));
  EXPECT_THAT(Error(File(Pem("leaf", 10) + Pem("issuer", -1))), HasSubstr("\"CN=issuer\" expired"));
}

TEST_F(ExpiryTest, ACaBundleNeedsOneValidCertificate) {
  EXPECT_EQ(Error(File(Pem("old", -1) + Pem("new", 100), true)), "");
  EXPECT_THAT(Error(File(Pem("old", -1) + Pem("new", 100, 1), true)), HasSubstr("expired"));
  EXPECT_THAT(Error(File("", true)), HasSubstr("failed to find any PEM data"));
}

TEST_F(ExpiryTest, ReadsACaWithTheObsoletePemType) {
  std::string pem = Pem("ca", 100);
  ASSERT_EQ(absl::StrReplaceAll({{"CERTIFICATE-----", "X509 CERTIFICATE-----"}}, &pem), 2);
  EXPECT_EQ(Error(File(pem, true)), "");
}

TEST_F(ExpiryTest, ExportsEachCertificateAndIgnoresAKeyInTheFile) {
  const int64_t far_days = int64_t{7000} * 365;  // Beyond the range of WallTime.
  const std::string key = ca_.Issue({.common_name = "other"}).key_pem;
  ExpiryMonitor monitor({File(key + Pem("leaf", 365) + Pem("issuer", far_days))}, &clock_);
  EXPECT_EQ(LogOfPoll(monitor), "");
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair("cert-file 0 CN=leaf", InDays(365)),
                                           Pair("cert-file 1 CN=issuer", InDays(far_days))));
}

TEST_F(ExpiryTest, ALargeBundleReportsTheCertificatesThatExpireFirst) {
  std::string bundle;
  for (int i = 0; i < 40; ++i) bundle += Pem("ca", 1000 - i);
  ExpiryMonitor monitor({File(bundle, true)}, &clock_);
  monitor.Poll();
  EXPECT_THAT(Scrape(monitor),
              AllOf(SizeIs(kReportedPerFile), Contains(Pair("cert-file 0 CN=ca", _)),
                    Contains(Pair("cert-file 39 CN=ca", InDays(961)))));
}

TEST_F(ExpiryTest, WarnsFromThirtyDaysBeforeAndThenDaily) {
  ExpiryMonitor monitor({File(Pem("leaf", 31))}, &clock_);
  EXPECT_EQ(LogOfPoll(monitor), "");
  clock_.Advance(std::chrono::hours(22));
  EXPECT_EQ(LogOfPoll(monitor), "");
  clock_.Advance(std::chrono::hours(4));
  EXPECT_THAT(LogOfPoll(monitor),
              AllOf(HasSubstr("certificate expires soon"), HasSubstr(R"("days-left":29)")));
  clock_.Advance(std::chrono::hours(23));
  EXPECT_EQ(LogOfPoll(monitor), "");
  clock_.Advance(std::chrono::hours(1));
  EXPECT_THAT(LogOfPoll(monitor), HasSubstr(R"("days-left":28)"));
  clock_.Advance(std::chrono::days(30));
  EXPECT_THAT(LogOfPoll(monitor), HasSubstr("certificate has expired"));
}

TEST_F(ExpiryTest, AReplacedFileIsReportedImmediately) {
  ExpiryMonitor monitor({File(Pem("first", 5))}, &clock_);
  EXPECT_THAT(LogOfPoll(monitor), HasSubstr("CN=first"));
  // The modification time may be unchanged, so the size must differ by more than a signature's can.
  File(Pem("the-second", 50, 1) + std::string(64, '\n'));
  EXPECT_THAT(LogOfPoll(monitor), HasSubstr("certificate is not yet valid"));
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair("cert-file 0 CN=the-second", InDays(50))));
}

TEST_F(ExpiryTest, AnUnreadableFileKeepsItsValuesAndIsLoggedOnce) {
  const CertificateFile file = File(Pem("leaf", 100));
  ExpiryMonitor monitor({file}, &clock_);
  monitor.Poll();
  ASSERT_OK(PosixEnv().RemoveFile(file.path));
  EXPECT_THAT(LogOfPoll(monitor), HasSubstr("no such file or directory"));
  EXPECT_EQ(LogOfPoll(monitor), "");
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair(_, InDays(100))));
  File(Pem("leaf", 200));
  monitor.Poll();
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair(_, InDays(200))));
}

TEST_F(ExpiryTest, ACertificateWithoutItsKeyDoesNotHideTheOneInUse) {
  Connect();
  ExpiryMonitor monitor({{"cert-file", server_options_.cert_file}}, &clock_);
  monitor.Poll();
  Write("server.pem", Pem("renewed", 200));
  monitor.Poll();
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair("cert-file 0 CN=server", _)));
}

TEST_F(ExpiryTest, TheThreadFollowsARotation) {
  ExpiryMonitor monitor({File(Pem("first", 100))}, &clock_);
  ASSERT_OK(monitor.Start(std::chrono::milliseconds(1)));
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair("cert-file 0 CN=first", _)));
  ASSERT_OK(PosixEnv().Rename(Write("new.pem", Pem("second", 200)), dir_ / "watched.pem"));
  const TimePoint deadline = SystemClock().Now() + std::chrono::minutes(1);
  while (Scrape(monitor).contains("cert-file 0 CN=first") && SystemClock().Now() < deadline) {
    std::this_thread::yield();
  }
  EXPECT_THAT(Scrape(monitor), ElementsAre(Pair("cert-file 0 CN=second", InDays(200))));
}

}  // namespace
}  // namespace kvorum::tls
