#pragma once
// Converts HTTP request headers into the metadata and deadline of the gRPC call:
//
//   Authorization       metadata "authorization", the client's token
//   Grpc-Metadata-<X>   metadata x; the value is base64 if X ends in "-Bin"
//   Grpc-Timeout        the call's deadline: digits and a unit (H, M, S, m, u or n)
//
// The client's host is also passed, for login throttling. etcd's gateway passes more, such as
// grpcgateway-user-agent, which no etcd server reads. Follows grpc-gateway's runtime/context.go.

#include <grpcpp/support/status.h>

#include "api/transport/call_context.h"
#include "net/http/exchange.h"

namespace kvorum::api {

// Returns InvalidArgument for an invalid timeout or binary value.
grpc::Status AddMetadata(const http::Request& request, CallContext* context);

}  // namespace kvorum::api
