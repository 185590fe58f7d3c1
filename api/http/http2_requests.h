#pragma once
// Http2Requests: the HTTP requests of one HTTP/2 connection with TLS.
//
// Every HTTP/2 connection is a GrpcConnection, and each request is dispatched by its content type,
// as in etcd (server/embed/serve.go). gRPC calls stay in the transport. Every other request becomes
// an Http2Exchange, which the HTTP server handles on the same event loop, one request per
// connection in turn.
//
// Headers, unread bodies and unsent responses are charged to a budget of kHttp2ConnectionBytes per
// connection. When it is exhausted, new requests get REFUSED_STREAM, a stream that sends more body
// is reset, and a complete response above 1 KiB is replaced by status 503. A request stays charged
// until its handler has finished, even if the client resets the stream.
//
// Stream windows follow the largest gRPC message, so the connection's window provides backpressure
// for uploads: a body occupies that window until its handler reads it. This ends when the response
// begins, because a streaming handler may then wait for its client and would block other streams.
//
// Threads: the HttpStreams events run under the connection's lock, the rest on the event loop.

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include <boost/asio/any_io_executor.hpp>

#include "api/http/http2_headers.h"
#include "api/transport/http_streams.h"
#include "api/wire/message_budget.h"
#include "base/net/socket_address.h"
#include "net/http/served_connection.h"
#include "net/tls/session/stream.h"

namespace kvorum::api {

class Http2Exchange;

inline constexpr size_t kHttp2ConnectionBytes = 64 << 20;

class Http2Requests final : public HttpStreams, public std::enable_shared_from_this<Http2Requests> {
 public:
  // `stream` has completed its handshake; it supplies the client's identity and the event loop.
  // With `serves_grpc` false, `server` gets every request.
  Http2Requests(tls::Stream& stream, std::shared_ptr<http::ServerState> server, bool serves_grpc);

  void Attach(std::weak_ptr<GrpcConnection> connection) override;
  void OnHeadersBegin() override { headers_.Clear(); }
  void OnHeader(std::string_view name, std::string_view value) override {
    headers_.Add(name, value);
  }
  bool OnHeadersEnd(nghttp2_session* session, int32_t stream) override;
  void OnBody(int32_t stream, std::string_view bytes) override;
  void OnBodyEnd(int32_t stream) override;
  bool OnResponseEnd(int32_t stream) override;
  void OnClosed(int32_t stream) override;

  // For the exchanges.
  const boost::asio::any_io_executor& executor() const { return executor_; }
  http::ServerState& server() { return *server_; }
  MessageBudget& budget() { return budget_; }
  // Runs `work` under the connection's lock and sends the frames that it submits. Does nothing if
  // the stream is closed.
  void WithSession(int32_t stream, absl::FunctionRef<void(nghttp2_session*)> work);
  // The remaining methods require the connection's lock. Find returns null if the stream is closed.
  // Reset closes the exchange at once, even if the RST_STREAM frame cannot be sent yet.
  Http2Exchange* Find(int32_t stream) const;
  void Reset(int32_t stream, uint32_t error_code);
  // These two return bytes of the body to the flow-control windows. REQUIRES: the stream is open.
  void OnBodyRead(int32_t stream, size_t bytes);
  void OnResponseBegin(int32_t stream);

 private:
  struct OpenStream {
    std::shared_ptr<Http2Exchange> exchange;
    std::optional<uint64_t> content_length;
    uint64_t body_bytes = 0;    // received so far
    size_t withheld_bytes = 0;  // not yet returned to the connection's window
    bool responding = false;
  };
  struct Pending {
    std::shared_ptr<Http2Exchange> exchange;
    std::optional<http::Reply> rejection;  // sent instead of calling the handler
  };

  // Returns up to `bytes` of the stream's withheld bytes to the connection's window.
  void ReleaseWindow(OpenStream* open, size_t bytes = SIZE_MAX);
  void Enqueue(Pending request);
  void HandleNext();

  const boost::asio::any_io_executor executor_;
  const std::shared_ptr<http::ServerState> server_;
  const SocketAddress remote_;
  const std::string client_name_;
  std::weak_ptr<GrpcConnection> connection_;
  MessageBudget budget_{kHttp2ConnectionBytes};

  // Guarded by the connection's lock.
  nghttp2_session* session_ = nullptr;
  Http2Headers headers_;
  absl::flat_hash_map<int32_t, OpenStream> streams_;

  // Used by the event loop only.
  std::deque<Pending> pending_;
};

}  // namespace kvorum::api
