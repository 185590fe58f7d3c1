#include "base/go/urls.h"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>
#include <cctype>

#include "base/go/go_quote.h"
#include "base/go/url_escape.h"
#include "base/strings.h"

namespace kvorum {
namespace {

Status InvalidUrl(const std::string& reason) { return absl::InvalidArgumentError(reason); }

// The text before and after a separator. `found` is false if the separator does not occur.
struct Cut {
  std::string_view before;
  std::string_view after;
  bool found = false;
};
Cut CutAt(std::string_view text, char separator) {
  const size_t at = text.find(separator);
  if (at == std::string_view::npos) return {.before = text};
  return {text.substr(0, at), text.substr(at + 1), true};
}

// Removes Unicode white space from both ends, as Go's strings.TrimSpace does.
std::string_view Trim(std::string_view text) {
  constexpr std::string_view kSpaces[] = {
      " ",      "\t",     "\n",     "\v",     "\f",     "\r",     "\xc2\x85", "\u00a0", "\u1680",
      "\u2000", "\u2001", "\u2002", "\u2003", "\u2004", "\u2005", "\u2006",   "\u2007", "\u2008",
      "\u2009", "\u200a", "\u2028", "\u2029", "\u202f", "\u205f", "\u3000"};
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view space : kSpaces) {
      if (text.starts_with(space)) text.remove_prefix(space.size());
      if (text.ends_with(space)) text.remove_suffix(space.size());
    }
  }
  return text;
}

bool IsAlnum(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; }

// Splits "scheme:rest". `found` is false if the text does not begin with a valid scheme.
StatusOr<Cut> CutScheme(std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (std::isalpha(static_cast<unsigned char>(c)) != 0) continue;
    if (c == ':') {
      if (i == 0) return InvalidUrl("missing protocol scheme");
      return Cut{text.substr(0, i), text.substr(i + 1), true};
    }
    const bool inner = IsAlnum(c) || c == '+' || c == '-' || c == '.';
    if (i == 0 || !inner) break;
  }
  return Cut{.after = text};
}

Status CheckPort(std::string_view colon_port) {
  if (colon_port.empty()) return absl::OkStatus();
  const bool digits = std::all_of(colon_port.begin() + 1, colon_port.end(),
                                  [](char c) { return c >= '0' && c <= '9'; });
  if (colon_port[0] == ':' && digits) return absl::OkStatus();
  return InvalidUrl("invalid port " + GoQuote(colon_port) + " after host");
}

bool IsIp(int family, std::string_view text) {
  in6_addr address;
  return inet_pton(family, std::string(text).c_str(), &address) == 1;
}

StatusOr<std::string> DecodeBracketedHost(std::string_view host) {
  if (host.rfind('[') != 0) return InvalidUrl("invalid IP-literal");
  const size_t close = host.rfind(']');
  if (close == std::string_view::npos) return InvalidUrl("missing ']' in host");
  RETURN_IF_ERROR(CheckPort(host.substr(close + 1)));
  const std::string_view literal = host.substr(1, close - 1);
  const size_t zone_at = std::min(literal.find("%25"), literal.size());
  ASSIGN_OR_RETURN(const std::string ip,
                   UnescapeUrlPart(literal.substr(0, zone_at), UrlPart::kHost));
  ASSIGN_OR_RETURN(const std::string zone,
                   UnescapeUrlPart(literal.substr(zone_at), UrlPart::kZone));
  if (zone.empty() && IsIp(AF_INET, ip)) return InvalidUrl("invalid IP-literal");
  if (zone == "%" || !IsIp(AF_INET6, ip)) {
    return InvalidUrl(
        StrCat("invalid host: ParseAddr(", GoQuote(ip + zone),
               "): ", zone == "%" ? "zone must be a non-empty string" : "unable to parse IP"));
  }
  return StrCat("[", ip, zone, host.substr(close));
}

StatusOr<std::string> DecodeHost(std::string_view scheme, std::string_view host) {
  if (host.find('[') != std::string_view::npos) return DecodeBracketedHost(host);
  // Only HTTP forbids further colons before the port.
  const size_t colon = scheme == "http" || scheme == "https" ? host.find(':') : host.rfind(':');
  if (colon != std::string_view::npos) RETURN_IF_ERROR(CheckPort(host.substr(colon)));
  return UnescapeUrlPart(host, UrlPart::kHost);
}

// Returns "user" or "user:password" in Go's encoding.
StatusOr<std::string> CanonicalUserinfo(std::string_view userinfo) {
  const auto allowed = [](char c) {
    return IsAlnum(c) || std::string_view("-._:~!$&'()*+,;=%@").find(c) != std::string_view::npos;
  };
  if (!std::all_of(userinfo.begin(), userinfo.end(), allowed)) {
    return InvalidUrl("net/url: invalid userinfo");
  }
  const Cut parts = CutAt(userinfo, ':');
  ASSIGN_OR_RETURN(const std::string user, UnescapeUrlPart(parts.before, UrlPart::kUserinfo));
  ASSIGN_OR_RETURN(const std::string password, UnescapeUrlPart(parts.after, UrlPart::kUserinfo));
  return StrCat(EscapeUrlPart(user, UrlPart::kUserinfo), parts.found ? ":" : "",
                EscapeUrlPart(password, UrlPart::kUserinfo));
}

// Parses "userinfo@host:port" into url->host and appends it to url->text.
Status ParseAuthority(std::string_view authority, Url* url) {
  const size_t at = authority.rfind('@');
  const bool has_userinfo = at != std::string_view::npos;
  ASSIGN_OR_RETURN(url->host, DecodeHost(url->scheme, authority.substr(has_userinfo ? at + 1 : 0)));
  if (has_userinfo) {
    ASSIGN_OR_RETURN(const std::string userinfo, CanonicalUserinfo(authority.substr(0, at)));
    StrAppend(&url->text, userinfo, "@");
  }
  url->text += EscapeUrlPart(url->host, UrlPart::kHost);
  return absl::OkStatus();
}

// Parses the text between the scheme and the query, and appends it to url->text.
Status ParseHierarchy(std::string_view rest, Url* url) {
  const bool has_scheme = !url->scheme.empty();
  if (has_scheme && !rest.starts_with('/')) {  // "localhost:2379" is a scheme and opaque text.
    url->opaque = rest;
    url->text += rest;
    return absl::OkStatus();
  }
  if (CutAt(rest, '/').before.find(':') != std::string_view::npos) {
    return InvalidUrl("first path segment in URL cannot contain colon");
  }
  if (rest.starts_with("//") && (has_scheme || !rest.starts_with("///"))) {
    if (rest != "//") url->text += "//";
    const std::string_view authority = CutAt(rest.substr(2), '/').before;
    RETURN_IF_ERROR(ParseAuthority(authority, url));
    rest.remove_prefix(2 + authority.size());
  }
  ASSIGN_OR_RETURN(url->path, UnescapeUrlPart(rest, UrlPart::kPath));
  url->text += ReescapeUrlPart(rest, url->path, UrlPart::kPath);
  return absl::OkStatus();
}

StatusOr<Url> ParseWithoutFragment(std::string_view text) {
  const auto control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  if (std::any_of(text.begin(), text.end(), control)) {
    return InvalidUrl("net/url: invalid control character in URL");
  }
  ASSIGN_OR_RETURN(const Cut scheme, CutScheme(text));
  Url url{.scheme = absl::AsciiStrToLower(ToAbsl(scheme.before))};
  if (scheme.found) url.text = url.scheme + ":";
  const Cut query = CutAt(scheme.after, '?');
  RETURN_IF_ERROR(ParseHierarchy(query.before, &url));
  if (query.found) StrAppend(&url.text, "?", query.after);
  return url;
}

// Parses and validates one element of a URL flag.
StatusOr<Url> ParseServerUrl(std::string_view text) {
  ASSIGN_OR_RETURN(Url url, ParseUrl(text));
  if (url.is_unix()) return url;
  if (url.scheme != "http" && url.scheme != "https") {
    return InvalidUrl("URL scheme must be http, https, unix, or unixs: " + std::string(text));
  }
  if (!SplitHostPort(url.host).ok()) {
    return InvalidUrl("URL address does not have the form \"host:port\": " + std::string(text));
  }
  if (!url.path.empty()) return InvalidUrl("URL must not contain a path: " + std::string(text));
  return url;
}

}  // namespace

std::string Url::hostname() const {
  const StatusOr<HostPort> address = SplitHostPort(host);
  return address.ok() ? address->host : host;
}

std::string Url::port() const {
  const StatusOr<HostPort> address = SplitHostPort(host);
  return address.ok() ? address->port : "";
}

StatusOr<HostPort> SplitHostPort(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return InvalidUrl("missing port in address");
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) return InvalidUrl("missing port in address");
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return InvalidUrl("too many colons in address");
  }
  if (host.find_first_of("[]") != std::string_view::npos) {
    return InvalidUrl("unexpected bracket in address");
  }
  return HostPort{std::string(host), std::string(text.substr(colon + 1))};
}

StatusOr<Url> ParseUrl(std::string_view text) {
  const Cut parts = CutAt(text, '#');
  StatusOr<Url> url = ParseWithoutFragment(parts.before);
  RETURN_IF_ERROR(url.status(), "parse " + GoQuote(parts.before));
  if (parts.after.empty()) return url;
  const StatusOr<std::string> fragment = UnescapeUrlPart(parts.after, UrlPart::kFragment);
  RETURN_IF_ERROR(fragment.status(), "parse " + GoQuote(text));
  StrAppend(&url->text, "#", ReescapeUrlPart(parts.after, *fragment, UrlPart::kFragment));
  return url;
}

StatusOr<std::vector<Url>> ParseUrls(std::string_view list) {
  std::vector<Url> urls;
  for (Cut chunk{.after = list, .found = true}; chunk.found;) {
    chunk = CutAt(chunk.after, ',');
    ASSIGN_OR_RETURN(Url url, ParseServerUrl(Trim(chunk.before)));
    urls.push_back(std::move(url));
  }
  std::sort(urls.begin(), urls.end(), [](const Url& a, const Url& b) { return a.text < b.text; });
  const auto same = [](const Url& a, const Url& b) { return a.text == b.text; };
  urls.erase(std::unique(urls.begin(), urls.end(), same), urls.end());
  return urls;
}

StatusOr<std::vector<Url>> ParseUrlList(const std::vector<std::string>& list) {
  if (list.empty()) return InvalidUrl("no valid URLs given");
  std::vector<Url> urls;
  for (const std::string& text : list) {
    ASSIGN_OR_RETURN(Url url, ParseServerUrl(Trim(text)));
    urls.push_back(std::move(url));
  }
  std::sort(urls.begin(), urls.end(), [](const Url& a, const Url& b) { return a.text < b.text; });
  return urls;
}

std::vector<std::string> UrlTexts(const std::vector<Url>& urls) {
  std::vector<std::string> texts;
  for (const Url& url : urls) texts.push_back(url.text);
  return texts;
}

}  // namespace kvorum
