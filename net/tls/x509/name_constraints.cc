#include "net/tls/x509/name_constraints.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <arpa/inet.h>

#include <bit>
#include <optional>
#include <string_view>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::tls {
namespace {

constexpr std::string_view kIpv4MappedPrefix("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);

bool IsAsciiText(std::string_view text) { return absl::c_all_of(text, absl::ascii_isascii); }

// Go requires only that no label is empty, and that all characters are visible.
bool IsDomain(std::string_view name) {
  return !name.starts_with('.') && !name.ends_with('.') &&
         name.find("..") == std::string_view::npos && absl::c_all_of(name, absl::ascii_isgraph);
}

bool IsDomainConstraint(std::string_view name) {
  return IsDomain(name.size() > 1 && name.front() == '.' ? name.substr(1) : name);
}

bool IsNetmask(std::string_view mask) {
  const size_t partial = mask.find_first_not_of('\xff');
  if (partial == std::string_view::npos) return true;
  const auto byte = static_cast<unsigned char>(mask[partial]);
  return std::countl_one(byte) == std::popcount(byte) &&
         mask.find_first_not_of('\0', partial + 1) == std::string_view::npos;
}

struct Mailbox {
  std::string local;   // Without quotes and escapes.
  std::string domain;  // In lower case.

  friend bool operator==(const Mailbox&, const Mailbox&) = default;
};

// Parses an address as in RFC 2821, section 4.1.2.
std::optional<Mailbox> ParseMailbox(std::string_view text) {
  constexpr std::string_view kAtomSymbols = "!#$%&'*+-/=?^_`{|}~.";
  constexpr std::string_view kNeverQuoted("\0\r\n", 3);
  const bool quoted = text.starts_with('"');
  const char end = quoted ? '"' : '@';
  std::string local;
  size_t at = quoted ? 1 : 0;
  for (; at < text.size() && text[at] != end; ++at) {
    const bool escaped = text[at] == '\\';
    if (escaped && ++at == text.size()) return {};
    const char c = text[at];
    const bool allowed =
        quoted
            ? kNeverQuoted.find(c) == std::string_view::npos && (escaped || c != '\t')
            : escaped || absl::ascii_isalnum(c) || kAtomSymbols.find(c) != std::string_view::npos;
    if (!allowed) return {};
    local += c;
  }
  if (quoted) {
    ++at;
  } else if (local.empty() || local.front() == '.' || local.back() == '.' ||
             local.find("..") != std::string::npos) {
    return {};
  }
  if (at >= text.size() || text[at] != '@' || !IsDomain(text.substr(at + 1))) return {};
  return Mailbox{local, absl::AsciiStrToLower(ToAbsl(text.substr(at + 1)))};
}

// A wildcard is excluded as soon as one of the hosts that it stands for is.
bool IsInDomain(std::string_view name, std::string_view subtree, bool excluded) {
  if (subtree.empty()) return true;
  if (absl::EndsWithIgnoreCase(ToAbsl(name), ToAbsl(subtree))) {
    const size_t prefix = name.size() - subtree.size();
    if (prefix == 0 || subtree.front() == '.' || name[prefix - 1] == '.') return true;
  }
  const size_t name_dot = name.find('.');
  const size_t subtree_dot = subtree.find('.');
  return excluded && name.starts_with('*') && name_dot != std::string_view::npos &&
         subtree_dot != std::string_view::npos &&
         absl::EqualsIgnoreCase(ToAbsl(name.substr(name_dot)), ToAbsl(subtree.substr(subtree_dot)));
}

// An IPv4-mapped SAN is valid for the IPv4 host. Unlike in Go, it therefore cannot be used to evade
// an excluded range of either version.
bool IsInNetwork(std::string_view ip, std::string_view subtree, bool excluded) {
  if (ip.size() == 16 && ip.starts_with(kIpv4MappedPrefix)) {
    if (!excluded && !subtree.starts_with(kIpv4MappedPrefix)) return false;
    if (excluded && subtree.size() == 8) ip.remove_prefix(kIpv4MappedPrefix.size());
  }
  if (subtree.size() != 2 * ip.size()) return false;
  for (size_t i = 0; i < ip.size(); ++i) {
    if (((ip[i] ^ subtree[i]) & subtree[ip.size() + i]) != 0) return false;
  }
  return true;
}

// REQUIRES: `bytes` has 4 or 16 bytes.
std::string AddressText(std::string_view bytes) {
  char text[INET6_ADDRSTRLEN] = "";
  inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text, sizeof(text));
  return CanonicalIp(text).value_or("");
}

std::string NetworkText(std::string_view subtree) {
  const size_t size = subtree.size() / 2;
  int bits = 0;
  for (const char c : subtree.substr(size)) bits += std::popcount(static_cast<unsigned char>(c));
  return StrCat(AddressText(subtree.substr(0, size)), "/", bits);
}

// Checks one name against the subtrees of its type. `matches` takes a subtree, and whether that is
// excluded.
template <typename Matches>
std::string CheckSubtrees(std::string_view type, const std::string& name,
                          std::vector<std::string> GeneralNames::* list,
                          const NameConstraints& constraints, Matches matches) {
  const std::vector<std::string>& permitted = constraints.permitted.*list;
  const auto permits = [&](const std::string& subtree) { return matches(subtree, false); };
  if (!permitted.empty() && absl::c_none_of(permitted, permits)) {
    return StrCat(type, " ", GoQuote(name), " is not permitted by any constraint");
  }
  for (const std::string& subtree : constraints.excluded.*list) {
    if (!matches(subtree, true)) continue;
    return StrCat(type, " ", GoQuote(name), " is excluded by constraint ",
                  GoQuote(list == &GeneralNames::ips ? NetworkText(subtree) : subtree));
  }
  return "";
}

std::string IpViolation(const std::string& ip, const NameConstraints& constraints) {
  return CheckSubtrees("IP address", AddressText(ip), &GeneralNames::ips, constraints,
                       [&](const std::string& s, bool out) { return IsInNetwork(ip, s, out); });
}

std::string DnsViolation(const std::string& name, const NameConstraints& constraints) {
  if (!IsDomain(name)) return "x509: cannot parse dnsName " + GoQuote(name);
  return CheckSubtrees("DNS name", name, &GeneralNames::dns, constraints,
                       [&](const std::string& s, bool out) { return IsInDomain(name, s, out); });
}

std::string UriViolation(const std::string& uri, const NameConstraints& constraints) {
  const Url url = ParseUrl(uri).value_or(Url());
  const std::string host = url.hostname();
  if (url.host.empty() || url.host.starts_with('[') || CanonicalIp(host) || !IsDomain(host) ||
      host.find(':') != std::string::npos) {
    return StrCat("URI with ", url.host.empty() ? "empty host" : "IP", " (", GoQuote(uri),
                  ") cannot be matched against constraints");
  }
  return CheckSubtrees("URI", uri, &GeneralNames::uris, constraints,
                       [&](const std::string& s, bool out) { return IsInDomain(host, s, out); });
}

std::string EmailViolation(const std::string& email, const NameConstraints& constraints) {
  const std::optional<Mailbox> mailbox = ParseMailbox(email);
  if (!mailbox) return "cannot parse rfc822Name " + GoQuote(email);
  return CheckSubtrees("email address", email, &GeneralNames::emails, constraints,
                       [&](const std::string& subtree, bool excluded) {
                         return subtree.find('@') == std::string::npos
                                    ? IsInDomain(mailbox->domain, subtree, excluded)
                                    : ParseMailbox(subtree) == mailbox;
                       });
}

}  // namespace

Status CheckSanSyntax(const GeneralNames& names) {
  const auto malformed = [](std::string_view type) {
    return absl::InvalidArgumentError(StrCat("x509: SAN ", type, " is malformed"));
  };
  if (!absl::c_all_of(names.dns, IsAsciiText)) return malformed("dNSName");
  if (!absl::c_all_of(names.emails, IsAsciiText)) return malformed("rfc822Name");
  for (const std::string& uri : names.uris) {
    const StatusOr<Url> url = ParseUrl(uri);
    if (!IsAsciiText(uri) || !url.ok() || !IsDomain(url->host)) {
      return malformed("uniformResourceIdentifier");
    }
  }
  for (const std::string& ip : names.ips) {
    if (ip.size() != 4 && ip.size() != 16) return malformed("iPAddress");
  }
  return absl::OkStatus();
}

Status CheckConstraintSyntax(const GeneralNames& subtrees) {
  const auto malformed = [](std::string_view type, const std::string& subtree) {
    return absl::InvalidArgumentError(
        StrCat("x509: failed to parse ", type, " constraint ", GoQuote(subtree)));
  };
  for (const std::string& name : subtrees.dns) {
    if (!IsDomainConstraint(name)) return malformed("dnsName", name);
  }
  for (const std::string& name : subtrees.uris) {
    if (!IsDomainConstraint(name) || CanonicalIp(name)) return malformed("URI", name);
  }
  for (const std::string& name : subtrees.emails) {
    const bool valid = name.find('@') == std::string::npos
                           ? IsDomainConstraint(name)
                           : IsAsciiText(name) && ParseMailbox(name).has_value();
    if (!valid) return malformed("rfc822Name", name);
  }
  for (const std::string& range : subtrees.ips) {
    if ((range.size() != 8 && range.size() != 32) || !IsNetmask(range.substr(range.size() / 2))) {
      return malformed("IP", range);
    }
  }
  return absl::OkStatus();
}

std::string ConstraintViolation(const GeneralNames& names, const NameConstraints& constraints) {
  std::string violation;
  const auto check = [&](const std::vector<std::string>& list, auto violation_of) {
    for (size_t i = 0; i < list.size() && violation.empty(); ++i) {
      violation = violation_of(list[i], constraints);
    }
  };
  check(names.ips, IpViolation);
  check(names.dns, DnsViolation);
  check(names.uris, UriViolation);
  check(names.emails, EmailViolation);
  return violation;
}

}  // namespace kvorum::tls
