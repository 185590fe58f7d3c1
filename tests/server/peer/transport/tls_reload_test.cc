// Tests TLS files that change while members run. They apply to the next handshake, and to an
// established connection only if they withdraw its certificate.

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "net/tls/session/reload_status.h"
#include "server/peer/transport/transport.h"
#include "tests/server/peer/tls_fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server::peer {
namespace {

using testing::HasSubstr;

class TlsReloadTest : public PeerTlsTest {
 protected:
  // Two members with streams both ways.
  TlsReloadTest()
      : one_(1, LongTimeouts(), MemberContext("one")), two_(2, LongTimeouts(), TwoContext()) {
    WritePair("client");
    one_.Meet(two_);
    one_.AwaitActive(two_);
    two_.AwaitActive(one_);
    ExpectStreamsGoOn();
  }

  // Both have a revocation list, of nobody yet.
  std::shared_ptr<tls::Context> TwoContext() {
    WritePair("two");
    tls::Options options = PairOptions("two");
    options.crl_file = Write("crl", ca_.RevocationListDer({}));
    return NewContext(options);
  }

  void ExpectStreamsGoOn() {
    const size_t before = two_.handler.message_count();
    one_.Send(raft::MessageType::kApp, two_, ++index_, "payload");
    EXPECT_EQ(two_.handler.AwaitMessages(before + 1).back().index, Index(index_));
    const std::string log = LogText();
    EXPECT_EQ(log.find("lost TCP streaming connection"), std::string::npos);
  }

  TestMember one_;
  TestMember two_;
  uint64_t index_ = 0;
};

TEST_F(TlsReloadTest, CertificateAndCaBundle) {
  // Everybody trusts the new authority first, then certificates change one by one.
  const CertificateAuthority next("next");
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  Write("ca.crt", ca_.cert_pem() + next.cert_pem());
  const CertificateOptions certificate = {.common_name = "two", .ips = {"127.0.0.1"}};
  WritePair("two", next, certificate);
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  WritePair("client", next, certificate);
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  Write("ca.crt", next.cert_pem());
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  // The member that was left behind is now a stranger.
  EXPECT_THAT(Ask(one_.url(), PairOptions("client")), HasSubstr("unknown authority"));
  WritePair("late", ca_, certificate);
  EXPECT_NE(Ask(two_.url(), PairOptions("late")), "");
  ExpectStreamsGoOn();
  WritePair("one", next, certificate);
  EXPECT_EQ(Ask(one_.url(), PairOptions("client")), "");
  ExpectStreamsGoOn();
}

TEST_F(TlsReloadTest, RevocationList) {
  const CertificatePair pair = WritePair("client");
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  Write("crl", ca_.RevocationListDer({pair.serial_hex}));
  EXPECT_NE(Ask(two_.url(), PairOptions("client")), "");
  AwaitLog("transport: certificate serial " + pair.serial_hex + " revoked");
  Write("crl", ca_.RevocationListDer({}));
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  ExpectStreamsGoOn();
}

TEST_F(TlsReloadTest, UnusableFilesLeaveThePreviousOnesInUse) {
  Write("two.key", "nonsense");
  EXPECT_EQ(Ask(two_.url(), PairOptions("client")), "");
  AwaitLog("failed to reload a TLS file");
  Write("ca.crt", "nonsense");
  tls::Options careless = PairOptions("client");
  careless.trusted_ca_file = "";
  careless.skip_server_verification = true;
  EXPECT_EQ(Ask(two_.url(), careless), "");
  ExpectStreamsGoOn();
}

// Each member has its own CA bundle and CRL, and a certificate of `ca_` when the streams come up.
class TlsWithdrawalTest : public PeerTlsTest {
 protected:
  TlsWithdrawalTest() {
    one_.Meet(two_);
    AwaitStreams(1);
  }

  std::shared_ptr<tls::Context> OwnContext(const std::string& name) {
    serials_.push_back(WritePair(name).serial_hex);
    tls::Options options = PairOptions(name);
    options.trusted_ca_file = Write(name + "-ca.crt", ca_.cert_pem() + next_.cert_pem());
    options.crl_file = Write(name + ".crl", ca_.RevocationListDer({}));
    return NewContext(options);
  }
  size_t CountInLog(std::string_view text) const {
    const std::string log = LogText();
    size_t count = 0;
    for (size_t at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) ++count;
    return count;
  }
  // Both ends of each of the four streams log its start.
  bool HasStreams(size_t times) const {
    return CountInLog("established TCP streaming") >= 8 * times;
  }
  void AwaitStreams(size_t times) const {
    while (!HasStreams(times)) std::this_thread::yield();
  }
  // Sends a burst in each direction, and returns false unless all messages arrive.
  bool ExchangeMessages() {
    for (int i = 0; i < 20; ++i) {
      const auto type = i % 2 == 0 ? raft::MessageType::kApp : raft::MessageType::kProp;
      ++sent_;
      one_.Send(type, two_, sent_, "payload");
      two_.Send(type, one_, sent_, "payload");
    }
    const TimePoint deadline = SystemClock().Now() + std::chrono::seconds(20);
    while (one_.handler.message_count() < sent_ || two_.handler.message_count() < sent_) {
      if (SystemClock().Now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }
  // Renews both certificates, and then removes the old CA from the bundles of `members`.
  void ExpectLosslessRotation(const std::vector<std::string>& members) {
    for (const char* name : {"one", "two"}) {
      WritePair(name, next_, {.common_name = name, .ips = {"127.0.0.1"}});
    }
    for (const std::string& name : members) Write(name + "-ca.crt", next_.cert_pem());
    tls::ReloadChangedFiles();
    const TimePoint deadline = SystemClock().Now() + std::chrono::seconds(20);
    while (!HasStreams(2)) {
      ASSERT_TRUE(ExchangeMessages());
      ASSERT_LT(SystemClock().Now(), deadline) << "the streams were not replaced";
    }
    tls::ReloadChangedFiles();  // Closes the old connections that remain.
    EXPECT_TRUE(ExchangeMessages());
    EXPECT_EQ(one_.handler.unreachable_count(two_.id) + two_.handler.unreachable_count(one_.id),
              0u);
    EXPECT_EQ(CountInLog("peer became inactive"), 0u);
  }

  const CertificateAuthority next_{"next"};
  std::vector<std::string> serials_;
  TestMember one_{1, LongTimeouts(), OwnContext("one")};
  TestMember two_{2, LongTimeouts(), OwnContext("two")};
  size_t sent_ = 0;
};

TEST_F(TlsWithdrawalTest, NoMessageIsLostWhenOneMemberRetiresTheOldCa) {
  ExpectLosslessRotation({"one"});
}

TEST_F(TlsWithdrawalTest, NoMessageIsLostWhenBothMembersRetireTheOldCa) {
  ExpectLosslessRotation({"one", "two"});
}

TEST_F(TlsWithdrawalTest, ARevokedMemberLosesItsConnectionsInBothDirections) {
  Write("one.crl", ca_.RevocationListDer({serials_[1]}));
  tls::ReloadChangedFiles();
  ASSERT_GE(CountInLog("closed a connection whose certificate is no longer accepted"), 4u);
  // The pipelines, which take over from the streams, fail too.
  while (one_.handler.unreachable_count(two_.id) == 0 ||
         two_.handler.unreachable_count(one_.id) == 0) {
    one_.Send(raft::MessageType::kHeartbeat, two_, 1);
    two_.Send(raft::MessageType::kHeartbeat, one_, 1);
    std::this_thread::yield();
  }
  EXPECT_EQ(one_.handler.message_count() + two_.handler.message_count(), 0u);
  WritePair("two");
  AwaitStreams(2);
}

TEST_F(TlsWithdrawalTest, AnUnusableCrlDoesNotKeepAMemberFromDialing) {
  tls::Options options = PairOptions("one");
  options.crl_file = dir_ / "one.crl";
  PeerClient client(
      {.dial_timeout = std::chrono::minutes(2), .dial = {.tls = NewContext(options)}});
  Write("one.crl", "nonsense");
  EXPECT_OK(
      client.GetMembers({two_.url()}, std::chrono::minutes(2), Peers::Silence::kExpected).status());
}

}  // namespace
}  // namespace kvorum::server::peer
