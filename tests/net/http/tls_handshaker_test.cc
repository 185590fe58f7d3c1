// Looking names up, with a name service of the test's.

#include "net/http/tls_handshaker.h"

#include <absl/synchronization/notification.h>

#include <atomic>
#include <memory>
#include <string>

#include "net/http/acceptor.h"
#include "net/http/port.h"
#include "tests/server/peer/tls_fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::http {
namespace {

constexpr size_t kLookupThreads = 4;

// A port with TLS, where every request is answered with 404: as an error, but served.
class TlsHandshakerTest : public server::peer::PeerTlsTest {
 protected:
  using LookUp = std::function<Status(const tls::PeerIdentity&, const std::string&)>;

  void Serve(LookUp look_up) {
    context_ = MemberContext("server");
    auto port = http::Port::Bind({"https://127.0.0.1:0"}, {.tls = context_});
    ASSERT_OK(port.status());
    url_ = "https://" + (*port)->addresses()[0];
    lookups_.Start(kLookupThreads);
    thread_ = std::make_unique<http::IoThread>("greeter");
    acceptor_ = std::make_unique<http::Acceptor>(
        thread_->shared_loop(), &server_,
        http::TlsHandshaker::Options{.context = context_.get(),
                                     .lookups = &lookups_,
                                     .port = "peer",
                                     .timeout = std::chrono::minutes(2),
                                     .look_up = std::move(look_up)});
    thread_->loop().PostAndWait([&] { acceptor_->Start((*port)->Take()); });
  }
  void StopServing() {
    thread_->loop().PostAndWait([&] {
      acceptor_->Stop();
      server_.CloseAll();
    });
    thread_->Stop();
  }

  // The server's answer to a client with a certificate for this name, or for none but its address.
  std::string ConnectAs(const std::string& dns_name) {
    CertificateOptions certificate = {.common_name = "peer"};
    if (dns_name.empty()) {
      certificate.ips = {"127.0.0.1"};
    } else {
      certificate.dns_names = {dns_name};
    }
    WritePair("peer-" + dns_name, ca_, certificate);
    return Ask(url_, PairOptions("peer-" + dns_name));
  }

  static constexpr char kServed[] = "unexpected http status 404";

  std::string url_;
  std::shared_ptr<tls::Context> context_;
  http::Server server_{[](const std::shared_ptr<http::Exchange>& exchange) {
    exchange->Respond(http::TextReply(404, "404 page not found"));
  }};
  std::unique_ptr<http::IoThread> thread_;
  std::unique_ptr<http::Acceptor> acceptor_;
  WorkerPool lookups_;
};

TEST_F(TlsHandshakerTest, HandshakeWithoutALookupDoesNotWaitForOthers) {
  absl::Notification asked;
  absl::Notification response;
  Serve([&](const tls::PeerIdentity& peer, const std::string& remote_address) {
    EXPECT_EQ(peer.dns_names, std::vector<std::string>{"slow.invalid"});
    EXPECT_TRUE(remote_address.starts_with("127.0.0.1:"));
    asked.Notify();
    response.WaitForNotification();
    return absl::OkStatus();
  });
  std::string slow;
  std::thread thread([&] { slow = ConnectAs("slow.invalid"); });
  asked.WaitForNotification();
  EXPECT_TRUE(ConnectAs("").ends_with(kServed));
  response.Notify();
  thread.join();
  EXPECT_TRUE(slow.ends_with(kServed)) << slow;
  StopServing();
}

TEST_F(TlsHandshakerTest, RejectsANameThatDoesNotMatchTheAddress) {
  Serve([](const tls::PeerIdentity& peer, const std::string&) {
    return peer.dns_names.front() == "known.invalid" ? absl::OkStatus()
                                                     : absl::UnavailableError("who is that?");
  });
  EXPECT_TRUE(ConnectAs("known.invalid").ends_with(kServed));
  EXPECT_FALSE(ConnectAs("stranger.invalid").ends_with(kServed));
  AwaitLog(R"("ip-addresses":[],"dns-names":["stranger.invalid"],"error":"who is that?")");
  StopServing();
}

TEST_F(TlsHandshakerTest, QueuedLookupsAreCancelledWithTheirConnections) {
  std::atomic<size_t> asked = 0;
  absl::Notification response;
  Serve([&](const tls::PeerIdentity&, const std::string&) {
    ++asked;
    response.WaitForNotification();
    return absl::OkStatus();
  });
  WritePair("peer", ca_, {.dns_names = {"slow.invalid"}});
  std::vector<std::thread> peers;
  for (size_t i = 0; i < 2 * kLookupThreads; ++i) {
    peers.emplace_back([&] { EXPECT_NE(Ask(url_, PairOptions("peer")), ""); });
  }
  while (asked < kLookupThreads) std::this_thread::yield();
  StopServing();
  response.Notify();
  lookups_.Stop();
  for (std::thread& peer : peers) peer.join();
  EXPECT_EQ(asked, kLookupThreads);
}

}  // namespace
}  // namespace kvorum::http
