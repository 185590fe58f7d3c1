#pragma once
// Opens listening sockets for the client, peer and metrics ports, as Go's net.Listen does.

#include <string>

#include "base/status.h"
#include "net/http/url.h"

namespace kvorum::http {

struct BoundSocket {
  int fd = -1;          // non-blocking; the caller closes it
  std::string address;  // "127.0.0.1:2379", "[::]:2379" or a path
};

// Listens on the address of `url`. A name listens on its first IPv4 address, or else on its first
// address. An unspecified address, in any spelling, listens on all addresses of both families. A
// stale unix socket is replaced, but a file with contents is not. `reuse_port` sets SO_REUSEPORT.
StatusOr<BoundSocket> Listen(const Url& url, bool reuse_port);

// Returns the error that parsing `url` and calling Listen would return before any system call.
Status CheckListenUrl(const std::string& url);

}  // namespace kvorum::http
