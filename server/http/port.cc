#include "server/http/port.h"

#include <absl/strings/ascii.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/socket_base.hpp>

#include "base/socket_address.h"
#include "base/socket_file.h"
#include "base/strings.h"
#include "server/http/url.h"

namespace kvorum::server::http {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using ReusePort = asio::detail::socket_option::boolean<SOL_SOCKET, SO_REUSEPORT>;

namespace {

struct Bound {
  int fd;
  std::string address;
};

Status ListenError(std::string_view where, error_code error) {
  std::string text = error.message();
  if (!text.empty()) text[0] = absl::ascii_tolower(static_cast<unsigned char>(text[0]));
  return absl::UnavailableError(StrCat("listen ", where, ": bind: ", text));
}

std::string AddressText(const tcp::endpoint& endpoint) {
  const std::string host = endpoint.address().to_string();
  return endpoint.address().is_v6() ? StrCat("[", host, "]:", endpoint.port())
                                    : StrCat(host, ":", endpoint.port());
}

StatusOr<Bound> ListenAt(const tcp::endpoint& endpoint, const std::string& where, bool reuse_port) {
  asio::io_context io;
  tcp::acceptor acceptor(io);
  error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(asio::socket_base::reuse_address(true), error);
  if (!error && reuse_port) acceptor.set_option(ReusePort(true), error);
  if (!error && endpoint.address().is_v6()) acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (!error) acceptor.native_non_blocking(true, error);
  if (error) return ListenError(where, error);
  Bound bound;
  bound.address = AddressText(acceptor.local_endpoint(error));
  bound.fd = acceptor.release(error);
  if (error) return ListenError(where, error);
  return bound;
}

// An IPv4 address if the name has one.
StatusOr<tcp::endpoint> Resolve(const Url& url) {
  asio::io_context io;
  tcp::resolver resolver(io);
  error_code error;
  const auto found = resolver.resolve(url.host, url.port, tcp::resolver::passive, error);
  if (error || found.empty()) {
    return absl::InvalidArgumentError(StrCat("lookup ", url.host, ": ", error.message()));
  }
  tcp::endpoint chosen = found.begin()->endpoint();
  for (const auto& one : found) {
    if (one.endpoint().address().is_v4()) return one.endpoint();
  }
  return chosen;
}

// Both wildcards mean every address of both families, as in Go; then a machine without IPv6.
StatusOr<Bound> ListenTcp(const Url& url, bool reuse_port) {
  RETURN_IF_ERROR(ParsePort(url.port).status(), "listen tcp");
  const std::string where = "tcp " + url.HostHeader();
  ASSIGN_OR_RETURN(const tcp::endpoint endpoint, Resolve(url));
  if (url.host == "0.0.0.0") {
    auto both = ListenAt(tcp::endpoint(tcp::v6(), endpoint.port()), where, reuse_port);
    if (both.ok()) return both;
  }
  return ListenAt(endpoint, where, reuse_port);
}

StatusOr<Bound> ListenUnix(const Url& url) {
  using asio::local::stream_protocol;
  RemoveSocketFile(url.path);
  asio::io_context io;
  stream_protocol::acceptor acceptor(io);
  error_code error;
  acceptor.open(stream_protocol(), error);
  if (!error) acceptor.bind(stream_protocol::endpoint(url.path), error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (!error) acceptor.native_non_blocking(true, error);
  Bound bound;
  if (!error) bound.fd = acceptor.release(error);
  if (error) return ListenError("unix " + url.path, error);
  bound.address = url.path;
  return bound;
}

}  // namespace

StatusOr<std::unique_ptr<Port>> Port::Bind(const std::vector<std::string>& urls,
                                           const PortOptions& options) {
  auto port = std::make_unique<Port>();
  for (const std::string& text : urls) {
    ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    auto bound = url.is_unix ? ListenUnix(url) : ListenTcp(url, options.reuse_port);
    if (!bound.ok()) return std::move(bound).status();
    port->sockets_.push_back({.fd = bound->fd, .is_secure = url.is_secure});
    port->addresses_.push_back(std::move(bound->address));
    if (url.is_secure && (options.tls == nullptr || options.tls->options().empty())) {
      return absl::InvalidArgumentError(StrCat("cannot listen on TLS for ", port->addresses_.back(),
                                               ": KeyFile and CertFile are not presented"));
    }
  }
  return port;
}

Port::~Port() {
  for (const ListeningSocket& socket : sockets_) close(socket.fd);
}

std::vector<ListeningSocket> Port::Take() { return std::exchange(sockets_, {}); }

}  // namespace kvorum::server::http
