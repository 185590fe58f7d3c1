#include "net/tls/x509/names.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cctype>
#include <cstring>

namespace kvorum::tls {
namespace {

// From this many names on, an error gives their count instead of listing them.
constexpr size_t kNamesListedMax = 100;

std::string Lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

std::string_view WithoutFinalDot(std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);
  return host;
}

bool IsLabel(std::string_view label, bool wildcard_allowed) {
  if (label.empty()) return false;
  if (wildcard_allowed && label == "*") return true;
  for (size_t i = 0; i < label.size(); ++i) {
    const char c = label[i];
    const bool plain = std::isalnum(static_cast<unsigned char>(c)) || c == '_';
    if (!plain && !(c == '-' && i > 0)) return false;
  }
  return true;
}

// Returns true if `host` is a valid DNS name. If `pattern` is set, it may begin with "*.".
bool IsHostname(std::string_view host, bool pattern) {
  if (!pattern) host = WithoutFinalDot(host);
  if (host.empty() || host == "*") return false;
  for (bool first = true;; first = false) {
    const size_t dot = host.find('.');
    if (!IsLabel(host.substr(0, dot), pattern && first)) return false;
    if (dot == std::string_view::npos) return true;
    host.remove_prefix(dot + 1);
  }
}

// REQUIRES: both arguments are in lower case, and `host` has no trailing dot.
bool MatchesPattern(std::string_view pattern, std::string_view host) {
  if (pattern.empty() || host.empty()) return false;
  if (!pattern.starts_with("*.")) return pattern == host;
  const size_t dot = host.find('.');
  return dot != std::string_view::npos && pattern.substr(1) == host.substr(dot);
}

bool Matches(std::string_view pattern, std::string_view host) {
  const std::string lower_host = Lower(host);
  if (IsHostname(host, false) && IsHostname(pattern, true)) {
    return MatchesPattern(Lower(pattern), WithoutFinalDot(lower_host));
  }
  return !pattern.empty() && pattern != "." && !host.empty() && host != "." &&
         Lower(pattern) == lower_host;
}

std::string IpText(const unsigned char* bytes, size_t size) {
  constexpr unsigned char kMapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  char text[INET6_ADDRSTRLEN];
  if (size == 16 && std::memcmp(bytes, kMapped, sizeof(kMapped)) == 0) {
    bytes += sizeof(kMapped);
    size = 4;
  }
  if (size != 4 && size != 16) return {};
  return inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, text, sizeof(text));
}

void AddName(const GENERAL_NAME* name, PeerIdentity* names) {
  int type = 0;
  const auto* value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, &type));
  if (type != GEN_DNS && type != GEN_IPADD) return;
  const unsigned char* const data = ASN1_STRING_get0_data(value);
  const auto size = static_cast<size_t>(ASN1_STRING_length(value));
  if (type == GEN_DNS) {
    names->dns_names.emplace_back(reinterpret_cast<const char*>(data), size);
  } else if (std::string ip = IpText(data, size); !ip.empty()) {
    names->ip_addresses.push_back(std::move(ip));
  }
}

std::string Join(const std::vector<std::string>& all) {
  std::string text;
  for (const std::string& one : all) text += (text.empty() ? "" : ", ") + one;
  return text;
}

}  // namespace

std::string CommonName(X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return {};
  unsigned char* utf8 = nullptr;
  const int length =
      ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (length < 0) return {};
  std::string name(reinterpret_cast<char*>(utf8), static_cast<size_t>(length));
  OPENSSL_free(utf8);
  return name;
}

PeerIdentity IdentityOf(X509* certificate) {
  PeerIdentity names;
  names.common_name = CommonName(certificate);
  auto* const all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
    AddName(sk_GENERAL_NAME_value(all, i), &names);
  }
  GENERAL_NAMES_free(all);
  return names;
}

bool ParseIp(std::string_view text, std::string* canonical) {
  if (text.size() >= 3 && text.front() == '[' && text.back() == ']') {
    text = text.substr(1, text.size() - 2);
  }
  const std::string ended(text);
  unsigned char bytes[16];
  if (inet_pton(AF_INET, ended.c_str(), bytes) == 1) {
    *canonical = IpText(bytes, 4);
  } else if (inet_pton(AF_INET6, ended.c_str(), bytes) == 1) {
    *canonical = IpText(bytes, 16);
  } else {
    return false;
  }
  return ended.find('\0') == std::string::npos;
}

bool IsGoodFor(const PeerIdentity& names, std::string_view host) {
  std::string ip;
  if (ParseIp(host, &ip)) {
    return std::find(names.ip_addresses.begin(), names.ip_addresses.end(), ip) !=
           names.ip_addresses.end();
  }
  return std::any_of(names.dns_names.begin(), names.dns_names.end(),
                     [&](const std::string& pattern) { return Matches(pattern, host); });
}

std::string HostnameError(const PeerIdentity& names, bool has_san, std::string_view host) {
  const std::string lower_host = Lower(WithoutFinalDot(host));
  if (!has_san && MatchesPattern(Lower(names.common_name), lower_host)) {
    return "x509: certificate relies on legacy Common Name field, use SANs instead";
  }
  std::string ip;
  const bool is_ip = ParseIp(host, &ip);
  if (is_ip && host.front() == '[') host = host.substr(1, host.size() - 2);
  const std::string wanted(host);
  if (is_ip && names.ip_addresses.empty()) {
    return "x509: cannot validate certificate for " + wanted +
           " because it doesn't contain any IP SANs";
  }
  const std::vector<std::string>& valid = is_ip ? names.ip_addresses : names.dns_names;
  if (valid.size() >= kNamesListedMax) {
    return "x509: certificate is valid for " + std::to_string(valid.size()) +
           (is_ip ? " IP SANs" : " names") + ", but none matched " + wanted;
  }
  const std::string list = Join(valid);
  if (list.empty()) {
    return "x509: certificate is not valid for any names, but wanted to match " + wanted;
  }
  return "x509: certificate is valid for " + list + ", not " + wanted;
}

}  // namespace kvorum::tls
