#pragma once
// api is the network front end of one member. It turns client bytes into calls of server::Server,
// and the results into etcd's wire format. It keeps no store state.
//
// listener/port_mux accepts a connection and detects its protocol, after a handshake for TLS
// (net/http/tls_handshaker). HTTP/2 connections go to transport/, and HTTP requests of either
// version to http/. services/ has the RPC handlers, rpc/ wraps each of them with interceptors, and
// async/ defines how they wait. wire/ validates requests, and encodes responses and errors.
//
// main must call these in order:
//   1. FrontEnd::Listen binds every client URL, so that a port conflict is found before the data is
//      opened. From then on the kernel accepts connections, but they are not served yet.
//   2. ServeMetrics(server), once the server runs. The metrics port responds whether or not the
//      member is ready.
//   3. Start(server), once server->WaitReady() has returned true. RPCs are served.
//   4. Shutdown(grace) stops accepting and sends two GOAWAYs with a PING between them. Open watch
//      and keepalive streams end with "etcdserver: server stopped". Running RPCs have `grace` to
//      finish and are then cancelled.
//   5. server->Stop() completes all remaining waits with kStopped.
//   6. Join(), or the destructor, waits for the last RPC, which can no longer block, and for the
//      responses to be delivered, until `grace` has expired but for at least one second. It then
//      stops the threads. The server object must live until this point.
//
// Invariants:
//   1. Every started RPC gets exactly one final status, unless its client is gone. An event loop
//      counts its users and does not stop before its RPCs.
//   2. Nothing blocks an event loop. Waiting suspends a coroutine, and disk reads run on the
//      server's read pool.
//   3. The memory held for a client is bounded. RPCs, headers and messages are bounded by
//      transport/grpc_session.h, watch streams by watch_queue.h, range reads by
//      response_budget.h, snapshots by snapshot_stream.h and kMaxSnapshots, silent connections by
//      kSniffTimeout, kTlsHandshakeTimeout and kPrefaceTimeout, and HTTP/2 requests by
//      http/http2_requests.h.
//
// Threads: there are several event loops (async/event_loop.h). A connection belongs to one of them,
// which does its TLS handshake, HTTP/1.1 or HTTP/2, RPCs and JSON. Long reads and encodings move to
// pools. The RPCs of locks, elections and health watches share state, so they run on the first
// loop.
//
// Follows etcd server/embed/serve.go, server/etcdserver/api/v3rpc.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/metrics/metrics.h"
#include "base/status.h"
#include "base/threads/cpu_budget.h"
#include "net/tls/tls.h"
#include "server/memory_limit.h"
#include "server/server.h"

namespace kvorum::api {

// Each event loop needs five file descriptors and two periodic timers, even while it is idle.
inline constexpr size_t kMaxEventLoops = 32;

class Registry;

struct FrontEndOptions {
  // Returns the options that `config` determines.
  static FrontEndOptions Of(const server::Config& config);

  // At least one of "http://host:port" (port 0 picks a free one), "unix://path", or their TLS
  // variants https and unixs. An address given both with and without TLS gets one listener.
  std::vector<std::string> client_urls;
  // URLs that serve only /metrics and the health checks. May be empty.
  std::vector<std::string> metrics_urls;
  // The allowed origins and hosts for HTTP on the client port (access_policy.h).
  std::vector<std::string> cors_origins;
  std::vector<std::string> host_whitelist;
  std::vector<std::string> advertised_urls;
  // If not empty, HTTP is served only here, and client_urls serve only gRPC.
  std::vector<std::string> client_http_urls;
  // For all https and unixs URLs. On metrics_urls, a client certificate's SANs must match its
  // address.
  tls::Options tls;
  // The number of event loops. There are at most kMaxEventLoops, and fewer if the limit on file
  // descriptors is very low.
  size_t event_loops = CpuBudget();
  bool reuse_port = false;  // Sets SO_REUSEPORT.
  // The minimum interval between client pings (etcd --grpc-keepalive-min-time), the idle time after
  // which the server pings, and the timeout of that ping.
  Duration keepalive_min_time = std::chrono::seconds(5);
  Duration keepalive_interval = std::chrono::hours(2);
  Duration keepalive_timeout = std::chrono::seconds(20);
  // Maximum number of open streams per connection. 0 means unlimited.
  uint32_t max_concurrent_streams = 0;
  // Serve the JSON gateway (etcd --enable-grpc-gateway).
  bool json_gateway = true;
  // Serve CPU profiles (etcd --enable-pprof).
  bool profiles = false;
  // Memory for the gateway's request bodies while they arrive, and its responses until they are
  // read.
  size_t gateway_memory_bytes = 256 << 20;
  // Memory for all gRPC calls, beyond which new ones are rejected. A quarter of it is for partially
  // received messages.
  size_t grpc_memory_bytes = 512 << 20;
  // Memory for range reads until their responses are sent. Short reads have half as much in
  // addition. Further reads wait (rpc/admission.h).
  size_t list_memory_bytes = 512 << 20;
  // A client that holds scarce memory and makes no progress for this long is disconnected.
  Duration stall_timeout = std::chrono::seconds(5);
  // The process's memory limit. Must outlive Join.
  server::MemoryLimit* memory = &server::NoMemoryLimit();
  // Additional sources of samples for /metrics. They run on one thread and must not block.
  std::vector<metrics::Collector> collectors;
  // The process's arguments, without secrets, for /debug/vars.
  std::vector<std::string> command_line;
  // Optional. Adds services and routes to those of etcd; see rpc/registry.h. It is called once, by
  // ServeMetrics or Start.
  std::function<void(Registry&)> extend;
};

class FrontEnd {
 public:
  // Binds and listens. Errors name the URL. It takes over the sockets of a `predecessor`, which
  // must be running with the same URLs and keeps its connections. No client is refused meanwhile.
  static StatusOr<std::unique_ptr<FrontEnd>> Listen(const FrontEndOptions& options,
                                                    FrontEnd* predecessor = nullptr);
  // Validates the URLs and TLS files as Listen does, without binding. Returns one URL for each
  // socket that Listen would bind.
  static StatusOr<std::vector<std::string>> Check(const FrontEndOptions& options);
  // Listens and serves while the process has no member, with the same TLS settings and access
  // policy. /livez and the process's /metrics succeed. Other requests fail with 503 and the result
  // of `reason`, which is called on an event loop. Only HTTP/1.1 is served. Do not call
  // ServeMetrics or Start.
  static StatusOr<std::unique_ptr<FrontEnd>> ServeWithoutMember(
      FrontEndOptions options, const std::function<std::string()>& reason,
      FrontEnd* predecessor = nullptr);
  virtual ~FrontEnd() = default;

  // Return the bound addresses, such as "127.0.0.1:2379" or a socket path, in the order of the URLs
  // and without duplicates.
  virtual std::vector<std::string> addresses() const = 0;
  virtual std::vector<std::string> metrics_addresses() const = 0;
  // Starts serving the metrics URLs. Call it at most once, before Start or without it. `server`
  // must outlive Join.
  virtual void ServeMetrics(server::Server* server) = 0;
  // `server` must outlive Join.
  virtual Status Start(server::Server* server) = 0;
  // Blocks for at most about `grace`. Idempotent.
  virtual void Shutdown(Duration grace) = 0;
  virtual void Join() = 0;
};

}  // namespace kvorum::api
