// Files that change under members that run: the next handshake goes by them, connections stay.

#include <gmock/gmock.h>

#include <memory>
#include <string>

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

}  // namespace
}  // namespace kvorum::server::peer
