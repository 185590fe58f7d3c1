#pragma once
// Converts between an RPC's serialized messages and JSON, using their descriptors. The functions
// are pure.

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <memory>
#include <string>
#include <string_view>

#include "api/wire/byte_buffer.h"
#include "base/status.h"
#include "net/http/exchange.h"

namespace kvorum::api {

std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor* type);

// Returns the encoded request that `json` describes, or the parser's error.
StatusOr<ByteBuffer> EncodeJsonRequest(std::string_view json,
                                       const google::protobuf::Descriptor* type);

// Returns the response as JSON. Returns Internal if `bytes` cannot be parsed or printed.
StatusOr<std::string> PrintResponse(const ByteBuffer& bytes,
                                    const google::protobuf::Descriptor* type);

// Returns the headers of a successful response.
http::Headers ResponseHeaders();

// Converts `status` to a gRPC status with the same code and message.
grpc::Status ToGrpc(const Status& status);

}  // namespace kvorum::api
