#pragma once
// Converts gRPC statuses to HTTP responses. The functions are pure. Follows grpc-gateway's
// runtime/errors.go.

#include <grpcpp/support/status.h>

#include "net/http/exchange.h"

namespace kvorum::api {

grpc::Status DeadlineExceeded();
// Returns the status for too much memory in incomplete request bodies.
grpc::Status TooMuchHeld();

// Replaces the text of a deadline or cancellation error with the one that etcd's gateway reports.
grpc::Status InGatewayWords(grpc::Status status);

int HttpStatusOf(grpc::StatusCode code);

// Returns an error response with the body {"code":...,"message":...}.
http::Reply ErrorReply(const grpc::Status& status);
// Returns the error line of a stream: {"error":{...}}.
std::string ErrorLine(const grpc::Status& status);

}  // namespace kvorum::api
