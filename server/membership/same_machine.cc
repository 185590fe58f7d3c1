#include "server/membership/same_machine.h"

#include <absl/strings/ascii.h>
#include <absl/strings/strip.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <optional>

#include <boost/asio/ip/address.hpp>

#include "base/go/urls.h"
#include "base/net/hosts_file.h"
#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

using IpAddress = boost::asio::ip::address;

std::optional<IpAddress> ParseAddress(const std::string& host) {
  boost::system::error_code error;
  const IpAddress ip =
      boost::asio::ip::make_address(CanonicalIp(WithoutZone(host)).value_or(""), error);
  return error ? std::nullopt : std::optional(ip);
}

// The unspecified address counts as local, because connecting to it reaches the local host.
bool IsLocal(const std::string& host) {
  if (host.empty() || host == "localhost" || host.ends_with(".localhost")) return true;
  const std::optional<IpAddress> ip = ParseAddress(host);
  return ip && (ip->is_loopback() || ip->is_unspecified());
}

// Returns the host of a URL in lower case and without a trailing dot, or nullopt for a unix socket
// or an invalid URL.
std::optional<std::string> HostOf(const std::string& text) {
  const StatusOr<Url> url = ParseUrl(text);
  if (!url.ok() || url->is_unix()) return std::nullopt;
  const StatusOr<HostPort> address = SplitHostPort(url->host);
  return absl::AsciiStrToLower(absl::StripSuffix(address.ok() ? address->host : url->host, "."));
}

std::optional<std::string> AddressText(const sockaddr* address) {
  if (address == nullptr) return std::nullopt;
  if (address->sa_family == AF_INET) {
    const auto* const v4 = reinterpret_cast<const sockaddr_in*>(address);
    return boost::asio::ip::make_address_v4(ntohl(v4->sin_addr.s_addr)).to_string();
  }
  if (address->sa_family != AF_INET6) return std::nullopt;
  const auto* const v6 = reinterpret_cast<const sockaddr_in6*>(address);
  boost::asio::ip::address_v6::bytes_type bytes;
  std::copy_n(v6->sin6_addr.s6_addr, bytes.size(), bytes.begin());
  return boost::asio::ip::make_address_v6(bytes).to_string();
}

std::set<std::string> AddressesOfInterfaces() {
  std::set<std::string> addresses;
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return addresses;
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(first, &freeifaddrs);
  for (const ifaddrs* at = first; at != nullptr; at = at->ifa_next) {
    if (const auto text = AddressText(at->ifa_addr)) addresses.insert(*text);
  }
  return addresses;
}

}  // namespace

std::set<std::string> LocalHosts(const std::string& hosts_file,
                                 const std::set<std::string>& addresses) {
  std::set<std::string> hosts;
  for (const HostsEntry& entry : ParseHostsFile(hosts_file)) {
    if (IsLocal(entry.address) || addresses.contains(std::string(WithoutZone(entry.address)))) {
      hosts.insert(entry.name);
    }
  }
  return hosts;
}

MachineNames NamesOfThisMachine() {
  MachineNames names{.addresses = AddressesOfInterfaces(), .hosts = {}};
  names.hosts = LocalHosts(ReadHostsFile(), names.addresses);
  char name[256] = "";
  if (gethostname(name, sizeof(name) - 1) == 0) names.hosts.insert(absl::AsciiStrToLower(name));
  return names;
}

bool OnlyOnSameMachine(const std::vector<std::string>& urls) {
  return std::all_of(urls.begin(), urls.end(), [](const std::string& url) {
    const std::optional<std::string> host = HostOf(url);
    return !host || IsLocal(*host);
  });
}

bool LeadsTo(const std::vector<std::string>& urls, const MachineNames& machine) {
  return std::any_of(urls.begin(), urls.end(), [&machine](const std::string& url) {
    const std::optional<std::string> host = HostOf(url);
    if (!host || IsLocal(*host) || machine.hosts.contains(*host)) return true;
    const std::optional<IpAddress> ip = ParseAddress(*host);
    return ip && machine.addresses.contains(ip->to_string());
  });
}

}  // namespace kvorum::server
