#pragma once
// AccessPolicy enforces the host whitelist for HTTP on the client port, and produces CORS headers.
//
// A plaintext request with an unlisted Host header is rejected, because an attacker's page may have
// pointed its own name at this address (DNS rebinding). TLS requests are exempt, because the
// certificate would not match that name. Follows etcd server/embed/serve.go (accessController) and
// server/etcdserver/server_access_control.go.

#include <set>
#include <string>
#include <vector>

#include "net/http/exchange.h"

namespace kvorum::api {

class AccessPolicy {
 public:
  // The values of --cors and --host-whitelist. A list that is empty or contains "*" allows
  // everything.
  AccessPolicy(const std::vector<std::string>& origins, const std::vector<std::string>& hosts);

  // Returns the body of the 421 (Misdirected Request) response, or "" if the request is allowed.
  std::string RefusalOf(const http::Request& request) const;
  // Returns the CORS headers for any response to `request`.
  http::Headers CorsHeaders(const http::Request& request) const;

 private:
  // An empty set allows everything.
  std::set<std::string> origins_;
  std::set<std::string> hosts_;
};

}  // namespace kvorum::api
