#pragma once
// GrpcFront is the gRPC part of the front end. It owns the event loops, connections and services.
//
// It does not listen itself; the listener passes it connections. To stop it, call Drain, Shutdown
// and Join in that order.

#include <memory>
#include <string>

#include "api/api.h"
#include "api/transport/call_context.h"
#include "api/transport/http_streams.h"
#include "api/transport/local_call.h"
#include "server/tls/session.h"

namespace kvorum::api {

// A message may exceed the maximum request size by this much (etcd: grpcOverheadBytes).
inline constexpr size_t kGrpcOverheadBytes = 512 << 10;

class Tracer;

class GrpcFront : public LocalCaller {
 public:
  // `server` and `tracer` must outlive the result. `tracer` may be null.
  static std::unique_ptr<GrpcFront> Start(const FrontEndOptions& options, server::Server* server,
                                          Tracer* tracer);

  // Takes ownership of an HTTP/2 connection. `read` holds the bytes already read from it. `tls` is
  // null for plaintext, and `http` is null on a port that serves only gRPC. Thread-safe.
  virtual void Serve(int fd, std::unique_ptr<server::tls::Session> tls, std::string read,
                     std::shared_ptr<HttpStreams> http) = 0;
  // Returns the maximum size of one client message.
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
