#include "api/http/gateway/replies.h"

#include "net/http/rpc_mapping.h"

namespace kvorum::api {

using grpc::StatusCode;

grpc::Status DeadlineExceeded() {
  return grpc::Status(StatusCode::DEADLINE_EXCEEDED, "context deadline exceeded");
}

grpc::Status TooMuchHeld() {
  return grpc::Status(StatusCode::RESOURCE_EXHAUSTED, "etcdserver: too many requests");
}

grpc::Status InGatewayWords(grpc::Status status) {
  if (status.error_code() == StatusCode::DEADLINE_EXCEEDED) return DeadlineExceeded();
  if (status.error_code() == StatusCode::CANCELLED) {
    return grpc::Status(StatusCode::CANCELLED, "context canceled");
  }
  return status;
}

int HttpStatusOf(grpc::StatusCode code) {
  return http::HttpStatusOfRpc(static_cast<absl::StatusCode>(code));
}

http::Reply ErrorReply(const grpc::Status& status) {
  http::Reply reply;
  reply.status = HttpStatusOf(status.error_code());
  reply.headers = {{"Content-Type", "application/json"}};
  if (status.error_code() == StatusCode::UNAUTHENTICATED) {
    reply.headers.emplace_back("WWW-Authenticate", status.error_message());
  }
  reply.body = http::RpcErrorJson(status.error_code(), status.error_message());
  return reply;
}

std::string ErrorLine(const grpc::Status& status) {
  return http::RpcErrorLine(status.error_code(), status.error_message());
}

}  // namespace kvorum::api
