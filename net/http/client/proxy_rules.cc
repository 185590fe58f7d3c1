#include "net/http/client/proxy_rules.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "base/net/ip_address.h"
#include "base/strings.h"
#include "net/http/percent.h"
#include "net/http/url.h"

namespace kvorum::http {
namespace {

// Returns the 4 or 16 bytes of an IP address, or "" for a host name. A mapped address is IPv4.
std::string IpBytes(std::string_view host) {
  const std::string ip = CanonicalIp(WithoutZone(host)).value_or("");
  std::array<char, 16> bytes = {};
  if (inet_pton(AF_INET, ip.c_str(), bytes.data()) == 1) return {bytes.data(), 4};
  if (inet_pton(AF_INET6, ip.c_str(), bytes.data()) == 1) return {bytes.data(), bytes.size()};
  return "";
}

// Returns true if the network `cidr` contains the address with the bytes `ip`.
bool NetworkContains(std::string_view cidr, const std::string& ip) {
  const size_t slash = cidr.find('/');
  const std::string network = IpBytes(cidr.substr(0, slash));
  size_t bits = 0;
  if (ip.empty() || network.size() != ip.size() ||
      !absl::SimpleAtoi(ToAbsl(cidr.substr(slash + 1)), &bits) || bits > 8 * ip.size()) {
    return false;
  }
  for (size_t bit = 0; bit < bits; ++bit) {
    if (((network[bit / 8] ^ ip[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
  }
  return true;
}

// Returns true if the NO_PROXY entry `entry` matches the host, whose address is `ip` if it has one.
bool EntryExcludes(const std::string& entry, const HostPort& target, const std::string& ip) {
  if (entry == "*") return true;
  if (entry.find('/') != std::string::npos) return NetworkContains(entry, ip);
  const HostPort pattern = SplitHostPort(entry).value_or(HostPort{.host = entry, .port = ""});
  if (pattern.host.empty() || (!pattern.port.empty() && pattern.port != target.port)) return false;
  if (!ip.empty()) return IpBytes(pattern.host) == ip;
  std::string_view domain = pattern.host;
  if (domain.starts_with("*.")) domain.remove_prefix(1);
  if (domain.starts_with('.')) return target.host.ends_with(domain);
  return target.host == domain || target.host.ends_with(StrCat(".", domain));
}

// Returns the Basic credentials for the user and password in `url`, or "" if it has none.
std::string BasicCredentials(const Url& url) {
  std::string_view authority = std::string_view(url.text).substr(url.text.find("//") + 2);
  authority = authority.substr(0, authority.find_first_of("/?#"));
  const size_t at = authority.rfind('@');
  std::string decoded;
  if (at == std::string_view::npos || !PercentDecode(authority.substr(0, at), &decoded)) return "";
  if (authority.substr(0, at).find(':') == std::string_view::npos) decoded += ':';
  return "Basic " + absl::Base64Escape(decoded);
}

Proxy ParseProxy(const std::string& variable, const std::string& value) {
  Proxy proxy;
  proxy.variable = variable;
  const StatusOr<Url> url =
      ParseUrl(value.find("://") == std::string::npos ? "http://" + value : value);
  if (!url.ok() || url->host.empty()) {
    proxy.status = absl::InvalidArgumentError(variable + " is not a valid proxy URL");
  } else if (url->scheme != "http") {
    proxy.status = absl::InvalidArgumentError(
        StrCat(variable, " has the scheme ", url->scheme, ", but only http proxies are supported"));
  } else {
    proxy.url.scheme = url->scheme;
    proxy.url.host = url->host;
    proxy.url.text = "http://" + url->host;
    proxy.authorization = BasicCredentials(*url);
  }
  return proxy;
}

}  // namespace

ProxyRules::ProxyRules(const std::function<std::string(const std::string&)>& variable) {
  const auto spelling = [&](const std::string& name) {
    return variable(name).empty() ? absl::AsciiStrToLower(name) : name;
  };
  const auto proxy = [&](const std::string& name) -> std::optional<Proxy> {
    const std::string value = variable(name);
    if (value.empty()) return std::nullopt;
    return ParseProxy(name, value);
  };
  http_ = proxy(spelling("HTTP_PROXY"));
  https_ = proxy(spelling("HTTPS_PROXY"));
  const std::string list = absl::AsciiStrToLower(variable(spelling("NO_PROXY")));
  for (const absl::string_view entry : absl::StrSplit(list, ',', absl::SkipWhitespace())) {
    exclusions_.emplace_back(absl::StripAsciiWhitespace(entry));
  }
}

ProxyRules ProxyRules::FromEnvironment() {
  return ProxyRules([](const std::string& name) {
    const char* const value = std::getenv(name.c_str());
    return std::string(value == nullptr ? "" : value);
  });
}

const Proxy* ProxyRules::ProxyFor(const Url& url) const {
  const std::optional<Proxy>& proxy = url.is_secure() ? https_ : http_;
  if (!proxy || url.is_unix()) return nullptr;
  std::string host = url.hostname();
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);  // The URL has no port.
  const std::string ip = IpBytes(host);
  if (host == "localhost" || NetworkContains("127.0.0.0/8", ip) || ip == IpBytes("::1"))
    return nullptr;
  const HostPort target = {.host = absl::AsciiStrToLower(host), .port = DialPort(url)};
  const auto excludes = [&](const std::string& entry) { return EntryExcludes(entry, target, ip); };
  return std::ranges::any_of(exclusions_, excludes) ? nullptr : &*proxy;
}

}  // namespace kvorum::http
