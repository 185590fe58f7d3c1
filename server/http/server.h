#pragma once
// Server: speaks HTTP on connections that others have accepted, and hands each request to one
// function. It serves the clients' port, behind api/listener/port_mux.h, and the members' own,
// behind acceptor.h; the two differ in their options.
//
// HTTP/1.1 is here: one request at a time a connection, keep-alive (server_connection.h). HTTP/2
// connections are served elsewhere and pass their requests to state().
//
// Threads: one runs the io_context of the connections; all methods run on it, and so does what
// answers the requests.

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "server/http/exchange.h"
#include "server/http/served_connection.h"
#include "server/tls/stream.h"

namespace kvorum::server::http {

class Server {
 public:
  using Handle = std::function<void(std::shared_ptr<Exchange>)>;

  // All that `handle` uses outlives the connections, which end with their io_context.
  explicit Server(Handle handle, const ServerOptions& options = ServerOptions());

  // Takes over a connection, of which `read` was read already.
  void Serve(tls::Stream stream, std::string_view read = "");
  const std::shared_ptr<ServerState>& state() const { return state_; }

  // No further requests: idle connections are closed, the others after their answer.
  void EndWhenIdle();
  // Cuts all connections; what they wait for fails.
  void CloseAll();
  // `idle` runs when no request is without its answer, perhaps at once.
  void WhenIdle(std::function<void()> idle);
  // Runs `closed` when no HTTP/1.1 connection is open: possibly at once, at the latest in CloseAll.
  void WhenClosed(std::function<void()> closed);

 private:
  static constexpr size_t kFirstSweep = 64;

  void Add(const std::shared_ptr<ServedConnection>& connection);

  const std::shared_ptr<ServerState> state_;
  std::vector<std::weak_ptr<ServedConnection>> connections_;  // some of them gone
  size_t sweep_at_ = kFirstSweep;
};

}  // namespace kvorum::server::http
