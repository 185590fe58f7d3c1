#include "base/net/ip_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "base/strings.h"

namespace kvorum {

std::optional<std::string> CanonicalIp(std::string_view text) {
  const std::string address(WithoutZone(text));
  const std::string_view zone = text.substr(address.size());
  if (zone == "%" || text.find('\0') != std::string_view::npos) return std::nullopt;
  in6_addr bytes;
  // inet_pton accepts only one spelling of each IPv4 address.
  if (inet_pton(AF_INET, address.c_str(), &bytes) == 1) return address;
  if (inet_pton(AF_INET6, address.c_str(), &bytes) != 1) return std::nullopt;
  char canonical[INET6_ADDRSTRLEN];
  if (IN6_IS_ADDR_V4MAPPED(&bytes)) {
    constexpr size_t kPrefixBytes = sizeof(in6_addr) - sizeof(in_addr);
    return inet_ntop(AF_INET, bytes.s6_addr + kPrefixBytes, canonical, sizeof(canonical));
  }
  return StrCat(inet_ntop(AF_INET6, &bytes, canonical, sizeof(canonical)), zone);
}

std::string_view WithoutZone(std::string_view host) {
  const std::string_view address = host.substr(0, host.find('%'));
  return address.find(':') == std::string_view::npos ? host : address;
}

std::string JoinHostPort(std::string_view host, std::string_view port) {
  return host.find(':') == std::string_view::npos ? StrCat(host, ":", port)
                                                  : StrCat("[", host, "]:", port);
}

}  // namespace kvorum
