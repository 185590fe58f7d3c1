#include "net/http/port.h"

#include <unistd.h>

#include <utility>

#include "base/strings.h"
#include "net/http/listen.h"
#include "net/http/url.h"

namespace kvorum::http {
namespace {

Status CheckHasKeyPair(const Url& url, const std::string& address, const PortOptions& options) {
  if (!url.is_secure() || (options.tls != nullptr && !options.tls->options().empty())) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      StrCat("cannot listen on TLS for ", address, ": KeyFile and CertFile are not presented"));
}

}  // namespace

Status Port::Check(const std::vector<std::string>& urls, const PortOptions& options) {
  for (const std::string& text : urls) {
    RETURN_IF_ERROR(CheckListenUrl(text));
    ASSIGN_OR_RETURN(const Url url, ParseEndpointUrl(text));
    RETURN_IF_ERROR(CheckHasKeyPair(url, url.is_unix() ? url.socket_path() : url.host, options));
  }
  return absl::OkStatus();
}

StatusOr<std::unique_ptr<Port>> Port::Bind(const std::vector<std::string>& urls,
                                           const PortOptions& options) {
  auto port = std::make_unique<Port>();
  for (const std::string& text : urls) {
    ASSIGN_OR_RETURN(const Url url, ParseEndpointUrl(text));
    ASSIGN_OR_RETURN(BoundSocket bound, Listen(url, options.reuse_port));
    port->sockets_.push_back({.fd = bound.fd, .is_secure = url.is_secure()});
    port->addresses_.push_back(std::move(bound.address));
    RETURN_IF_ERROR(CheckHasKeyPair(url, port->addresses_.back(), options));
  }
  return port;
}

Port::~Port() {
  for (const ListeningSocket& socket : sockets_) close(socket.fd);
}

std::vector<ListeningSocket> Port::Take() { return std::exchange(sockets_, {}); }

}  // namespace kvorum::http
