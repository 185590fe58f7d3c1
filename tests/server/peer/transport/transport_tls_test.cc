// Transports that speak TLS: what goes through, and who does not. The texts are those of an etcd
// 3.7 binary.

#include <gmock/gmock.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/threads/wakeup_batch.h"
#include "server/peer/transport/transport.h"
#include "tests/server/peer/raw_http.h"
#include "tests/server/peer/tls_fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server::peer {
namespace {

using raft::MessageType;
using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

raft::Message SnapshotMessage(const TestMember& from, const TestMember& to, uint64_t index) {
  raft::Snapshot snapshot;
  snapshot.metadata.index = Index(index);
  snapshot.metadata.term = Term(1);
  snapshot.metadata.conf_state.add_voters(from.id.value());
  snapshot.data = SharedBytes("{}");
  return {.type = MessageType::kSnap,
          .to = to.id,
          .from = from.id,
          .term = Term(1),
          .snapshot = std::make_shared<const raft::Snapshot>(std::move(snapshot))};
}

using TransportTlsTest = PeerTlsTest;

// ThreadSanitizer checks here that a producer's write excludes the accept loop from the session.
TEST_F(TransportTlsTest, AProducerWritesWhileThePeerReconnects) {
  TestMember one(1, LongTimeouts(), MemberContext("one"));
  TestMember two(2, LongTimeouts(), MemberContext("two"));
  one.Meet(two);
  std::atomic<bool> stop = false;
  std::thread producer([&] {
    for (; !stop; std::this_thread::yield()) {
      const WakeupBatch sends;
      one.Send(MessageType::kApp, two, 1, "data");
    }
  });
  for (int round = 0; round < 5; ++round) {
    two.transport->RemovePeer(one.id);
    two.transport->AddPeer(one.id, {one.url()});
    two.AwaitActive(one);
  }
  for (const raft::Message& message : two.handler.AwaitMessages(100)) {
    EXPECT_EQ(message.entries.at(0).data.view(), "data");
  }
  stop = true;
  producer.join();
}

TEST_F(TransportTlsTest, MessagesOfEveryKindAndSizeArriveAtBothEnds) {
  TestMember one(1, LongTimeouts(), MemberContext("one"));
  TestMember two(2, LongTimeouts(), MemberContext("two"));
  one.Meet(two);
  one.AwaitActive(two);
  two.AwaitActive(one);
  const std::vector<size_t> sizes = {1, 16383, 16384, 16385, 1 << 20};
  for (size_t i = 0; i < sizes.size(); ++i) {
    for (const MessageType type : {MessageType::kApp, MessageType::kProp}) {
      one.Send(type, two, i, std::string(sizes[i], 'x'));
      two.Send(type, one, i, std::string(sizes[i], 'y'));
    }
  }
  for (TestMember* const member : {&one, &two}) {
    for (const raft::Message& message : member->handler.AwaitMessages(2 * sizes.size())) {
      ASSERT_EQ(message.entries.size(), 1u);
      EXPECT_EQ(message.entries[0].data.view(),
                std::string(sizes[message.index.value()], member == &one ? 'y' : 'x'));
    }
  }
}

TEST_F(TransportTlsTest, MessagesReachARemoteByPipeline) {
  TestMember one(1, LongTimeouts(), MemberContext("one"));
  TestMember two(2, LongTimeouts(), MemberContext("two"));
  one.transport->AddRemote(two.id, {two.url()});
  for (uint64_t i = 1; i <= 20; ++i) one.Send(MessageType::kAppResp, two, i);
  EXPECT_EQ(two.handler.AwaitMessages(20).size(), 20u);
}

TEST_F(TransportTlsTest, DatabasesArriveUnchanged) {
  TestMember one(1, LongTimeouts(), MemberContext("one"));
  TestMember two(2, LongTimeouts(), MemberContext("two"));
  one.Meet(two);
  constexpr uint64_t kBytes = (3 << 20) + 17;
  one.transport->SendSnapshot(SnapshotMessage(one, two, 9), std::make_unique<FakeSource>(kBytes));
  EXPECT_TRUE(one.handler.AwaitSnapshotSent(two.id));
  EXPECT_TRUE(two.handler.databases().at(9) == FakeDatabase(kBytes));
}

// As while a cluster goes over to TLS, one URL after the other.
TEST_F(TransportTlsTest, OneMemberListensWithAndWithoutTls) {
  const auto context = MemberContext("one");
  ASSERT_OK_AND_ASSIGN(auto port, http::Port::Bind({"http://127.0.0.1:0", "https://127.0.0.1:0",
                                                    "unixs://" + dir_ / "socket"},
                                                   {.tls = context}));
  const std::vector<std::string> addresses = port->addresses();
  FakeHandler handler;
  Transport transport({.tls = context, .timing = LongTimeouts()}, std::move(port));
  ASSERT_OK(transport.Open(MemberId(1), kTestCluster));
  transport.Start(&handler);
  EXPECT_EQ(Ask("http://" + addresses[0], PairOptions("one")), "");
  EXPECT_EQ(Ask("https://" + addresses[1], PairOptions("one")), "");
  EXPECT_EQ(Ask("unixs://" + addresses[2], PairOptions("one")), "");
  WritePair("one", ca_, {.ips = {"127.0.0.1"}});
  EXPECT_EQ(Ask("https://" + addresses[1], PairOptions("one")), "");
  EXPECT_THAT(Ask("unixs://" + addresses[2], PairOptions("one")),
              EndsWith("x509: certificate is not valid for any names, but wanted to match "
                       "localhost"))
      << "which a path stands for";
  transport.Stop();
}

TEST_F(TransportTlsTest, DoesNotListenOnTlsWithoutACertificate) {
  const Status status =
      http::Port::Bind({"https://127.0.0.1:0"}, {.tls = NewContext(tls::Options())}).status();
  EXPECT_CODE(kInvalidArgument, status);
  EXPECT_THAT(std::string(status.message()),
              testing::MatchesRegex("cannot listen on TLS for 127.0.0.1:[0-9]+: KeyFile and "
                                    "CertFile are not presented"));
}

struct Refusal {
  std::string name;
  std::string server_error;  // in the log
  std::string client_error;
};

class TransportTlsRefusalTest : public PeerTlsTest {
 protected:
  // Asks a member with these settings, and expects what both say.
  void ExpectRefusal(const tls::Options& server, const tls::Options& client,
                     const Refusal& expected) {
    TestMember member(1, LongTimeouts(), NewContext(server));
    EXPECT_THAT(Ask(member.url(), client), HasSubstr(expected.client_error)) << expected.name;
    AwaitLog("rejected connection on peer endpoint");
    AwaitLog(expected.server_error);
  }
};

TEST_F(TransportTlsRefusalTest, WithoutACertificate) {
  WritePair("server");
  tls::Options nobody;
  nobody.trusted_ca_file = dir_ / "ca.crt";
  ExpectRefusal(PairOptions("server"), nobody,
                {"none", R"("error":"tls: client didn't provide a certificate")",
                 "remote error: tls: certificate required"});
}

TEST_F(TransportTlsRefusalTest, UntrustedCa) {
  WritePair("server");
  WritePair("stranger", CertificateAuthority("foreign"), {.ips = {"127.0.0.1"}});
  ExpectRefusal(PairOptions("server"), PairOptions("stranger"),
                {"foreign",
                 R"("error":"tls: failed to verify certificate: x509: certificate signed by )"
                 R"(unknown authority)",
                 "remote error: tls: "});
}

TEST_F(TransportTlsRefusalTest, FromAnotherAddress) {
  WritePair("server");
  WritePair("elsewhere", ca_, {.ips = {"10.0.0.1"}});
  ExpectRefusal(PairOptions("server"), PairOptions("elsewhere"),
                {"elsewhere",
                 R"("server-name":"","ip-addresses":["10.0.0.1"],"dns-names":[],"error":"x509: )"
                 R"(certificate is valid for 10.0.0.1, not 127.0.0.1")",
                 "EOF"});
  tls::Options lenient = PairOptions("server");
  lenient.verify_client_san = false;
  TestMember member(1, LongTimeouts(), NewContext(lenient));
  EXPECT_EQ(Ask(member.url(), PairOptions("elsewhere")), "");
}

TEST_F(TransportTlsRefusalTest, Revoked) {
  WritePair("server");
  const CertificatePair pair = WritePair("revoked");
  tls::Options server = PairOptions("server");
  server.crl_file = Write("crl", ca_.RevocationListDer({pair.serial_hex}));
  ExpectRefusal(server, PairOptions("revoked"),
                {"revoked", "transport: certificate serial " + pair.serial_hex + " revoked",
                 "remote error: tls: "});
}

TEST_F(TransportTlsRefusalTest, UnderAnotherName) {
  WritePair("server");
  WritePair("peer");
  const Refusal refusal = {"name", "client certificate authentication failed",
                           "remote error: tls: bad certificate"};
  tls::Options server = PairOptions("server");
  server.allowed_cns = {"nobody", "somebody"};
  ExpectRefusal(server, PairOptions("peer"), refusal);
  server.allowed_cns = {"nobody", "peer"};
  EXPECT_EQ(Ask(TestMember(1, LongTimeouts(), NewContext(server)).url(), PairOptions("peer")), "");
  server.allowed_cns = {};
  server.allowed_hostnames = {"example.invalid"};
  ExpectRefusal(server, PairOptions("peer"), refusal);
  server.allowed_hostnames = {"example.invalid", "localhost"};
  EXPECT_EQ(Ask(TestMember(1, LongTimeouts(), NewContext(server)).url(), PairOptions("peer")), "");
}

// The member that dials is as careful.
TEST_F(TransportTlsRefusalTest, InvalidServerCertificate) {
  WritePair("peer");
  WritePair("server", CertificateAuthority("foreign"), {.ips = {"127.0.0.1"}});
  ExpectRefusal(PairOptions("server"), PairOptions("peer"),
                {"foreign", R"("error":"remote error: tls: bad certificate")",
                 "tls: failed to verify certificate: x509: certificate signed by unknown "
                 "authority"});
  WritePair("server", ca_, {.ips = {"10.0.0.1"}});
  EXPECT_THAT(Ask(TestMember(1, LongTimeouts(), NewContext(PairOptions("server"))).url(),
                  PairOptions("peer")),
              EndsWith("tls: failed to verify certificate: x509: certificate is valid for "
                       "10.0.0.1, not 127.0.0.1"));
}

TEST_F(TransportTlsRefusalTest, PlainOnATlsPort) {
  TestMember member(1, LongTimeouts(), MemberContext("server"));
  EXPECT_NE(Ask("http://" + member.address(), tls::Options()), "");
  AwaitLog(R"("error":"tls: first record does not look like a TLS handshake")");
}

TEST_F(TransportTlsRefusalTest, TlsOnAPlainPort) {
  WritePair("peer");
  TestMember member(1);
  EXPECT_THAT(Ask("https://" + member.address(), PairOptions("peer")),
              EndsWith("tls: first record does not look like a TLS handshake"));
}

// Whatever comes, the next one is served.
TEST_F(TransportTlsRefusalTest, Garbage) {
  TestMember member(1, LongTimeouts(), MemberContext("server"));
  const std::string header = "\x16\x03\x01";
  std::vector<std::string> inputs = {"",
                                     "\x16",
                                     header,
                                     header + std::string("\x02\x00", 2),
                                     header + std::string("\x00\x04\x01\x00\x00\x00", 6),
                                     header + "\xff\xff" + std::string(70000, 'x'),
                                     std::string(100000, '\0'),
                                     "GET / HTTP/1.1\r\n\r\n"};
  for (const std::string& input : inputs) {
    RawConnection connection(member.address());
    connection.Send(input);
    connection.CloseSending();
    connection.ReadToEnd();
  }
  EXPECT_EQ(Ask(member.url(), PairOptions("server")), "");
}

TEST_F(TransportTlsRefusalTest, SilentConnectionDoesNotDelayOthers) {
  TestMember member(1, LongTimeouts(), MemberContext("server"));
  std::vector<std::unique_ptr<RawConnection>> silent;
  for (int i = 0; i < 50; ++i) {
    silent.push_back(std::make_unique<RawConnection>(member.address()));
    if (i % 2 == 1) silent.back()->Send("\x16\x03");
  }
  EXPECT_EQ(Ask(member.url(), PairOptions("server")), "");
}

TEST_F(TransportTlsRefusalTest, SilentConnectionIsClosedAtTheTimeout) {
  Timing timing = LongTimeouts();
  timing.handshake_timeout = std::chrono::milliseconds(20);
  TestMember member(1, timing, MemberContext("server"));
  RawConnection connection(member.address());
  EXPECT_EQ(connection.ReadToEnd(), "");
  AwaitLog("rejected connection on peer endpoint");
  AwaitLog(": i/o timeout");
}

// A load balancer that looks whether the port is there is no news.
TEST_F(TransportTlsRefusalTest, SilentConnectionIsLoggedOnlyAtDebugLevel) {
  TestMember member(1, LongTimeouts(), MemberContext("server"));
  RawConnection(member.address()).CloseSending();
  AwaitLog("rejected connection on peer endpoint");
  EXPECT_THAT(LogText(), Not(HasSubstr(R"("level":"warn")")));
}

}  // namespace
}  // namespace kvorum::server::peer
