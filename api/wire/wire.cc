#include "api/wire/wire.h"

#include <google/protobuf/io/coded_stream.h>

#include <optional>
#include <string>
#include <utility>

#include "base/serialize.h"
#include "base/strings.h"

namespace kvorum::api {
namespace {

bool Parse(const ByteBuffer& bytes, google::protobuf::MessageLite* message) {
  if (bytes.size() > kMaxProtobufBytes) return false;
  // This faster path stops at Protobuf's default limit of 100 nested messages.
  if (bytes.slices().size() == 1 && ParseMessage(bytes.slices().front().view(), message)) {
    return true;
  }
  ByteBufferReader reader(&bytes);
  google::protobuf::io::CodedInputStream in(&reader);
  in.SetRecursionLimit(kMaxMessageDepth - 1);  // Protobuf does not count the outer message.
  return message->ParseFromCodedStream(&in) && in.ConsumedEntireMessage();
}

}  // namespace

grpc::Status Decode(const ByteBuffer& bytes, google::protobuf::MessageLite* message,
                    std::string_view failure) {
  if (bytes.empty()) {
    message->Clear();
    return grpc::Status::OK;
  }
  if (Parse(bytes, message)) return grpc::Status::OK;
  return grpc::Status(grpc::StatusCode::INTERNAL,
                      StrCat(failure, ": proto: cannot parse invalid wire-format data"));
}

ByteBuffer Encode(const google::protobuf::MessageLite& message) {
  std::optional<std::string> bytes = TrySerialize(message);
  return bytes ? ByteBuffer(*std::move(bytes)) : ByteBuffer::Oversized(message.ByteSizeLong());
}

grpc::Status CheckSendSize(size_t size) {
  if (size <= kMaxProtobufBytes) return grpc::Status::OK;
  return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED,
                      StrCat("grpc: trying to send message larger than max (", size, " vs. ",
                             kMaxProtobufBytes, ")"));
}

grpc::Status TooLarge(size_t size, size_t max_bytes) {
  return grpc::Status(
      grpc::StatusCode::RESOURCE_EXHAUSTED,
      StrCat("grpc: received message larger than max (", size, " vs. ", max_bytes, ")"));
}

grpc::Status MissingRequest(bool is_unary) {
  if (is_unary) return {grpc::StatusCode::UNKNOWN, "EOF"};
  return {grpc::StatusCode::INTERNAL,
          "cardinality violation: received no request message from non-client-streaming RPC"};
}

}  // namespace kvorum::api
