#include "net/http/server_connection.h"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/beast/http/error.hpp>

#include "base/net/socket_address.h"
#include "net/http/connection_exchange.h"
#include "net/http/percent.h"
#include "net/http/socket.h"

namespace kvorum::http {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

// Returns the path and query of a request target, which proxies may send as an absolute URL.
std::string_view OriginForm(std::string_view target) {
  const size_t scheme = target.find("://");
  if (target.starts_with('/') || scheme == std::string_view::npos) return target;
  target.remove_prefix(scheme + 3);
  target.remove_prefix(std::min(target.find('/'), target.size()));
  return target.empty() ? "/" : target;
}

// Returns false if the request target has invalid percent-encoding.
bool ToRequest(RequestParser* parser, Request* request) {
  const auto& message = parser->get();
  request->method = std::string(message.method_string());
  const std::string_view target = OriginForm({message.target().data(), message.target().size()});
  const size_t query_start = std::min(target.find('?'), target.size());
  if (!PercentDecode(target.substr(0, query_start), &request->path)) return false;
  request->query = target.substr(std::min(query_start + 1, target.size()));
  request->headers = parser->TakeHeaders();
  return true;
}

asio::io_context& ContextOf(tls::Stream& stream) {
  return static_cast<asio::io_context&>(
      asio::query(stream.get_executor(), asio::execution::context));
}

}  // namespace

ServerConnection::ServerConnection(tls::Stream stream, std::shared_ptr<ServerState> server)
    : stream_(std::move(stream), server->options.head_bytes),
      io_(ContextOf(stream_.stream())),
      server_(std::move(server)),
      remote_(RemoteAddress(stream_.socket().native_handle())) {
  ++server_->connections;
  ++server_->open_sockets;
}

void ServerConnection::Start(std::string_view read) {
  stream_.SetOwner(weak_from_this());
  stream_.AddUnread(read);
  ReadHead();
}

void ServerConnection::EndWhenIdle() {
  closing_ = true;
  if (closed_ || linger_) return;
  if (!idle_) return ScheduleBodyCheck();
  // The previous response may still be in the kernel's send queue.
  pending_output().has_backlog() ? CloseGracefully() : Close();
}

void ServerConnection::ScheduleBodyCheck() {
  linger_timer_.expires_after(std::chrono::seconds(1));
  linger_timer_.async_wait([self = shared_from_this()](error_code error) {
    if (error || self->closed_ || self->linger_) return;
    const bool stalled = self->awaits_body_ && !self->pending_output().has_backlog();
    stalled ? self->Close() : self->ScheduleBodyCheck();
  });
}

void ServerConnection::Close() {
  if (std::exchange(closed_, true)) return;
  linger_timer_.cancel();
  reset_timer_.cancel();
  stream_.Close();
  server_->OnSocketClosed();
}

void ServerConnection::OnGone(std::function<void()> gone) {
  on_gone_ = std::move(gone);
  if (closed_) asio::post(io_, [self = shared_from_this()] { self->NotifyGone(); });
}

void ServerConnection::NotifyGone() {
  if (on_gone_) std::exchange(on_gone_, nullptr)();
}

void ServerConnection::WatchForEnd() {
  if (reading_ahead_ || !stream_.unread().empty()) return;
  reading_ahead_ = true;
  stream_.ReadAhead([self = shared_from_this()](error_code error) {
    self->reading_ahead_ = false;
    if (error) {
      self->input_ended_ = true;
      self->NotifyGone();
    }
    self->ScheduleResetCheck();
    if (self->after_reading_ahead_) std::exchange(self->after_reading_ahead_, nullptr)();
  });
}

// The timer is not cancelled between requests, so a busy connection sets it once per interval.
void ServerConnection::ScheduleResetCheck() {
  if (idle_ || closed_ || std::exchange(reset_check_scheduled_, true)) return;
  reset_timer_.expires_after(server_->options.reset_check_interval);
  reset_timer_.async_wait([weak = weak_from_this()](error_code error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    self->reset_check_scheduled_ = false;
    if (self->idle_ || self->linger_ || self->reading_ahead_) return;
    auto& socket = self->stream_.socket();
    if (socket.is_open() && !IsDisconnected(socket.native_handle())) {
      return self->ScheduleResetCheck();
    }
    self->Close();
    self->NotifyGone();
  });
}

void ServerConnection::AfterReadingAhead(Duration timeout, std::function<void()> next) {
  if (!reading_ahead_) return next();
  after_reading_ahead_ = std::move(next);
  stream_.HastenReadAhead(timeout);
}

void ServerConnection::ReadHead() {
  const Duration timeout = server_->options.idle_timeout;
  AfterReadingAhead(timeout, [this, timeout] {
    if (input_ended_) return CloseGracefully();
    stream_.ReadHead(timeout,
                     [self = shared_from_this()](error_code error) { self->OnHead(error); });
  });
}

void ServerConnection::OnHead(error_code error) {
  if (linger_) return;
  if (error == boost::beast::http::error::end_of_stream) {
    CloseGracefully();
    return;
  }
  std::string refusal = RefusalOf(error, stream_.parser(), stream_.unread());
  Request request;
  if (!error && refusal.empty() && !ToRequest(&stream_.parser(), &request)) refusal = BadRequest();
  if (!refusal.empty()) {
    EndWith(std::move(refusal));
  } else if (error) {
    Close();
  } else {
    Handle(std::move(request));
  }
}

void ServerConnection::Handle(Request request) {
  request.secure = stream_.session() != nullptr;
  request.remote_host = remote_.ip;
  request.remote_address = remote_.text;
  request.client_name = VerifiedName(stream_.session());
  const std::string* const expected = request.Header("expect");
  if (expected != nullptr && !expected->empty() && !ExpectsContinue(request)) {
    EndWith("HTTP/1.1 417 Expectation Failed\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
    return;
  }
  idle_ = false;
  ScheduleResetCheck();
  server_->handle(std::make_shared<ConnectionExchange>(shared_from_this(), std::move(request)));
}

void ServerConnection::EndWith(std::string last_words) {
  idle_ = false;
  last_words_ = std::move(last_words);
  stream_.Write({asio::buffer(last_words_)}, server_->options.io_timeout,
                [self = shared_from_this()](error_code) { self->CloseGracefully(); });
}

void ServerConnection::Next(bool keep_alive) {
  idle_ = true;
  on_gone_ = nullptr;
  if (keep_alive && !closing_ && !closed_) {
    ReadHead();
  } else {
    CloseGracefully();
  }
}

void ServerConnection::CloseGracefully() {
  if (closed_ || linger_) return;
  linger_.emplace(kLingerTimeout, SystemClock().Now());
  after_reading_ahead_ = nullptr;
  error_code ignored;
  stream_.socket().cancel(ignored);  // Cancels a pending read of the next request.
  if (stream_.socket().is_open()) stream_.EndOutput();
  DiscardInput();
  ScheduleLingerCheck();
}

// Bypasses TLS, because discarded bytes need not be decrypted.
void ServerConnection::DiscardInput() {
  discarded_.resize(kChunkBytes);
  stream_.socket().async_read_some(asio::buffer(discarded_),
                                   [self = shared_from_this()](error_code error, size_t size) {
                                     if (error) return self->Close();
                                     self->linger_->OnInput(size, SystemClock().Now());
                                     self->DiscardInput();
                                   });
}

void ServerConnection::ScheduleLingerCheck() {
  linger_timer_.expires_after(linger_->check_interval());
  linger_timer_.async_wait([self = shared_from_this()](error_code error) {
    if (error || self->closed_) return;
    if (self->linger_->ShouldClose(self->pending_output(), SystemClock().Now())) {
      self->Close();
    } else {
      self->ScheduleLingerCheck();
    }
  });
}

}  // namespace kvorum::http
