#pragma once
// ProxyRules finds the proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY name for a URL, by the rules
// of Go's golang.org/x/net/http/httpproxy.
//
// The URL's scheme selects the variable, whose upper-case name has precedence. "localhost",
// loopback addresses and Unix sockets never have a proxy. NO_PROXY is a comma-separated list of:
//
//   *                           every host
//   10.0.0.0/8                  the addresses of a network; host names are not resolved
//   10.0.0.1, [::2]:2380        an address, with an optional port
//   example.org[:port]          the name and its subdomains
//   .example.org, *.example.org only the subdomains
//
// Unlike in Go, internationalized names must be given in their ASCII form.
//
// Threads: immutable after construction.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/go/urls.h"
#include "base/status.h"

namespace kvorum::http {

struct Proxy {
  std::string variable;  // The name of the variable that defines the proxy.
  // InvalidArgument unless the value is an http URL or "host[:port]". It contains no credentials.
  Status status;
  Url url;                    // Without credentials.
  std::string authorization;  // The value of the Proxy-Authorization header, or "".
};

class ProxyRules {
 public:
  // `variable` returns the value of an environment variable, or "" if it is unset.
  explicit ProxyRules(const std::function<std::string(const std::string&)>& variable);
  static ProxyRules FromEnvironment();

  // Returns null if `url` is to be reached directly. The result lives as long as this object.
  const Proxy* ProxyFor(const Url& url) const;

 private:
  std::optional<Proxy> http_;
  std::optional<Proxy> https_;
  std::vector<std::string> exclusions_;  // The entries of NO_PROXY, in lower case.
};

}  // namespace kvorum::http
