#pragma once
// Conversion between protobuf messages and their serialized bytes.

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <string_view>

#include "api/wire/byte_buffer.h"

namespace kvorum::api {

// Prefixes of the error text for an unparsable unary request and stream message.
inline constexpr std::string_view kNoRequest = "grpc: error unmarshalling request";
inline constexpr std::string_view kNoStreamMessage =
    "grpc: failed to unmarshal the received message";

// Parses `bytes` into `*message`. On failure, returns Internal with grpc-go's text, prefixed by
// `failure`, and keeps the part that was parsed. Nesting beyond kMaxMessageDepth is a failure.
grpc::Status Decode(const ByteBuffer& bytes, google::protobuf::MessageLite* message,
                    std::string_view failure = kNoRequest);

// Returns ByteBuffer::Oversized for a message of 2 GiB or more.
ByteBuffer Encode(const google::protobuf::MessageLite& message);

// Returns ResourceExhausted, with etcd's text, for a response of 2 GiB or more. Every response
// passes this check, in Reply or in StreamCall::Write.
grpc::Status CheckSendSize(size_t size);

// Returns ResourceExhausted for a message whose declared size exceeds `max_bytes`.
grpc::Status TooLarge(size_t size, size_t max_bytes);

// Returns grpc-go's status for a unary or server-streaming RPC that has no request message.
grpc::Status MissingRequest(bool is_unary);

}  // namespace kvorum::api
