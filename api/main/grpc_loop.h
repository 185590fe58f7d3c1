#pragma once
// GrpcLoop is the part of GrpcFront that belongs to one event loop. It owns that loop's HTTP/2
// connections, starts their RPCs and those of the loop's JSON gateway, and evicts stalled clients.
// It drains the connections while the member sheds its clients (api/rpc/stream_registry.h).
//
// Threads: the event loop's thread, unless noted otherwise.

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "api/main/rpc_deflector.h"
#include "api/rpc/client_evictor.h"
#include "api/rpc/service.h"
#include "api/transport/grpc_connection.h"
#include "api/transport/http_streams.h"
#include "api/transport/local_call.h"
#include "net/tls/session/session.h"

namespace kvorum::api {

class GrpcLoop final : public LocalCaller {
 public:
  // May be called on any thread. It fills in the loop and the callbacks of `settings`. All pointers
  // must stay valid until the loop has finished.
  GrpcLoop(ServiceLoop* rpcs, const ServiceContext* context, GrpcConnection::Settings settings,
           Duration stall_timeout);

  // Takes ownership of an HTTP/2 connection. `read` holds the bytes already read from it. `tls` is
  // null for plaintext, and `http` is null on a port that serves only gRPC.
  void Serve(int fd, std::unique_ptr<tls::Session> tls, std::string_view read,
             const std::shared_ptr<HttpStreams>& http);
  // Any thread.
  size_t connection_count() const { return connection_count_; }

  void Begin(std::shared_ptr<LocalCall> call, std::string path) override;
  bool HoldsAwaitedMemory(const ClientIdentity* client) const override;

  // The remaining methods are the steps of a shutdown.
  ServiceLoop& rpcs() { return rpcs_; }
  void StopEvicting() { evictor_.Stop(); }
  // `work` may close its connection.
  void ForEachConnection(const std::function<void(GrpcConnection&)>& work);
  bool AnyConnection(bool (GrpcConnection::*predicate)()) const;

 private:
  void BeginCall(GrpcConnection::Begun call);
  void DrainConnections(Duration shedding_for);
  // Sends GOAWAY to the clients whose CA has left the bundle, so that they reconnect in time.
  void DrainDistrusted();

  ServiceLoop& rpcs_;
  const ServiceContext& context_;
  GrpcConnection::Settings settings_;
  ClientEvictor::Connections connections_;
  std::atomic<size_t> connection_count_ = 0;
  size_t max_while_shedding_ = 0;  // No connection is drained if its successor would exceed it.
  ClientEvictor evictor_;
  RpcDeflector deflector_{context_.server, settings_.routes};
};

}  // namespace kvorum::api
