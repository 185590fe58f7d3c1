#include "net/tls/verify/verify.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>

#include "base/go/go_quote.h"
#include "base/net/hosts_file.h"
#include "base/net/ip_address.h"
#include "base/net/lookup_host.h"
#include "net/tls/verify/reverse_lookup.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

Status LookupError(const std::string& what, int error) {
  const std::string text = error == EAI_NONAME || error == EAI_NODATA ? "no such host"
                           : error == EAI_AGAIN                       ? "server misbehaving"
                                                                      : gai_strerror(error);
  return absl::NotFoundError("lookup " + what + ": " + text);
}

StatusOr<AddressList> Resolve(const std::string& name, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* list = nullptr;
  if (const int error = getaddrinfo(name.c_str(), nullptr, &hints, &list); error != 0) {
    return LookupError(name, error);
  }
  return AddressList(list, &freeaddrinfo);
}

StatusOr<std::vector<std::string>> NamesOf(const std::string& ip) {
  ASSIGN_OR_RETURN(const AddressList address, Resolve(ip, AI_NUMERICHOST));
  char name[NI_MAXHOST];
  const int error = getnameinfo(address->ai_addr, address->ai_addrlen, name, sizeof(name), nullptr,
                                0, NI_NAMEREQD);
  if (error != 0) return LookupError(ip, error);
  // The C library follows nsswitch.conf, but returns only one name. As in Go, the hosts file takes
  // precedence over DNS for the others.
  std::vector<std::string> names = NamesInHostsFile(ReadHostsFile(), ip);
  if (names.empty()) names = LookUpPtrRecords(ip);
  names.emplace_back(name);
  return names;
}

StatusOr<std::vector<std::string>> AddressesOf(const std::string& name) {
  if (auto listed = LookUpAbsoluteNameInHostsFile(name); !listed.empty()) return listed;
  ASSIGN_OR_RETURN(const AddressList list, Resolve(name, 0));
  std::vector<std::string> addresses;
  for (const addrinfo* at = list.get(); at != nullptr; at = at->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), nullptr, 0, NI_NUMERICHOST) ==
        0) {
      addresses.emplace_back(text);
    }
  }
  return addresses;
}

// Returns "10.0.0.1" for "10.0.0.1:2380" and "::1" for "[::1]:2380", or "" if there is no port.
std::string HostOf(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return {};
  const std::string host = address.substr(0, colon);
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

bool MatchesReverse(const std::vector<std::string>& patterns, std::string name) {
  if (name.ends_with('.')) name.pop_back();
  return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
    return pattern.starts_with("*.") ? name.ends_with(pattern.substr(1)) : name == pattern;
  });
}

// Returns true if DNS links `host` to one of `patterns`. Otherwise *why is the last lookup error,
// or OK if no lookup failed.
bool HasDnsName(const std::string& host, const std::vector<std::string>& patterns,
                const Lookup& lookup, Status* why) {
  const StatusOr<std::vector<std::string>> names = lookup.names_of(host);
  *why = names.status();
  if (names.ok() && std::any_of(names->begin(), names->end(), [&](const std::string& name) {
        return MatchesReverse(patterns, name);
      })) {
    return true;
  }
  const auto is_host = [&host](const std::string& address) {
    return CanonicalIp(WithoutZone(address)) == host;
  };
  for (const std::string& name : patterns) {
    if (name.starts_with("*.")) continue;
    const StatusOr<std::vector<std::string>> addresses = lookup.addresses_of(name);
    if (!addresses.ok()) {
      *why = addresses.status();
    } else if (std::any_of(addresses->begin(), addresses->end(), is_host)) {
      return true;
    }
  }
  return false;
}

std::string NoDnsName(const std::string& host, const std::vector<std::string>& patterns,
                      const Status& why) {
  std::string list;
  for (const std::string& name : patterns) list += (list.empty() ? "" : " ") + GoQuote(name);
  return "tls: " + GoQuote(host) + " does not match any of DNSNames [" + list + "]" +
         (why.ok() ? "" : " (" + std::string(why.message()) + ")");
}

}  // namespace

bool VerifyAddressWithoutLookup(const PeerIdentity& peer, const std::string& remote_address,
                                Status* outcome) {
  *outcome = absl::OkStatus();
  if (peer.ip_addresses.empty() && peer.dns_names.empty()) return true;
  const std::string host = HostOf(remote_address);
  if (host.empty()) {
    *outcome =
        absl::PermissionDeniedError("address " + remote_address + ": missing port in address");
    return true;
  }
  if (!peer.ip_addresses.empty() && IsGoodFor(peer, host)) return true;
  if (!peer.dns_names.empty()) return false;
  *outcome = absl::PermissionDeniedError(HostnameError(peer, true, host));
  return true;
}

Status VerifyAddress(const PeerIdentity& peer, const std::string& remote_address) {
  return VerifyAddress(peer, remote_address, {.names_of = NamesOf, .addresses_of = AddressesOf});
}

Status VerifyAddress(const PeerIdentity& peer, const std::string& remote_address,
                     const Lookup& lookup) {
  Status outcome;
  if (VerifyAddressWithoutLookup(peer, remote_address, &outcome)) return outcome;
  const std::string host = HostOf(remote_address);
  Status why;
  if (HasDnsName(host, peer.dns_names, lookup, &why)) return absl::OkStatus();
  return absl::PermissionDeniedError(NoDnsName(host, peer.dns_names, why));
}

}  // namespace kvorum::tls
