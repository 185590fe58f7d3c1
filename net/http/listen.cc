#include "net/http/listen.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <vector>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include "base/go/go_errno.h"
#include "base/net/ip_address.h"
#include "base/net/lookup_host.h"
#include "base/net/socket_address.h"
#include "base/net/socket_file.h"
#include "base/strings.h"

namespace kvorum::http {
namespace {

using boost::asio::ip::tcp;

// `where` names the address in errors: "tcp 127.0.0.1:2379" or "unix /run/etcd.sock".
StatusOr<BoundSocket> ListenAt(const boost::asio::generic::stream_protocol::endpoint& endpoint,
                               const std::string& where, bool reuse_port) {
  const auto failure = [&where](std::string_view call) {
    return absl::UnavailableError(StrCat("listen ", where, ": ", call, ": ", GoErrno(errno)));
  };
  const int family = endpoint.protocol().family();
  const int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return failure("socket");
  const auto set = [fd](int level, int option, int value) {
    setsockopt(fd, level, option, &value, sizeof(value));
  };
  if (family != AF_UNIX) set(SOL_SOCKET, SO_REUSEADDR, 1);
  if (reuse_port) set(SOL_SOCKET, SO_REUSEPORT, 1);
  if (family == AF_INET6) set(IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (bind(fd, endpoint.data(), static_cast<socklen_t>(endpoint.size())) != 0 ||
      listen(fd, SOMAXCONN) != 0) {
    Status status = failure("bind");
    close(fd);
    return status;
  }
  return BoundSocket{.fd = fd, .address = LocalAddress(fd).text};
}

StatusOr<boost::asio::ip::address> AddressToBind(const std::string& host) {
  std::optional<std::string> ip = CanonicalIp(host.empty() ? "::" : host);
  if (!ip) {
    ASSIGN_OR_RETURN(const std::vector<std::string> all, LookUpHost(host));
    const auto v4 = std::find_if(all.begin(), all.end(), [](const std::string& address) {
      return address.find(':') == std::string::npos;
    });
    ip = v4 == all.end() ? all.front() : *v4;
  }
  boost::system::error_code error;
  const auto address = boost::asio::ip::make_address(*ip, error);
  if (error) return absl::InvalidArgumentError(StrCat("lookup ", host, ": ", error.message()));
  return address;
}

StatusOr<uint16_t> PortToBind(const Url& url) {
  StatusOr<uint16_t> port = ParsePort(url.port());
  RETURN_IF_ERROR(port.status(), "listen tcp");
  return port;
}

bool KernelHasIpv6() {
  const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd >= 0) close(fd);
  return fd >= 0;
}

StatusOr<BoundSocket> ListenTcp(const Url& url, bool reuse_port) {
  ASSIGN_OR_RETURN(const uint16_t port, PortToBind(url));
  ASSIGN_OR_RETURN(const boost::asio::ip::address address, AddressToBind(url.hostname()));
  const std::string where = "tcp " + JoinHostPort(url.hostname(), url.port());
  if (!address.is_unspecified()) return ListenAt(tcp::endpoint(address, port), where, reuse_port);
  if (KernelHasIpv6()) {
    StatusOr<BoundSocket> both = ListenAt(tcp::endpoint(tcp::v6(), port), where, reuse_port);
    if (both.ok() || address.is_v6()) return both;
  }
  return ListenAt(tcp::endpoint(tcp::v4(), port), where, reuse_port);
}

}  // namespace

StatusOr<BoundSocket> Listen(const Url& url, bool reuse_port) {
  if (!url.is_unix()) return ListenTcp(url, reuse_port);
  RemoveSocketFile(url.socket_path());
  return ListenAt(boost::asio::local::stream_protocol::endpoint(url.socket_path()),
                  "unix " + url.socket_path(),
                  /*reuse_port=*/false);
}

Status CheckListenUrl(const std::string& url) {
  ASSIGN_OR_RETURN(const Url parsed, ParseEndpointUrl(url));
  return parsed.is_unix() ? absl::OkStatus() : PortToBind(parsed).status();
}

}  // namespace kvorum::http
