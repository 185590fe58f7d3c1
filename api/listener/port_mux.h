#pragma once
// PortMux accepts connections on the client port, detects their protocol and dispatches them.
//
// Without TLS, the first bytes decide. "PRI" starts the HTTP/2 preface and no HTTP/1 request, so
// such a connection goes to gRPC, and any other to HTTP. With TLS, the handshake comes first
// (server/http/tls_handshaker.h), and ALPN selects HTTP/2 or HTTP/1.1. An HTTP/2 connection can
// then carry both gRPC and HTTP requests (api/http/http2_requests.h). One address may serve both
// TLS and plaintext, distinguished by the first byte. A connection is closed if it sends a TLS
// hello to a plaintext port, or if its protocol is still unknown after kSniffTimeout.
//
// Sockets are non-blocking, with TCP keepalive and TCP_NODELAY; without the latter, gRPC responses
// would wait for the client's delayed ACK. Accepting pauses before file descriptors run out, which
// leaves some for files and peers.
//
// Threads: Open and Start may be called before the io_context runs. Everything else runs on its
// thread.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/worker_pool.h"
#include "server/tls/context.h"
#include "server/tls/stream.h"

namespace boost::asio {
class io_context;
}

namespace kvorum::api {

inline constexpr Duration kSniffTimeout = std::chrono::seconds(10);
// Number of file descriptors that client connections may not use. Same as in etcd.
inline constexpr int kReservedDescriptors = 150;

// Returns the lowest descriptor number that a client connection may not have.
int DescriptorLimit();

class PortMux {
 public:
  using Stream = server::tls::Stream;
  struct ListenOptions;
  // Receivers of connections. `read` holds the bytes already read from the connection.
  struct Sinks {
    std::function<void(int fd, std::string read)> grpc;       // non-blocking
    std::function<void(Stream, std::string read)> http;       // HTTP/1.1
    std::function<void(Stream, const ListenOptions&)> http2;  // with TLS
  };

  explicit PortMux(boost::asio::io_context* io, Duration sniff_timeout = kSniffTimeout);
  ~PortMux();

  // The protocols served on one address. Connections that use another are closed.
  struct ListenOptions {
    bool grpc = true;
    bool http = true;
    bool plain = true;
    std::shared_ptr<server::tls::Context> tls;  // Null if TLS is not served.
    WorkerPool* lookups = nullptr;              // see TlsHandshaker
    bool reuse_port = false;
  };
  // Binds and listens on "http://host:port" or "unix://path", without accepting yet. https and
  // unixs URLs are treated the same, because `options` selects TLS.
  Status Open(const std::string& url, const ListenOptions& options);
  Status Open(const std::string& url) { return Open(url, ListenOptions()); }
  std::vector<std::string> addresses() const;
  void Start(Sinks sinks);
  // Closes the listeners and the connections not yet dispatched. No sink is called afterwards. Must
  // run on the I/O thread.
  void Stop();

 private:
  class Listener;
  class Sniffer;
  struct State;

  std::shared_ptr<State> state_;
};

enum class Protocol { kUnknown, kGrpc, kHttp, kTls };
// Returns the protocol that a connection's first bytes indicate, or kUnknown if more are needed.
Protocol Sniff(std::string_view first_bytes);

}  // namespace kvorum::api
