#include "api/http/gateway/messages.h"

#include "api/wire/wire.h"
#include "base/check.h"
#include "base/strings.h"
#include "net/protojson/json_parser.h"
#include "net/protojson/json_printer.h"

namespace kvorum::api {

using google::protobuf::Descriptor;
using google::protobuf::Message;
using google::protobuf::MessageFactory;

std::unique_ptr<Message> NewMessage(const Descriptor* type) {
  const Message* prototype = MessageFactory::generated_factory()->GetPrototype(type);
  CHECK(prototype != nullptr) << type->full_name();
  return std::unique_ptr<Message>(prototype->New());
}

StatusOr<ByteBuffer> EncodeJsonRequest(std::string_view json, const Descriptor* type) {
  const std::unique_ptr<Message> request = NewMessage(type);
  RETURN_IF_ERROR(protojson::ParseJson(json, request.get()));
  return Encode(*request);
}

StatusOr<std::string> PrintResponse(const ByteBuffer& bytes, const Descriptor* type) {
  const std::unique_ptr<Message> message = NewMessage(type);
  const grpc::Status decoded = Decode(bytes, message.get());
  if (!decoded.ok()) return absl::InternalError(decoded.error_message());
  return protojson::PrintJson(*message);
}

http::Headers ResponseHeaders() {
  return {{"Content-Type", "application/json"}, {"Grpc-Metadata-Content-Type", "application/grpc"}};
}

grpc::Status ToGrpc(const Status& status) {
  if (status.ok()) return grpc::Status::OK;
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()),
                      std::string(ToStd(status.message())));
}

}  // namespace kvorum::api
