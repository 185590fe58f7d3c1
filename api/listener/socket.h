#pragma once
// Listening sockets from URLs, and accepted ones, by plain system calls: the same for TCP and Unix.

#include <string>

#include <boost/asio/posix/stream_descriptor.hpp>

#include "base/status.h"

namespace kvorum::api {

struct ListeningSocket {
  int fd = -1;
  std::string address;  // "127.0.0.1:2379", "[::]:2379" or a path
  bool is_unix = false;
};

// Listens on an http, https, unix or unixs URL; see server/http/listen.h.
StatusOr<ListeningSocket> OpenListeningSocket(const std::string& url, bool reuse_port = false);

// The next connection, non-blocking and with the options of port_mux.h; or -1 with errno.
int AcceptConnection(const ListeningSocket& listener);

// Takes over a descriptor of any kind that is only waited for, also in case of an error. The kernel
// may have no room for one more (fs.epoll.max_user_watches).
Status WatchSocket(int fd, boost::asio::posix::stream_descriptor* descriptor);

}  // namespace kvorum::api
