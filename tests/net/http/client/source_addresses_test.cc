// The kernel connects to 127.0.0.1 from 127.0.0.1, and all of 127.0.0.0/8 is local.

#include "net/http/client/source_addresses.h"

#include <absl/synchronization/notification.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "base/net/socket_address.h"
#include "net/http/client/client_connection.h"
#include "net/http/listen.h"
#include "tests/server/peer/tls_fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::http {
namespace {

class SourceAddressesTest : public server::peer::PeerTlsTest {
 protected:
  ~SourceAddressesTest() override { end_->Notify(); }

  void Use(const CertificateOptions& certificate, const std::string& advertised) {
    WritePair("own", ca_, certificate);
    context_ = NewContext(PairOptions("own"));
    sources_ = std::make_shared<SourceAddresses>(std::vector{"https://" + advertised + ":2380"},
                                                 context_, resolver_);
    sources_->Refresh();
  }
  std::string Selected() const {
    const auto from = sources_->Select(to_);
    return from ? from->to_string() : "";
  }
  // Dials a listener, and returns the source address that it sees.
  std::string Seen(const std::string& scheme, Duration timeout = std::chrono::minutes(2)) {
    const auto bound = Listen(*ParseEndpointUrl("http://127.0.0.1:0"), false);
    const auto url = ParseEndpointUrl(scheme + "://" + LocalAddress(bound->fd).text);
    IoThread io("test");
    io.loop().PostAndWait([&] {
      ClientConnection::New(&io.loop(), {.sources = sources_, .tls = context_})
          ->Connect(*url, timeout, [](const Status&) {});
    });
    pollfd readable = {.fd = bound->fd, .events = POLLIN, .revents = 0};
    EXPECT_EQ(poll(&readable, 1, 120'000), 1);
    const int fd = accept(bound->fd, nullptr, nullptr);
    std::string ip = RemoteAddress(fd).ip;
    close(fd);
    close(bound->fd);
    return ip;
  }

  const SourceAddresses::Endpoint to_{boost::asio::ip::make_address("127.0.0.1"), 2380};
  const std::shared_ptr<absl::Notification> end_ = std::make_shared<absl::Notification>();
  const std::shared_ptr<Resolver> resolver_ =
      std::make_shared<Resolver>([end = end_](const std::string& host) -> Resolver::Found {
        if (host == "silent") end->WaitForNotification();
        return {.error = {},
                .addresses = {boost::asio::ip::make_address("::1"),
                              boost::asio::ip::make_address("127.0.0.7")}};
      });
  std::shared_ptr<tls::Context> context_;
  std::shared_ptr<SourceAddresses> sources_;
};

TEST_F(SourceAddressesTest, TheKernelsChoiceStandsIfItIsCoveredOrNothingElseIs) {
  Use({.ips = {"127.0.0.2", "127.0.0.1"}}, "127.0.0.2");
  EXPECT_EQ(Selected(), "");
  Use({.ips = {"192.0.2.1", "::1"}}, "192.0.2.1");  // Not local, and of another family.
  EXPECT_EQ(Selected(), "");
  Use({.dns_names = {"other"}}, "127.0.0.2");
  EXPECT_EQ(Selected(), "");
}

TEST_F(SourceAddressesTest, PrefersThePeersNetworkAndThenTheAdvertisedAddress) {
  Use({.ips = {"127.0.0.3", "127.0.0.2"}}, "127.0.0.2");
  EXPECT_EQ(Selected(), "127.0.0.2");
  Use({.ips = {"127.9.0.2", "192.0.2.1", "127.0.0.3"}}, "127.9.0.2");
  EXPECT_EQ(Selected(), "127.0.0.3");
}

TEST_F(SourceAddressesTest, RemembersWhetherAPeerAcceptsTheKernelsChoice) {
  Use({.ips = {"127.0.0.2"}}, "127.0.0.2");
  sources_->SetPrefersDefault(to_, true);
  EXPECT_EQ(Selected(), "");
  sources_->SetPrefersDefault(to_, false);
  EXPECT_EQ(Selected(), "127.0.0.2");
}

TEST_F(SourceAddressesTest, TheFirstConnectionUsesTheAddressOfTheAdvertisedName) {
  Use({.dns_names = {"*.test"}}, "m1.test");
  EXPECT_EQ(Seen("https"), "127.0.0.7");
  EXPECT_EQ(Seen("http"), "127.0.0.1");
}

TEST_F(SourceAddressesTest, AStalledLookupOfTheOwnNameDoesNotFailAConnection) {
  Use({.dns_names = {"silent"}}, "silent");
  EXPECT_EQ(Seen("https", std::chrono::seconds(2)), "127.0.0.1");
}

}  // namespace
}  // namespace kvorum::http
