#pragma once
// Between protobuf messages and their bytes.

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <string_view>

#include "api/grpc/byte_buffer.h"

namespace kvorum::api {

// How the text begins for bytes that are no message: the request of a unary call, one of a stream.
inline constexpr std::string_view kNoRequest = "grpc: error unmarshalling request";
inline constexpr std::string_view kNoStreamMessage =
    "grpc: failed to unmarshal the received message";

// Internal, with a text that begins with `failure`, for bytes that are not a message of this type;
// in the words of the original's gRPC library.
grpc::Status Decode(const ByteBuffer& bytes, google::protobuf::MessageLite* message,
                    std::string_view failure = kNoRequest);

// Returns ByteBuffer::Oversized for a message of 2 GiB or more.
ByteBuffer Encode(const google::protobuf::MessageLite& message);

// Returns ResourceExhausted, with etcd's text, for a response of 2 GiB or more. Every response
// passes this check, in Reply or in StreamCall::Write.
grpc::Status CheckSendSize(size_t size);

// ResourceExhausted, for a message that announced itself as larger than `max_bytes`.
grpc::Status TooLarge(size_t size, size_t max_bytes);

// Returns grpc-go's status for a unary or server-streaming RPC that has no request message.
grpc::Status MissingRequest(bool is_unary);

}  // namespace kvorum::api
