#pragma once
// PortMux accepts connections on the client port, detects their protocol and dispatches them.
//
// Without TLS, the first bytes decide. "PRI" starts the HTTP/2 preface and no HTTP/1 request, so
// such a connection goes to gRPC, and any other to HTTP. With TLS, the handshake comes first
// (net/http/tls_handshaker.h), and ALPN selects HTTP/2 or HTTP/1.1. An HTTP/2 connection can
// then carry both gRPC and HTTP requests (api/http/http2_requests.h). One address may serve both
// TLS and plaintext, distinguished by the first byte. A connection is closed if it sends a TLS
// hello to a plaintext port, or if its protocol is still unknown after kSniffTimeout.
//
// Sockets are non-blocking, with TCP keepalive and TCP_NODELAY; without the latter, gRPC responses
// would wait for the client's delayed ACK. Accepting pauses before file descriptors run out, which
// leaves some for files and peers.
//
// The first event loop accepts. It passes each connection to the loop that has the fewest, which
// then does everything else for it, starting with the detection and the handshake.
//
// Threads: only the owner calls the methods, and not on an event loop. Start and Stop require the
// loops to be running.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/async/event_loops.h"
#include "base/clock.h"
#include "base/status.h"
#include "base/threads/worker_pool.h"
#include "net/tls/session/context.h"
#include "net/tls/session/stream.h"

namespace kvorum::api {

inline constexpr Duration kSniffTimeout = std::chrono::seconds(10);
// Number of file descriptors that client connections may not use. Same as in etcd.
inline constexpr int kReservedDescriptors = 150;

// Returns the lowest descriptor number that a client connection may not have.
int DescriptorLimit();

class PortMux {
 public:
  using Stream = tls::Stream;
  struct ListenOptions;
  // Receivers of the connections of one event loop, which are called on its thread. `read` holds
  // the bytes already read from the connection.
  struct Sinks {
    std::function<void(int fd, std::string read)> grpc;       // non-blocking
    std::function<void(Stream, std::string read)> http;       // HTTP/1.1
    std::function<void(Stream, const ListenOptions&)> http2;  // with TLS
    // Returns the number of open connections that the loop has received. Must be thread-safe.
    std::function<size_t()> connections;
  };

  // `loops` must outlive this object, and finish before it is destroyed.
  explicit PortMux(EventLoops* loops, Duration sniff_timeout = kSniffTimeout);
  ~PortMux();

  // The protocols served on one address. Connections that use another are closed.
  struct ListenOptions {
    bool grpc = true;
    bool http = true;
    bool plain = true;
    std::shared_ptr<tls::Context> tls;  // Null if TLS is not served.
    WorkerPool* lookups = nullptr;      // see TlsHandshaker
    bool reuse_port = false;
  };
  // Binds and listens on "http://host:port" or "unix://path", without accepting yet. https and
  // unixs URLs are treated the same, because `options` selects TLS.
  Status Open(const std::string& url, const ListenOptions& options);
  Status Open(const std::string& url) { return Open(url, ListenOptions()); }
  // Like Open, but takes the next socket of `other`, whose event loops must be running.
  Status TakeOver(PortMux& other, const ListenOptions& options);
  std::vector<std::string> addresses() const;
  // `sinks` has one element for each event loop.
  void Start(std::vector<Sinks> sinks);
  // Closes the listeners and the connections not yet dispatched. No sink is called afterwards.
  void Stop();

 private:
  class Listener;
  class Sniffer;
  struct Dispatcher;

  // Passes an accepted connection to an event loop.
  void Assign(int fd, const ListenOptions& options);

  EventLoops& loops_;
  std::vector<std::shared_ptr<Dispatcher>> dispatchers_;  // One for each event loop.

  // After Start, these are used only on the first event loop.
  std::vector<std::unique_ptr<Listener>> listeners_;
  size_t next_loop_ = 0;  // Wins among equally loaded loops.
};

enum class Protocol { kUnknown, kGrpc, kHttp, kTls };
// Returns the protocol that a connection's first bytes indicate, or kUnknown if more are needed.
Protocol Sniff(std::string_view first_bytes);

}  // namespace kvorum::api
