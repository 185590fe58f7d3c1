#pragma once
// The error that makes etcd's Go client repeat any request, even a write or a single keepalive.

#include <grpcpp/support/status.h>

#include "api/rpc/interceptors.h"
#include "server/server.h"

namespace kvorum::api {

// REQUIRES: the request has not run, or can safely run twice.
inline grpc::Status RepeatableError() {
  return {grpc::UNAVAILABLE, "there is no connection available"};
}

// Returns true if a KV or lease request should get RepeatableError, although RpcDeflector has let
// it pass. The error hides its cause, so it suits only a removed member, which is about to exit.
inline bool MustBeRepeated(const server::Server& server, const CallContext& context) {
  return server.SheddingReason() == server::Error::kRemoved && IsGoClient(context);
}

}  // namespace kvorum::api
