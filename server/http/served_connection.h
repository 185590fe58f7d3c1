#pragma once
// The state that a server and its connections, of whatever version of HTTP, share.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "server/http/exchange.h"

namespace kvorum::server::http {

// How much is read, and how patiently. By default as Go's servers, for clients.
struct ServerOptions {
  uint32_t head_bytes = (1 << 20) + (4 << 10);
  // Between two requests, until the head of the next is there.
  Duration idle_timeout = std::chrono::minutes(5);
  // Until the next bytes of a body come, and until any of an answer are taken.
  Duration io_timeout = Duration::max();
};

// Shared by a server's connections; their thread's, unless said otherwise.
struct ServerState {
  const ServerOptions options;
  // Answers a request, now or later.
  const std::function<void(std::shared_ptr<Exchange>)> handle;
  std::atomic<size_t> connections = 0;  // any thread
  int64_t exchanges = 0;                // that have not been ended
  int64_t open_sockets = 0;             // of HTTP/1.1 connections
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
  // No request after those that are being answered.
  virtual void EndWhenIdle() = 0;
  // Cuts it; what is under way fails.
  virtual void Close() = 0;
};

}  // namespace kvorum::server::http
