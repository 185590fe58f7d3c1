#include "net/http/connection_exchange.h"

#include <absl/strings/match.h>

#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/status.hpp>

#include "base/check.h"
#include "base/strings.h"
#include "net/http/websocket_exchange.h"

namespace kvorum::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

namespace {

constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
constexpr int kTooLarge = 413;

// Returns Go's reason phrase. Go uses the older name for 413, and "status code N" if unknown.
std::string ReasonOf(int status) {
  if (status == kTooLarge) return "Request Entity Too Large";
  const beast::http::status known = beast::http::int_to_status(static_cast<unsigned>(status));
  return known == beast::http::status::unknown ? StrCat("status code ", status)
                                               : std::string(beast::http::obsolete_reason(known));
}

bool Closes(const Headers& headers) {
  const std::string* const connection = FindHeader(headers, "Connection");
  return connection != nullptr && absl::EqualsIgnoreCase(*connection, "close");
}

}  // namespace

ConnectionExchange::ConnectionExchange(std::shared_ptr<ServerConnection> connection,
                                       Request request)
    : connection_(std::move(connection)),
      request_(std::move(request)),
      is_head_(request_.method == "HEAD"),
      is_http_10_(parser().get().version() < 11),
      keep_alive_(parser().keep_alive() && !connection_->stream_.draining()),
      expects_continue_(ExpectsContinue(request_)) {
  ++connection_->server_->exchanges;
}

// An exchange may be destroyed unfinished only if its connection is closed, as after a shutdown.
ConnectionExchange::~ConnectionExchange() {
  CHECK(finished_ || connection_->closed_) << "the HTTP exchange was not finished";
}

template <typename Work>
void ConnectionExchange::OnThread(Work work) {
  auto self = shared_from_this();
  if (connection_->io_.get_executor().running_in_this_thread()) {
    work();
  } else {
    asio::post(connection_->io_,
               [self = std::move(self), work = std::move(work)]() mutable { work(); });
  }
}

// ---- The request's body -------------------------------------------------------------------------

void ConnectionExchange::ReadBody(std::function<void(BodyChunk)> done) {
  OnThread([this, done = std::move(done)]() mutable { StartRead(std::move(done)); });
}

void ConnectionExchange::StartRead(std::function<void(BodyChunk)> done) {
  CHECK(!on_chunk_) << "a read is already pending";
  using State = BodyChunk::State;
  if (finished_ || body_broken_ || parser().is_done()) {
    done({.state = !finished_ && parser().is_done() ? State::kEnd : State::kBroken, .bytes = ""});
    return;
  }
  on_chunk_ = std::move(done);
  if (expects_continue_ && !responding_) {
    SendContinue();
  } else {
    ReadChunk();
  }
}

void ConnectionExchange::SendContinue() {
  expects_continue_ = false;
  continuing_ = true;
  connection_->stream_.Write({asio::buffer(kContinue)}, io_timeout(),
                             [self = shared_from_this()](ErrorCode error) {
                               self->continuing_ = false;
                               if (self->after_continue_)
                                 std::exchange(self->after_continue_, nullptr)();
                               error ? self->OnChunk(error, "") : self->ReadChunk();
                             });
}

void ConnectionExchange::ReadChunk() {
  connection_->awaits_body_ = !responding_;
  connection_->stream_.ReadChunk(
      io_timeout(), [self = shared_from_this()](ErrorCode error, std::string_view bytes) {
        self->OnChunk(error, std::string(bytes));
      });
}

void ConnectionExchange::OnChunk(ErrorCode error, std::string bytes) {
  using State = BodyChunk::State;
  connection_->awaits_body_ = false;
  body_broken_ = static_cast<bool>(error);
  BodyChunk chunk = {.state = error                ? State::kBroken
                              : parser().is_done() ? State::kEnd
                                                   : State::kMore,
                     .bytes = std::move(bytes)};
  if (error == beast::http::error::bad_chunk) {
    chunk.error = "invalid byte in chunk length";
  } else if (error) {
    chunk.error = std::string(connection_->stream_.StatusOf(error).message());
  }
  if (finished_) connection_->CloseGracefully();
  std::exchange(on_chunk_, nullptr)(std::move(chunk));
  WatchForClose();
}

void ConnectionExchange::OnGone(std::function<void()> gone) {
  OnThread([this, gone = std::move(gone)]() mutable {
    if (finished_) return;
    on_gone_ = std::move(gone);
    connection_->OnGone([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self != nullptr && self->on_gone_) std::exchange(self->on_gone_, nullptr)();
    });
    WatchForClose();
  });
}

// Starts watching for a disconnect once the request body is fully read.
void ConnectionExchange::WatchForClose() {
  if (finished_ || !on_gone_ || !parser().is_done() || std::exchange(watching_, true)) return;
  connection_->WatchForEnd();
}

// ---- The response -------------------------------------------------------------------------------

void ConnectionExchange::AddHeaders(const Headers& headers) {
  common_headers_.insert(common_headers_.end(), headers.begin(), headers.end());
}

void ConnectionExchange::Respond(Reply reply) {
  OnThread([this, reply = std::move(reply)]() mutable {
    responding_ = true;
    reply_ = std::move(reply);
    keep_alive_ = keep_alive_ && !Closes(reply_.headers);
    DrainThenRespond();
  });
}

// A client that is still waiting for "100 Continue" has sent no body to drain.
bool ConnectionExchange::MayDrain() const {
  return !parser().is_done() && !body_broken_ && !expects_continue_ && !on_chunk_ &&
         drained_bytes_ < kDrainBytes &&
         parser().content_length_remaining().value_or(0) < kDrainBytes;
}

void ConnectionExchange::DrainThenRespond() {
  if (MayDrain()) {
    StartRead([this](const BodyChunk& chunk) {
      drained_bytes_ += chunk.bytes.size();
      DrainThenRespond();
    });
    return;
  }
  keep_alive_ = keep_alive_ && parser().is_done() && !connection_->closing_;
  Output output;
  const bool has_no_body = reply_.status == kNoContent || reply_.status == 304;
  output.head = Head(reply_.status, reply_.headers,
                     has_no_body ? "" : StrCat("Content-Length: ", reply_.body.size(), "\r\n"));
  if (!is_head_) output.body = std::move(reply_.body);
  Send(std::move(output), [this](const Status&) { Finish(); });
}

void ConnectionExchange::StartResponse(int status, Headers headers) {
  OnThread([this, status, headers = std::move(headers)] {
    responding_ = true;
    keep_alive_ = keep_alive_ && parser().is_done() && !is_http_10_ && !Closes(headers) &&
                  !connection_->closing_;
    stream_head_ = Head(status, headers, is_http_10_ ? "" : "Transfer-Encoding: chunked\r\n");
  });
}

void ConnectionExchange::Write(std::string bytes, std::function<void(Status)> done) {
  OnThread([this, bytes = std::move(bytes), done = std::move(done)]() mutable {
    Send(Frame(std::move(bytes), /*last=*/false), std::move(done));
  });
}

// The write counts as pending at once, so that End never appends to a part of a chunk.
bool ConnectionExchange::WriteNow(std::string buffer, std::function<void(Status)> done) {
  CHECK(responding_ && !continuing_ && !on_sent_);
  const size_t size = buffer.size() - kChunkHeadBytes;
  CHECK_LE(size, size_t{UINT32_MAX});
  if (size == 0 || !stream_head_.empty() || is_head_ || is_http_10_) {
    output_ = Frame(buffer.substr(kChunkHeadBytes), /*last=*/false);
  } else {
    buffer.replace(0, kChunkHeadBytes, StrCat(absl::Hex(size, absl::kZeroPad8), "\r\n"));
    buffer += "\r\n";
    output_ = {.body = std::move(buffer)};
  }
  tls::Stream::BufferArray buffers = OutputBuffers();
  if (connection_->stream_.TryWrite(&buffers)) return true;
  on_sent_ = std::move(done);
  OnThread([this, buffers] { SendRest(buffers); });
  return false;
}

void ConnectionExchange::End() {
  OnThread([this] {
    if (on_sent_) {
      connection_->Close();
      on_sent_ = [this, cut = std::move(on_sent_)](const Status& status) {
        cut(status);
        Finish();
      };
    } else {
      Send(Frame("", /*last=*/true), [this](const Status&) { Finish(); });
    }
  });
}

// Refuses the upgrade if the client sent bytes after the headers, before the upgrade was accepted.
std::shared_ptr<Exchange> ConnectionExchange::OpenWebSocket(Request request,
                                                            const Headers& headers) {
  const std::string* const key = request_.Header("sec-websocket-key");
  const bool early = !parser().is_done() || !connection_->stream_.unread().empty();
  if (is_http_10_ || early || key == nullptr) return nullptr;
  auto opened = NewWebSocketExchange(connection_, *key, std::move(request), headers);
  finished_ = true;
  connection_->server_->EndExchange();
  return opened;
}

// Adds the pending headers and chunk framing to the next bytes of a streamed response.
ConnectionExchange::Output ConnectionExchange::Frame(std::string bytes, bool last) {
  Output output;
  output.head = std::exchange(stream_head_, "");
  if (is_head_) return output;
  if (!is_http_10_ && !bytes.empty()) {
    StrAppend(&output.head, absl::Hex(bytes.size()), "\r\n");
    output.tail = "\r\n";
  }
  if (!is_http_10_ && last) output.tail += kLastChunk;
  output.body = std::move(bytes);
  return output;
}

std::string ConnectionExchange::Head(int status, const Headers& headers,
                                     const std::string& framing) const {
  std::string head =
      StrCat("HTTP/1.", is_http_10_ ? "0 " : "1 ", status, " ", ReasonOf(status), "\r\n");
  for (const Headers* const list : {&common_headers_, &headers}) {
    for (const auto& [name, value] : *list) StrAppend(&head, name, ": ", OneLine(value), "\r\n");
  }
  StrAppend(&head, "Date: ", DateNow(), "\r\n", framing);
  if (!keep_alive_ && !Closes(headers)) head += "Connection: close\r\n";
  if (keep_alive_ && is_http_10_) head += "Connection: keep-alive\r\n";
  return head + "\r\n";
}

void ConnectionExchange::Send(Output output, std::function<void(Status)> done) {
  CHECK(!on_sent_) << "a write is already pending";
  connection_->awaits_body_ = false;
  output_ = std::move(output);
  on_sent_ = std::move(done);
  if (continuing_) {
    after_continue_ = [this] { SendOutput(); };
  } else {
    SendOutput();
  }
}

void ConnectionExchange::SendOutput() {
  tls::Stream::BufferArray buffers = OutputBuffers();
  connection_->stream_.TryWrite(&buffers) ? OnSent({}) : SendRest(buffers);
}

tls::Stream::BufferArray ConnectionExchange::OutputBuffers() {
  // Separate buffers would become separate TLS records and packets, each of which wakes the reader.
  if (connection_->stream_.session() != nullptr && !output_.tail.empty()) {
    output_ = {.body = StrCat(output_.head, output_.body, output_.tail)};
  }
  return {asio::buffer(output_.head), asio::buffer(output_.body), asio::buffer(output_.tail)};
}

void ConnectionExchange::SendRest(const tls::Stream::BufferArray& buffers) {
  connection_->stream_.Write(buffers, io_timeout(),
                             [self = shared_from_this()](ErrorCode error) { self->OnSent(error); });
}

// After a failed write no output can reach the client, so the connection does not linger.
void ConnectionExchange::OnSent(ErrorCode error) {
  const Status status = connection_->stream_.StatusOf(error);
  if (error) connection_->Close();
  std::exchange(on_sent_, nullptr)(status);
}

// Cancels a pending read, whose completion then closes the connection.
void ConnectionExchange::Finish() {
  finished_ = true;
  on_gone_ = nullptr;
  output_ = Output();
  reply_ = Reply();
  connection_->server_->EndExchange();
  if (on_chunk_) {
    ErrorCode ignored;
    std::ignore = connection_->stream_.socket().cancel(ignored);
  } else {
    connection_->Next(keep_alive_ && parser().is_done());
  }
}

}  // namespace kvorum::http
