#pragma once
// The addresses of connected sockets as text, and the parsing of port numbers.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum {

struct SocketAddress {
  std::string ip;  // Empty for a Unix domain socket.
  // The address as Go formats it, such as "127.0.0.1:2380" or "[::1]:2380". For a Unix domain
  // socket, it is the path, "@name" if the socket is abstract, or "@" if it is unnamed, as client
  // sockets usually are.
  std::string text = "@";
  uint16_t port = 0;
};

// These return the peer's and the local address of a connected socket. An IPv4-mapped address on a
// dual-stack socket is returned as IPv4.
SocketAddress RemoteAddress(int fd);
SocketAddress LocalAddress(int fd);

// Parses a decimal port number, and returns 0 for "". Returns InvalidArgument with Go's message if
// the port is malformed or too large. The C library would silently truncate it to another port.
StatusOr<uint16_t> ParsePort(std::string_view text);

}  // namespace kvorum
