#pragma once
// Reads a GrpcSession's output without a socket.

#include <array>
#include <string>

#include "api/transport/grpc_session.h"

namespace kvorum::api {

// Frames about `bytes` of output and returns it.
inline std::string TakeOutput(GrpcSession* session, size_t bytes) {
  OutputBuffer out;
  session->Frame(bytes, &out);
  std::string taken;
  std::array<iovec, 1> part;
  while (out.Front(part) > 0) {
    taken.append(static_cast<const char*>(part[0].iov_base), part[0].iov_len);
    out.Consume(part[0].iov_len);
  }
  return taken;
}

}  // namespace kvorum::api
