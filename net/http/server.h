#pragma once
// Server serves HTTP on connections that were accepted elsewhere, and passes each request to one
// handler function. It is used with different options for the client port (api/listener/port_mux.h)
// and the peer port (acceptor.h).
//
// It implements HTTP/1.1 with keep-alive and one request at a time per connection
// (server_connection.h). HTTP/2 connections are served elsewhere and pass their requests to
// state().
//
// Threads: all methods and the handler run on the thread of the connections' io_context.

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "net/http/exchange.h"
#include "net/http/served_connection.h"

namespace kvorum::tls {
class Stream;
}

namespace kvorum::http {

class Server {
 public:
  using Handle = std::function<void(std::shared_ptr<Exchange>)>;

  // Everything that `handle` uses must outlive the connections, which are destroyed with their
  // io_context.
  explicit Server(Handle handle, const ServerOptions& options = ServerOptions());

  // Takes ownership of a connection. `read` holds the bytes already read from it.
  void Serve(tls::Stream stream, std::string_view read = "");
  const std::shared_ptr<ServerState>& state() const { return state_; }

  // Starts a graceful shutdown. Idle connections close now, and the others after their response.
  void EndWhenIdle();
  // Closes all connections immediately, which fails their pending operations.
  void CloseAll();
  // Calls `idle` when no request is in progress, possibly immediately.
  void WhenIdle(std::function<void()> idle);
  // Runs `closed` when no HTTP/1.1 connection is open: possibly at once, at the latest in CloseAll.
  void WhenClosed(std::function<void()> closed);

 private:
  static constexpr size_t kFirstSweep = 64;

  void Add(const std::shared_ptr<ServedConnection>& connection);

  const std::shared_ptr<ServerState> state_;
  std::vector<std::weak_ptr<ServedConnection>> connections_;  // May contain expired pointers.
  size_t sweep_at_ = kFirstSweep;
};

}  // namespace kvorum::http
