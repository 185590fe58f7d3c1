#include "cmd/kvorumctl/console/translation.h"

#include <absl/strings/escaping.h>

#include <chrono>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorumctl/client/connection.h"
#include "cmd/kvorumctl/client/options.h"
#include "features/console/site.h"
#include "net/http/rpc_mapping.h"
#include "net/protojson/json_parser.h"
#include "net/protojson/json_printer.h"
#include "proto/kvorum.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl::console {
namespace {

constexpr int kBadGateway = 502;
constexpr Duration kLongestTimeout = std::chrono::hours(24);

std::string_view GatewayMessage(const Status& error) {
  return absl::IsDeadlineExceeded(error) ? "context deadline exceeded" : ToStd(error.message());
}

}  // namespace

StatusOr<CallHeaders> ReadCallHeaders(const http::Request& request) {
  CallHeaders headers = {.token = request.HeaderText("authorization"),
                         .require_leader = request.HeaderText("grpc-metadata-hasleader") == "true"};
  if (!IsValidToken(headers.token)) {
    return absl::InvalidArgumentError("the Authorization header has an unprintable character");
  }
  if (const std::string text = request.HeaderText("grpc-timeout"); !text.empty()) {
    const std::optional<Duration> timeout = http::ParseTimeoutHeader(text, kLongestTimeout);
    if (!timeout || *timeout < Duration::zero()) {
      return absl::InvalidArgumentError("invalid grpc-timeout: " + text);
    }
    if (*timeout > Duration::zero()) headers.timeout = timeout;
  }
  return headers;
}

StatusOr<std::unique_ptr<google::protobuf::Message>> ParseRpcRequest(const RpcRoute& route,
                                                                     const std::string& json) {
  std::unique_ptr<google::protobuf::Message> request(route.request->New());
  if (!json.empty()) RETURN_IF_ERROR(protojson::ParseJsonText(json, request.get()));
  if (route.kind == RpcRoute::Kind::kWatch &&
      !static_cast<const etcdserverpb::WatchRequest&>(*request).has_create_request()) {
    return absl::InvalidArgumentError("the body of a watch must be one create_request");
  }
  return request;
}

http::Reply JsonReply(int status, std::string json) {
  http::Reply reply = {
      .status = status, .headers = kvorum::console::SecurityHeaders(), .body = std::move(json)};
  reply.headers.emplace_back("Content-Type", "application/json");
  reply.headers.emplace_back("Cache-Control", "no-store");
  return reply;
}

http::Reply ErrorReply(const Status& error) {
  return JsonReply(IsConnectionFailure(error) ? kBadGateway : http::HttpStatusOfRpc(error.code()),
                   http::RpcErrorJson(error.raw_code(), GatewayMessage(error)));
}

std::string ErrorLine(const Status& error) {
  return http::RpcErrorLine(error.raw_code(), GatewayMessage(error));
}

StatusOr<std::string> CertificateHeader(const tls::Validity& served) {
  kvorumpb::Certificate certificate;
  certificate.set_flag("cert-file");
  certificate.set_subject(served.subject);
  certificate.set_not_before(served.not_before);
  certificate.set_not_after(served.not_after);
  ASSIGN_OR_RETURN(const std::string json, protojson::PrintJson(certificate));
  return absl::Base64Escape(json);
}

}  // namespace kvorum::ctl::console
