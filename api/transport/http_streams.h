#pragma once
// HttpStreams: the receiver of the streams of a connection that carry HTTP requests instead of
// gRPC calls. GrpcSession keeps counting and limiting these streams. The receiver submits their
// responses to nghttp2 itself, inside GrpcConnection::RunLocked. It also returns the bytes of their
// bodies to the stream's window and to the connection's window.
//
// Threads: all methods except Attach are called under the connection's lock.

#include <cstdint>
#include <memory>
#include <string_view>

struct nghttp2_session;

namespace kvorum::api {

class GrpcConnection;

// The window of a connection that accepts HTTP requests. It bounds their unread bodies.
inline constexpr int32_t kHttpConnectionWindowBytes = 32 << 20;

class HttpStreams {
 public:
  virtual ~HttpStreams() = default;

  // Called once, before the connection starts.
  virtual void Attach(std::weak_ptr<GrpcConnection> connection) = 0;

  // These three are called for the headers of every request, including gRPC calls.
  virtual void OnHeadersBegin() = 0;
  virtual void OnHeader(std::string_view name, std::string_view value) = 0;
  // Returns true if the request is HTTP. Only such streams get the events below.
  virtual bool OnHeadersEnd(nghttp2_session* session, int32_t stream) = 0;

  virtual void OnBody(int32_t stream, std::string_view bytes) = 0;
  virtual void OnBodyEnd(int32_t stream) = 0;
  // The response has been framed. Returns true if the client may finish its request; otherwise an
  // unfinished request is reset.
  virtual bool OnResponseEnd(int32_t stream) = 0;
  // The last event: both sides have finished, the stream was reset or the connection closed.
  virtual void OnClosed(int32_t stream) = 0;
};

}  // namespace kvorum::api
