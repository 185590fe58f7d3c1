#include "cmd/kvorumctl/console/loopback.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>

#include <algorithm>
#include <optional>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::ctl::console {
namespace {

bool IsPortNumber(const std::string& text) {
  int port = 0;
  return std::ranges::all_of(text, [](char c) { return absl::ascii_isdigit(c); }) &&
         absl::SimpleAtoi(text, &port) && port <= 65535;
}

// Returns the loopback IP and the port of "host:port", or nullopt for any other address. Names are
// never resolved, because their owner decides the result.
std::optional<std::string> LoopbackAddress(const std::string& address) {
  if (!std::ranges::all_of(address, [](char c) { return absl::ascii_isgraph(c); })) return {};
  const StatusOr<HostPort> parts = SplitHostPort(address);
  if (!parts.ok() || !IsPortNumber(parts->port)) return std::nullopt;
  const std::optional<std::string> ip =
      CanonicalIp(absl::EqualsIgnoreCase(parts->host, "localhost") ? "127.0.0.1" : parts->host);
  if (!ip || (*ip != "::1" && !ip->starts_with("127."))) return std::nullopt;
  return JoinHostPort(*ip, parts->port);
}

}  // namespace

StatusOr<std::string> LoopbackListenUrl(const std::string& address) {
  if (const auto loopback = LoopbackAddress(address)) return "http://" + *loopback;
  return absl::InvalidArgumentError(
      StrCat("--listen must be a loopback address and a port, such as 127.0.0.1:8080, but is ",
             GoQuote(address), "; use ssh -L to reach the console from another host"));
}

Status CheckHostAndOrigin(const http::Request& request) {
  const std::string host = request.HeaderText("host");
  if (!LoopbackAddress(host) && !LoopbackAddress(host + ":80")) {
    return absl::PermissionDeniedError("the Host header must be localhost or a loopback address");
  }
  const std::string* const origin = request.Header("origin");
  if (origin != nullptr && !absl::EqualsIgnoreCase(*origin, "http://" + host)) {
    return absl::PermissionDeniedError("the Origin header must be the console's own origin");
  }
  return absl::OkStatus();
}

Status CheckFetchSite(const http::Request& request) {
  const std::string* const site = request.Header("sec-fetch-site");
  if (site == nullptr || *site == "same-origin" || *site == "none") return absl::OkStatus();
  return absl::PermissionDeniedError("only the console's own pages may call its API");
}

}  // namespace kvorum::ctl::console
