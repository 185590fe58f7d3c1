#pragma once
// The gRPC half of the front end: its settings, its queues, its connections and services.
//
// It listens on nothing itself: the port brings connections. It stops in three steps: Drain,
// Shutdown and Join.

#include <memory>
#include <string>

#include "api/api.h"
#include "api/grpc/call_context.h"
#include "api/grpc/transport/http_streams.h"
#include "api/grpc/transport/local_call.h"
#include "server/tls/session.h"

namespace kvorum::api {

// Room a message has above the largest request (etcd: grpcOverheadBytes).
inline constexpr size_t kGrpcOverheadBytes = 512 << 10;

class Tracer;

class GrpcFront : public LocalCaller {
 public:
  // `server` and `tracer`, which may be null, outlive it.
  static std::unique_ptr<GrpcFront> Start(const FrontEndOptions& options, server::Server* server,
                                          Tracer* tracer);

  // Takes over a connection that has begun to speak HTTP/2, with the bytes already read from it.
  // `tls` is null without TLS, and `http` on a port that serves only gRPC. Any thread.
  virtual void Serve(int fd, std::unique_ptr<server::tls::Session> tls, std::string read,
                     std::shared_ptr<HttpStreams> http) = 0;
  // One message of a client, at most.
  virtual size_t max_request_bytes() const = 0;
  // Sends GOAWAY to all clients and waits briefly for the calls that were already in flight.
  virtual void Drain(Duration grace) = 0;
  // Stops open-ended streams, and waits up to `grace` for all other calls to finish.
  virtual void Shutdown(Duration grace) = 0;
  // Delivers the remaining responses until `deadline`, then closes the connections and stops the
  // threads. REQUIRES: no call can be waiting for the member.
  virtual void Join(TimePoint deadline) = 0;
};

}  // namespace kvorum::api
