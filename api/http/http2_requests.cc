#include "api/http/http2_requests.h"

#include <absl/strings/numbers.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "api/http/http2_exchange.h"
#include "api/transport/grpc_connection.h"
#include "base/net/socket_address.h"

namespace kvorum::api {
namespace {

// The charge for a request, in addition to its headers.
constexpr size_t kHttp2RequestBytes = 4 << 10;
// The largest body that a client may finish after its response.
constexpr uint64_t kMaxDrainedBodyBytes = 4 << 20;

// Returns false if the request has a content length that is not a number.
bool ParseContentLength(const http::Request& request, std::optional<uint64_t>* length) {
  const std::string* const text = request.Header("content-length");
  if (text == nullptr) return true;
  uint64_t value = 0;
  if (!absl::SimpleAtoi(*text, &value)) return false;
  *length = value;
  return true;
}

}  // namespace

Http2Requests::Http2Requests(tls::Stream& stream, std::shared_ptr<http::ServerState> server,
                             bool serves_grpc)
    : executor_(stream.get_executor()),
      server_(std::move(server)),
      remote_(RemoteAddress(stream.socket().native_handle())),
      client_name_(tls::VerifiedName(stream.session())),
      headers_(serves_grpc) {}

void Http2Requests::Attach(std::weak_ptr<GrpcConnection> connection) {
  connection_ = std::move(connection);
}

bool Http2Requests::OnHeadersEnd(nghttp2_session* session, int32_t stream) {
  if (headers_.is_grpc()) return false;
  session_ = session;
  const size_t charge = kHttp2RequestBytes + headers_.size();
  if (!budget_.Take(charge)) {
    Reset(stream, NGHTTP2_REFUSED_STREAM);
    return true;
  }
  http::Request request;
  request.secure = true;
  request.remote_host = remote_.ip;
  request.remote_address = remote_.text;
  request.client_name = client_name_;
  OpenStream& open = streams_[stream];
  Pending pending;
  if (headers_.size() > kHttp2HeaderBytes) {
    pending.rejection = http::TextReply(431, "431 Request Header Fields Too Large");
  } else if (!headers_.Parse(&request) || !ParseContentLength(request, &open.content_length)) {
    pending.rejection = http::TextReply(400, "400 Bad Request");
  }
  open.exchange =
      std::make_shared<Http2Exchange>(shared_from_this(), stream, std::move(request), charge);
  pending.exchange = open.exchange;
  boost::asio::post(executor_, [self = shared_from_this(), pending = std::move(pending)]() mutable {
    self->Enqueue(std::move(pending));
  });
  return true;
}

void Http2Requests::OnBody(int32_t stream, std::string_view bytes) {
  const auto it = streams_.find(stream);
  if (it == streams_.end()) {
    nghttp2_session_consume_connection(session_, bytes.size());
    return;
  }
  OpenStream& open = it->second;
  open.body_bytes += bytes.size();
  open.withheld_bytes += bytes.size();
  if (open.responding) ReleaseWindow(&open);
  if (open.content_length && open.body_bytes > *open.content_length) {
    Reset(stream, NGHTTP2_PROTOCOL_ERROR);
  } else if (!open.exchange->AddBody(bytes)) {
    Reset(stream, NGHTTP2_ENHANCE_YOUR_CALM);
  }
}

void Http2Requests::OnBodyEnd(int32_t stream) {
  const auto it = streams_.find(stream);
  if (it == streams_.end()) return;
  const OpenStream& open = it->second;
  if (open.content_length && open.body_bytes != *open.content_length) {
    Reset(stream, NGHTTP2_PROTOCOL_ERROR);
  } else {
    open.exchange->EndBody();
  }
}

// curl 7.88 discards a complete response if a reset follows it. A body of a known, moderate size
// is therefore received, and dropped by OnBody.
bool Http2Requests::OnResponseEnd(int32_t stream) {
  const auto it = streams_.find(stream);
  if (it == streams_.end()) return false;
  const OpenStream& open = it->second;
  const uint64_t length = open.content_length.value_or(UINT64_MAX);
  const bool drains =
      length <= kMaxDrainedBodyBytes && !http::ExpectsContinue(open.exchange->request());
  if (drains && open.body_bytes < length) {
    nghttp2_submit_window_update(session_, NGHTTP2_FLAG_NONE, stream, static_cast<int32_t>(length));
  }
  OnClosed(stream);
  return drains;
}

void Http2Requests::OnClosed(int32_t stream) {
  const auto node = streams_.extract(stream);
  if (!node) return;
  ReleaseWindow(&node.mapped());
  node.mapped().exchange->Close();
}

void Http2Requests::OnBodyRead(int32_t stream, size_t bytes) {
  nghttp2_session_consume_stream(session_, stream, bytes);
  ReleaseWindow(&streams_.at(stream), bytes);
}

void Http2Requests::OnResponseBegin(int32_t stream) {
  OpenStream& open = streams_.at(stream);
  open.responding = true;
  ReleaseWindow(&open);
}

void Http2Requests::ReleaseWindow(OpenStream* open, size_t bytes) {
  bytes = std::min(bytes, open->withheld_bytes);
  open->withheld_bytes -= bytes;
  nghttp2_session_consume_connection(session_, bytes);
}

void Http2Requests::Reset(int32_t stream, uint32_t error_code) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, error_code);
  OnClosed(stream);
}

void Http2Requests::WithSession(int32_t stream, absl::FunctionRef<void(nghttp2_session*)> work) {
  const std::shared_ptr<GrpcConnection> connection = connection_.lock();
  if (connection == nullptr) return;
  connection->RunLocked([&] {
    if (streams_.contains(stream)) work(session_);
  });
}

Http2Exchange* Http2Requests::Find(int32_t stream) const {
  const auto it = streams_.find(stream);
  return it == streams_.end() ? nullptr : it->second.exchange.get();
}

void Http2Requests::Enqueue(Pending request) {
  ++server_->exchanges;
  pending_.push_back(std::move(request));
  if (pending_.size() > 1) return;
  boost::asio::post(executor_, [self = shared_from_this()] { self->HandleNext(); });
}

// Handles one request per turn of the event loop, so that a burst does not delay other connections.
void Http2Requests::HandleNext() {
  Pending next = std::move(pending_.front());
  pending_.pop_front();
  if (!pending_.empty()) {
    boost::asio::post(executor_, [self = shared_from_this()] { self->HandleNext(); });
  }
  if (next.exchange->closed()) {
    next.exchange->End();
  } else if (next.rejection) {
    next.exchange->Respond(*std::move(next.rejection));
  } else {
    server_->handle(std::move(next.exchange));
  }
}

}  // namespace kvorum::api
