#pragma once
// Acceptor accepts connections on the peer port and passes them to a Server. Connections to https
// and unixs URLs complete their TLS handshake first (tls_handshaker.h). Connections beyond
// kMaxConnections are closed immediately.
//
// Threads: the event loop's thread only.

#include <cstddef>
#include <memory>
#include <set>
#include <vector>

#include "net/http/io_loop.h"
#include "net/http/port.h"
#include "net/http/server.h"
#include "net/http/tls_handshaker.h"

namespace kvorum::http {

inline constexpr size_t kMaxConnections = 1024;

class Acceptor {
 public:
  // `server` and the objects in `handshake_options` must outlive the loop. `handshake_options`
  // configures TLS handshakes.
  Acceptor(std::shared_ptr<IoLoop> loop, Server* server, TlsHandshaker::Options handshake_options);
  ~Acceptor();

  // Takes ownership of the listening sockets and starts accepting.
  void Start(const std::vector<ListeningSocket>& sockets);
  // Closes the listening sockets, their backlog, and the connections not yet passed to the server.
  void Stop();

 private:
  class Listener;

  void Accepted(int fd, bool is_secure);

  const std::shared_ptr<IoLoop> loop_;
  Server& server_;
  const TlsHandshaker::Options handshake_options_;
  std::vector<std::shared_ptr<Listener>> listeners_;
  std::set<std::shared_ptr<TlsHandshaker>> handshakers_;  // Handshakes in progress.
  bool stopped_ = false;
};

}  // namespace kvorum::http
