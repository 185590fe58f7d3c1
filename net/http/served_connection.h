#pragma once
// The state that a server shares with its connections, for all HTTP versions.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "net/http/exchange.h"

namespace kvorum::http {

// Size limits and timeouts. The defaults are for clients and match Go's server.
struct ServerOptions {
  uint32_t head_bytes = (1 << 20) + (4 << 10);
  // Maximum time from one response until the headers of the next request are complete.
  Duration idle_timeout = std::chrono::minutes(5);
  // Maximum time without progress while reading a request body or writing a response.
  Duration io_timeout = Duration::max();
  // Interval between checks whether an HTTP/1.1 connection that is not being read has been reset.
  Duration reset_check_interval = std::chrono::seconds(5);
};

// Shared by a server's connections. Used only on their thread, unless noted otherwise.
struct ServerState {
  const ServerOptions options;
  // The request handler, which may respond asynchronously.
  const std::function<void(std::shared_ptr<Exchange>)> handle;
  std::atomic<size_t> connections = 0;  // May be accessed from any thread.
  int64_t exchanges = 0;                // Number of unfinished exchanges.
  int64_t open_sockets = 0;             // Number of open HTTP/1.1 sockets.
  std::function<void()> on_idle;
  std::function<void()> on_closed;

  void OnSocketClosed() {
    if (--open_sockets == 0 && on_closed) std::exchange(on_closed, nullptr)();
  }
  void EndExchange() {
    if (--exchanges == 0 && on_idle) std::exchange(on_idle, nullptr)();
  }
};

class ServedConnection {
 public:
  virtual ~ServedConnection() = default;
  // Closes the connection after the current requests, and accepts no new ones.
  virtual void EndWhenIdle() = 0;
  // Closes the connection immediately, which fails the pending operations.
  virtual void Close() = 0;
};

}  // namespace kvorum::http
