// An LD_PRELOAD library that redirects all DNS queries to port $OTHER_NAME_SERVER_PORT of
// 127.0.0.1. Responses appear to come from the original address, because a resolver drops all
// others.

#include <arpa/inet.h>
#include <dlfcn.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>

namespace {

constexpr uint16_t kDomain = 53;

std::atomic<in_addr_t> g_asked;  // The most recently queried address.

uint16_t OtherPort() {
  const char* const port = std::getenv("OTHER_NAME_SERVER_PORT");
  return htons(static_cast<uint16_t>(port == nullptr ? 0 : std::atoi(port)));
}

}  // namespace

extern "C" int connect(int fd, const sockaddr* address, socklen_t size) {
  static const auto real =
      reinterpret_cast<int (*)(int, const sockaddr*, socklen_t)>(dlsym(RTLD_NEXT, "connect"));
  // The port has the same offset in IPv4 and IPv6 addresses.
  const auto* const given = reinterpret_cast<const sockaddr_in*>(address);
  const bool is_ip = address->sa_family == AF_INET || address->sa_family == AF_INET6;
  if (!is_ip || ntohs(given->sin_port) != kDomain) return real(fd, address, size);
  if (address->sa_family == AF_INET6) {
    errno = ENETUNREACH;
    return -1;
  }
  g_asked = given->sin_addr.s_addr;
  sockaddr_in other = *given;
  other.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  other.sin_port = OtherPort();
  return real(fd, reinterpret_cast<const sockaddr*>(&other), sizeof(other));
}

extern "C" ssize_t recvfrom(int fd, void* buffer, size_t length, int flags, sockaddr* from,
                            socklen_t* size) {
  static const auto real =
      reinterpret_cast<ssize_t (*)(int, void*, size_t, int, sockaddr*, socklen_t*)>(
          dlsym(RTLD_NEXT, "recvfrom"));
  const ssize_t received = real(fd, buffer, length, flags, from, size);
  auto* const sender = reinterpret_cast<sockaddr_in*>(from);
  if (received >= 0 && from != nullptr && from->sa_family == AF_INET &&
      sender->sin_port == OtherPort()) {
    sender->sin_addr.s_addr = g_asked;
    sender->sin_port = htons(kDomain);
  }
  return received;
}
