#include "api/http/gateway/json_printer.h"

#include <google/protobuf/util/json_util.h>

#include "net/http/rpc_mapping.h"

namespace kvorum::api {

StatusOr<std::string> PrintJson(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
  if (!status.ok()) return absl::InternalError(status.ToString());
  return json;
}

std::string ErrorJson(int code, std::string_view message) {
  return http::RpcErrorJson(code, message);
}

}  // namespace kvorum::api
