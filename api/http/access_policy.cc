#include "api/http/access_policy.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/net/ip_address.h"
#include "net/http/rpc_mapping.h"

namespace kvorum::api {
namespace {

constexpr char kAll[] = "*";

std::set<std::string> Listed(const std::vector<std::string>& values) {
  std::set<std::string> listed(values.begin(), values.end());
  if (listed.contains(kAll)) listed.clear();
  return listed;
}

std::string HostOf(const http::Request& request) {
  const std::string* const header = request.Header("Host");
  if (header == nullptr) return "";
  const StatusOr<HostPort> parts = SplitHostPort(*header);
  return parts.ok() ? parts->host : *header;
}

// Returns what follows "://", or "" if the origin has no scheme.
std::string AuthorityOf(const std::string& origin) {
  const size_t separator = origin.find("://");
  return separator == std::string::npos ? "" : origin.substr(separator + 3);
}

// Browsers omit the default port, whereas --cors requires one.
std::string WithDefaultPort(const std::string& origin) {
  if (SplitHostPort(AuthorityOf(origin)).ok()) return origin;
  if (origin.starts_with("http://")) return origin + ":80";
  return origin.starts_with("https://") ? origin + ":443" : origin;
}

// Some WebSocket libraries require an origin, and programs then invent one such as
// "http://localhost/". A browser sends "null", or a scheme and a host without a path.
bool IsInventedOrigin(const std::string& origin) {
  if (!origin.contains("://")) return origin != "null";
  return origin.starts_with("http") && AuthorityOf(origin).contains('/');
}

// Returns true if the page was loaded from the address that it calls. A proxy may have rewritten
// Host, so two more proofs count. Only the browser can set Sec-Fetch-Site, but omits it without
// TLS. A foreign page can send kAvoid401Header only if a preflight allows it, which none does.
bool IsSameOrigin(const http::Request& request, const std::string& origin) {
  const std::string authority = AuthorityOf(origin);
  return (!authority.empty() && absl::EqualsIgnoreCase(authority, request.HeaderText("Host"))) ||
         request.HeaderText("Sec-Fetch-Site") == "same-origin" ||
         request.Header(http::kAvoid401Header) != nullptr;
}

}  // namespace

AccessPolicy::AccessPolicy(const std::vector<std::string>& origins,
                           const std::vector<std::string>& hosts,
                           const std::vector<std::string>& advertised_urls)
    : hosts_(Listed(hosts)) {
  for (const std::string& origin : origins) {
    origins_.insert(WithDefaultPort(absl::AsciiStrToLower(origin)));
  }
  for (const std::string& host : hosts) own_names_.insert(absl::AsciiStrToLower(host));
  for (const std::string& text : advertised_urls) {
    const StatusOr<Url> url = ParseUrl(text);
    if (url.ok()) own_names_.insert(absl::AsciiStrToLower(url->hostname()));
  }
}

bool AccessPolicy::Lists(const std::string& origin) const {
  return origins_.contains(kAll) || origins_.contains(WithDefaultPort(origin));
}

bool AccessPolicy::MayBeRebound(const http::Request& request) const {
  const std::string client = CanonicalIp(request.remote_host).value_or("");
  if (request.secure || (client != "::1" && !client.starts_with("127."))) return false;
  std::string host = absl::AsciiStrToLower(HostOf(request));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return !CanonicalIp(host) && host != "localhost" && !host.ends_with(".localhost") &&
         !own_names_.contains(host);
}

std::optional<http::Reply> AccessPolicy::RefusalOfPage(const http::Request& request) const {
  const std::string* const origin = request.Header("Origin");
  if (origin == nullptr || Lists(*origin) || IsInventedOrigin(*origin)) return std::nullopt;
  const bool is_foreign = !IsSameOrigin(request, *origin);
  if (!is_foreign && !MayBeRebound(request)) return std::nullopt;
  LOG_WARN("rejected an HTTP request from an origin that --cors does not list", {"origin", *origin},
           {"host", HostOf(request)});
  const std::string remedy =
      origin->starts_with("http")
          ? absl::StrCat("If you trust that page, add ", GoQuote(WithDefaultPort(*origin)),
                         " to --cors.")
          : "If you trust that page, serve it over HTTP or HTTPS, and add that origin to --cors.";
  if (is_foreign) {
    return http::TextReply(403, "kvorum: the request comes from a foreign web page. " + remedy);
  }
  return http::TextReply(
      421, absl::StrCat("kvorum: a web page used the unknown host name ", GoQuote(HostOf(request)),
                        ", as in DNS rebinding. ", remedy,
                        " Alternatively, list all of this member's names in --host-whitelist."));
}

std::string AccessPolicy::RefusalOf(const http::Request& request) const {
  if (hosts_.empty() || request.secure) return "";
  const std::string host = HostOf(request);
  if (hosts_.contains(host)) return "";
  LOG_WARN("rejecting HTTP request to prevent DNS rebinding attacks", {"host", host});
  return absl::StrCat(
      "\netcd received your request, but the Host header was unrecognized.\n\n"
      "To fix this, choose one of the following options:\n"
      "- Enable TLS, then any HTTPS request will be allowed.\n"
      "- Add the hostname you want to use to the whitelist in settings.\n"
      "  - e.g. etcd --host-whitelist ",
      GoQuote(host),
      "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks "
      "(CVE-2018-5702).\n");
}

http::Headers AccessPolicy::CorsHeaders(const http::Request& request) const {
  std::string allowed = kAll;
  if (!origins_.contains(kAll)) {
    const std::string* const origin = request.Header("Origin");
    if (origin == nullptr || !Lists(*origin)) return {};
    allowed = *origin;
  }
  return {{"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"Access-Control-Allow-Origin", allowed},
          {"Access-Control-Allow-Headers", "accept, content-type, authorization"}};
}

}  // namespace kvorum::api
