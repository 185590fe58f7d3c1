#pragma once
// Decompression of client messages, bounded by the maximum message size.
//
// Follows grpc-go rpc_util.go (recvAndDecompress) and uses its error texts. grpc-go supports only
// gzip; "deflate" is also accepted here, because other gRPC libraries offer both.

#include <grpcpp/support/status.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "api/transport/server_stream.h"

namespace kvorum::api {

// Decompresses `*message` in place if it is compressed. On failure, sets its `refusal` to
// ResourceExhausted if it exceeds `max_bytes` before or after decompression, Unimplemented for an
// unknown encoding, or Internal for corrupt data.
void Expand(std::string_view encoding, size_t max_bytes, ReceivedMessage* message);

// Decompresses gzip or zlib data. `*out` never grows beyond `max_bytes` + 1.
grpc::Status Inflate(std::string_view data, size_t max_bytes, std::string* out);

}  // namespace kvorum::api
