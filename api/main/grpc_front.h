#pragma once
// GrpcFront is the gRPC part of the front end. It owns the services and budgets, which all event
// loops share, and a GrpcLoop for each loop.
//
// It does not listen itself; the listener passes connections to the GrpcLoops. To stop it, stop the
// listener, call Drain, Shutdown and Join in that order, and finish the loops. These methods must
// not be called on an event loop.

#include <memory>

#include "api/api.h"
#include "api/async/event_loops.h"
#include "api/main/grpc_loop.h"
#include "api/rpc/registry.h"

namespace kvorum::api {

// A message may exceed the maximum request size by this much (etcd: grpcOverheadBytes).
inline constexpr size_t kGrpcOverheadBytes = 512 << 10;

class Tracer;

class GrpcFront {
 public:
  // The pointers must outlive the result. `loops` must be running, and `tracer` may be null.
  static std::unique_ptr<GrpcFront> Start(const FrontEndOptions& options, EventLoops* loops,
                                          server::Server* server, Tracer* tracer);
  virtual ~GrpcFront() = default;

  // Returns the part that runs on the event loop with this index.
  virtual GrpcLoop& loop(size_t index) = 0;
  virtual const Registry& registry() const = 0;
  // Returns the maximum size of one client message.
  virtual size_t max_request_bytes() const = 0;
  // Sends GOAWAY to all clients and waits briefly for the calls that were already in flight.
  virtual void Drain(Duration grace) = 0;
  // Stops open-ended streams, and waits up to `grace` for all other calls to finish.
  virtual void Shutdown(Duration grace) = 0;
  // Delivers the remaining responses until `deadline`, then closes the connections and waits for
  // the last RPC. REQUIRES: no call can be waiting for the member.
  virtual void Join(TimePoint deadline) = 0;
};

}  // namespace kvorum::api
