#pragma once
// Listening and accepting with plain system calls, for both TCP and Unix sockets.

#include <string>

#include <boost/asio/posix/stream_descriptor.hpp>

#include "base/status.h"

namespace kvorum::api {

struct ListeningSocket {
  int fd = -1;
  std::string address;  // "127.0.0.1:2379", "[::]:2379" or the path of a Unix socket.
  bool is_unix = false;
};

// Listens on an http, https, unix or unixs URL; see net/http/listen.h.
StatusOr<ListeningSocket> OpenListeningSocket(const std::string& url, bool reuse_port);

// Accepts a connection, non-blocking and with the options described in port_mux.h. Returns -1 and
// sets errno on failure.
int AcceptConnection(const ListeningSocket& listener);

// Assigns `fd` to `descriptor` for readiness waits, and takes ownership of it even on failure.
// Fails if the kernel's limit (fs.epoll.max_user_watches) is reached.
Status WatchSocket(int fd, boost::asio::posix::stream_descriptor* descriptor);

}  // namespace kvorum::api
