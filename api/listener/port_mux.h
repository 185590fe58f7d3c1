#pragma once
// The client port: accepts connections, decides who speaks, and hands them on.
//
// Without TLS the first bytes decide: "PRI" begins HTTP/2's preface and no HTTP/1 request, so
// such a connection is gRPC's, with what was read of it; any other is HTTP's. With TLS a
// handshake comes first (server/http/tls_greeter.h), and ALPN selects HTTP/2 or HTTP/1.1. An HTTP/2
// connection can then carry both gRPC and HTTP requests (api/http/http2_requests.h). An address may
// take both kinds, told apart by the first byte. A TLS hello where there is no TLS is closed, and
// so is a connection that does not send enough to tell within kSniffTimeout.
//
// Sockets are non-blocking, with TCP_NODELAY (without it gRPC's answers wait for the client's
// delayed acknowledgement) and TCP keepalive. Accepting pauses when file descriptors run out,
// leaving some for files and peers. Threads: Open and Start before, all else on the one
// thread that runs the io_context.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/worker_pool.h"
#include "server/tls/context.h"
#include "server/tls/stream.h"

namespace boost::asio {
class io_context;
}

namespace kvorum::api {

inline constexpr Duration kSniffTimeout = std::chrono::seconds(10);
// Descriptors of the process's limit that connections may not take (etcd: the same).
inline constexpr int kReservedDescriptors = 150;

// The first number of a descriptor that connections may not take.
int DescriptorLimit();

class PortMux {
 public:
  using Stream = server::tls::Stream;
  struct ListenOptions;
  // Receivers of connections; `read` is what was read of them already.
  struct Sinks {
    std::function<void(int fd, std::string read)> grpc;       // non-blocking
    std::function<void(Stream, std::string read)> http;       // HTTP/1.1
    std::function<void(Stream, const ListenOptions&)> http2;  // with TLS
  };

  explicit PortMux(boost::asio::io_context* io, Duration sniff_timeout = kSniffTimeout);
  ~PortMux();

  // The protocols of one address; a connection that speaks another one is closed.
  struct ListenOptions {
    bool grpc = true;
    bool http = true;
    bool plain = true;
    std::shared_ptr<server::tls::Context> tls;  // null: none
    WorkerPool* lookups = nullptr;              // see TlsGreeter
    bool reuse_port = false;
  };
  // Binds and listens on "http://host:port" or "unix://path", or the same with https and unixs,
  // which mean no more here; nothing is accepted yet.
  Status Open(const std::string& url, const ListenOptions& options);
  Status Open(const std::string& url) { return Open(url, ListenOptions()); }
  std::vector<std::string> addresses() const;
  void Start(Sinks sinks);
  // Closes listeners and the connections not yet handed on; on the io thread. No sink is called
  // after.
  void Stop();

 private:
  class Listener;
  class Sniffer;
  struct State;

  std::shared_ptr<State> state_;
};

enum class Protocol { kUnknown, kGrpc, kHttp, kTls };
// The protocol that the first bytes of a connection show; kUnknown: more are needed.
Protocol Sniff(std::string_view first_bytes);

}  // namespace kvorum::api
