#pragma once
// Client: requests with an answer that fits into memory, over connections that are kept for
// the next one.
//
// An idle connection is closed after kIdleConnection, before the other side does it. If a kept one
// turns out to be closed before any of the answer came, the request is sent once more on a new one:
// that it stood idle is no failure. So requests may arrive twice, unless they forbid it.
//
// With Options::max_connections, repeatable requests to one URL wait in a FIFO queue for a free
// connection. Up to kBaseConnections are opened on demand. More are opened only for requests that
// have waited for kGrowthDelay, so that a burst causes few TLS handshakes, while slow responses or
// a long round trip do not block the queue.
//
// Threads: the loop's.

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "server/http/client_connection.h"
#include "server/http/io_loop.h"
#include "server/http/message.h"
#include "server/http/url.h"

namespace kvorum::server::http {

// etcd closes what is silent for 5 s.
inline constexpr Duration kIdleConnection = std::chrono::seconds(4);
inline constexpr size_t kMaxIdleConnections = 64;
// This is also the maximum number of connections to one URL that are being established at a time.
inline constexpr size_t kBaseConnections = 8;
inline constexpr Duration kGrowthDelay = std::chrono::milliseconds(100);

class Client {
 public:
  struct Options {
    Duration dial_timeout;
    Duration io_timeout;  // of writing, and between pieces of an answer's body
    DialOptions dial;
    size_t max_connections = 0;  // The limit for each URL; 0 means unlimited, without a queue.
  };
  struct Call {
    std::shared_ptr<const std::string> request;  // head and body
    Duration answer_timeout;                     // until the answer's head is there
    size_t max_body_bytes = 0;                   // of the answer; more is a failure
    bool may_repeat = true;                      // false: sent once, over a new connection
  };
  using Done = std::function<void(StatusOr<Reply>)>;

  Client(std::shared_ptr<IoLoop> loop, Options options);
  ~Client();

  // `done` runs once, with Cancelled after Close() of what is returned.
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

}  // namespace kvorum::server::http
