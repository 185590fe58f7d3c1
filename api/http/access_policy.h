#pragma once
// AccessPolicy keeps web pages from using a visitor's browser to reach the client port, and
// produces CORS headers. docs/design/clients.md gives the reasons for its rules.
//
// A browser names the calling page in the Origin header of every POST request and WebSocket
// handshake. Such a request is served only if --cors lists the origin, or if the page came from the
// address that it calls. A page may also have pointed its own DNS name at this address (DNS
// rebinding), so the Host header of a plaintext request is checked: always if --host-whitelist is
// set, and otherwise if the request has an Origin and comes from a loopback address. TLS requests
// are exempt, because the certificate would not match that name.
//
// The whitelist and the CORS headers follow etcd server/embed/serve.go (accessController) and
// server/etcdserver/server_access_control.go. etcd refuses no origin.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/http/exchange.h"

namespace kvorum::api {

class AccessPolicy {
 public:
  // The values of --cors, --host-whitelist and --advertise-client-urls. "*" allows every origin or
  // host, and so does an empty list of hosts.
  AccessPolicy(const std::vector<std::string>& origins, const std::vector<std::string>& hosts,
               const std::vector<std::string>& advertised_urls = {});

  // Returns the body of the 421 (Misdirected Request) response, or "" if --host-whitelist allows
  // the request.
  std::string RefusalOf(const http::Request& request) const;
  // Returns the response to a request of a foreign web page, or nullopt for any other request.
  std::optional<http::Reply> RefusalOfPage(const http::Request& request) const;
  // Returns the CORS headers for any response to `request`.
  http::Headers CorsHeaders(const http::Request& request) const;

 private:
  bool Lists(const std::string& origin) const;
  // Returns true if a stranger may control the DNS name in the Host header.
  bool MayBeRebound(const http::Request& request) const;

  std::set<std::string> origins_;    // Each has a port, except for "*".
  std::set<std::string> hosts_;      // An empty set allows everything.
  std::set<std::string> own_names_;  // The listed and the advertised hosts, in lower case.
};

}  // namespace kvorum::api
