#include "base/net/socket_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>

#include "base/parse_number.h"
#include "base/strings.h"

namespace kvorum {
namespace {

std::string IpText(int family, const void* address) {
  char text[INET6_ADDRSTRLEN] = {};
  return inet_ntop(family, address, text, sizeof(text)) == nullptr ? "" : text;
}

std::string UnixText(const sockaddr_un& address, socklen_t length) {
  constexpr size_t kPathAt = offsetof(sockaddr_un, sun_path);
  if (length <= kPathAt) return "@";
  const std::string_view name(address.sun_path, length - kPathAt);
  if (name.front() == '\0') return "@" + std::string(name.substr(1));
  return std::string(name.substr(0, name.find('\0')));
}

SocketAddress ToAddress(const sockaddr_storage& storage, socklen_t length) {
  if (storage.ss_family == AF_UNIX) {
    return {.ip = "", .text = UnixText(reinterpret_cast<const sockaddr_un&>(storage), length)};
  }
  if (storage.ss_family == AF_INET) {
    const auto& address = reinterpret_cast<const sockaddr_in&>(storage);
    const std::string ip = IpText(AF_INET, &address.sin_addr);
    const uint16_t port = ntohs(address.sin_port);
    return {.ip = ip, .text = StrCat(ip, ":", port), .port = port};
  }
  if (storage.ss_family != AF_INET6) return {};
  const auto& address = reinterpret_cast<const sockaddr_in6&>(storage);
  const uint16_t port = ntohs(address.sin6_port);
  if (IN6_IS_ADDR_V4MAPPED(&address.sin6_addr)) {
    constexpr size_t kPrefixBytes = sizeof(in6_addr) - sizeof(in_addr);
    const std::string ip = IpText(AF_INET, address.sin6_addr.s6_addr + kPrefixBytes);
    return {.ip = ip, .text = StrCat(ip, ":", port), .port = port};
  }
  const std::string ip = IpText(AF_INET6, &address.sin6_addr);
  return {.ip = ip, .text = StrCat("[", ip, "]:", port), .port = port};
}

}  // namespace

SocketAddress RemoteAddress(int fd) {
  sockaddr_storage storage = {};
  socklen_t length = sizeof(storage);
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&storage), &length) != 0) return {};
  return ToAddress(storage, length);
}

SocketAddress LocalAddress(int fd) {
  sockaddr_storage storage = {};
  socklen_t length = sizeof(storage);
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &length) != 0) return {};
  return ToAddress(storage, length);
}

StatusOr<uint16_t> ParsePort(std::string_view text) {
  if (text.empty()) return uint16_t{0};
  if (const std::optional<uint16_t> port = ParseNumber<uint16_t>(text)) return *port;
  return absl::InvalidArgumentError(StrCat("address ", text, ": invalid port"));
}

}  // namespace kvorum
