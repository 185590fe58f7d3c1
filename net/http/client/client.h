#pragma once
// Client is an HTTP/1.1 client with a keep-alive connection pool, for responses that fit in memory.
//
// An idle connection is closed after kIdleConnection, before the server would close it. If a pooled
// connection turns out to be closed before any of the response arrives, the request is retried once
// on a new connection. A request may therefore arrive twice, unless Call::may_repeat is false.
//
// With Options::max_connections, repeatable requests to one URL wait in a FIFO queue for a free
// connection. Up to kBaseConnections are opened on demand. More are opened only for requests that
// have waited for kGrowthDelay, so that a burst causes few TLS handshakes, while slow responses or
// a long round trip do not block the queue.
//
// Threads: the event loop's thread only.

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "net/http/client/client_connection.h"
#include "net/http/io_loop.h"
#include "net/http/message.h"
#include "net/http/url.h"

namespace kvorum::http {

// etcd closes a connection that is idle for 5 s.
inline constexpr Duration kIdleConnection = std::chrono::seconds(4);
inline constexpr size_t kMaxIdleConnections = 64;
// This is also the maximum number of connections to one URL that are being established at a time.
inline constexpr size_t kBaseConnections = 8;
inline constexpr Duration kGrowthDelay = std::chrono::milliseconds(100);

class Client {
 public:
  struct Options {
    Duration dial_timeout;
    Duration io_timeout;  // For each write and each read of the response body.
    DialOptions dial;
    size_t max_connections = 0;  // The limit for each URL; 0 means unlimited, without a queue.
  };
  struct Call {
    std::shared_ptr<const std::string> request;  // Serialized headers and body.
    Duration response_timeout;                   // Timeout for the response headers.
    size_t max_body_bytes = 0;                   // A longer response body is an error.
    bool may_repeat = true;  // If false, the request is sent only once, on a new connection.
    // The request leaves this many connections to its URL to other requests: the busy ones, and
    // then the most recently used. It opens one if the pool has no more. A series of n requests
    // with n - 1 therefore opens or refreshes n connections, and occupies only one at a time.
    size_t spare_connections = 0;
    // See DialOptions::remote_address. Such a request has a connection of its own.
    std::string remote_address;
    // If not null, it is set before the first write. Until then, nothing has left this process.
    std::shared_ptr<bool> sent;
  };
  using Done = std::function<void(StatusOr<Reply>)>;

  Client(std::shared_ptr<IoLoop> loop, Options options);
  ~Client();

  // Sends the request and calls `done` once. Closing the returned handle fails it with Cancelled.
  std::weak_ptr<Closable> Send(const Url& url, Call call, Done done);

 private:
  class PendingCall;
  struct Idle {
    std::shared_ptr<ClientConnection> connection;
    TimePoint since;
  };
  struct Host;
  struct State;

  const std::shared_ptr<State> state_;
};

}  // namespace kvorum::http
