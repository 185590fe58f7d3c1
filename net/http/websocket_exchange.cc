#include "net/http/websocket_exchange.h"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/buffer.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/bind_handler.hpp>
#include <boost/beast/websocket/stream.hpp>

#include "base/check.h"

namespace kvorum::http {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace websocket = boost::beast::websocket;
using boost::system::error_code;

namespace {

// Timeout of the opening and closing handshakes.
constexpr std::chrono::seconds kHandshakeTimeout(5);

// Adapts the connection's stream for Beast. The connection remains responsible for closing it.
//
// Beast passes a dozen types of buffers and handlers. Erasing them here instantiates the stream's
// operations once instead of for each type, which saves a third of this library's compile time.
class Transport {
 public:
  using executor_type = tls::Stream::executor_type;

  explicit Transport(tls::Stream* stream) : stream_(*stream) {}

  executor_type get_executor() { return stream_.get_executor(); }
  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    const auto copy = ToVector<asio::mutable_buffer>(buffers);  // The handler may own `buffers`.
    stream_.async_read_some(copy, Erase(std::forward<Handler>(handler)));
  }
  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    const auto copy = ToVector<asio::const_buffer>(buffers);  // The handler may own `buffers`.
    stream_.async_write_some(copy, Erase(std::forward<Handler>(handler)));
  }

  // Hooks that Beast calls after a timeout and after the closing handshake.
  // NOLINTBEGIN(readability-identifier-naming)
  friend void beast_close_socket(Transport& transport) { transport.stream_.Close(); }
  template <typename Handler>
  friend void async_teardown(beast::role_type, Transport& transport, Handler&& handler) {
    asio::post(transport.get_executor(),
               beast::bind_front_handler(std::forward<Handler>(handler), error_code()));
  }
  // NOLINTEND(readability-identifier-naming)

 private:
  template <typename Buffer, typename Buffers>
  static std::vector<Buffer> ToVector(const Buffers& buffers) {
    return std::vector<Buffer>(asio::buffer_sequence_begin(buffers),
                               asio::buffer_sequence_end(buffers));
  }
  // Drops the handler's associated executor, which is always the stream's.
  template <typename Handler>
  static std::function<void(error_code, size_t)> Erase(Handler handler) {
    return [shared = std::make_shared<Handler>(std::move(handler))](error_code error, size_t size) {
      (*shared)(error, size);
    };
  }

  tls::Stream& stream_;
};

}  // namespace

class WebSocketExchange final : public Exchange,
                                public std::enable_shared_from_this<WebSocketExchange> {
 public:
  WebSocketExchange(std::shared_ptr<ServerConnection> connection, Request request)
      : connection_(std::move(connection)),
        socket_(&connection_->stream_.stream()),
        request_(std::move(request)) {
    ++connection_->server_->exchanges;
  }
  ~WebSocketExchange() override { CHECK(finished_) << "the HTTP exchange was not finished"; }

  void Accept(const std::string& key, const Headers& headers);

  const Request& request() const override { return request_; }
  void ReadBody(std::function<void(BodyChunk)> done) override;
  void OnGone(std::function<void()> gone) override;
  void AddHeaders(const Headers&) override {}
  void Respond(Reply reply) override;
  void StartResponse(int, Headers) override {}
  void Write(std::string bytes, std::function<void(Status)> done) override;
  void End() override;
  std::shared_ptr<Exchange> OpenWebSocket(Request, const Headers&) override { return nullptr; }

 private:
  enum class State { kOpening, kOpen, kBroken };

  void OnThread(std::function<void()> work);
  void OnAccepted(error_code error);
  void ReadSome();
  void OnSome(error_code error, size_t size);
  void SendMessage();
  // Closes the socket, which fails the pending operations.
  void Abort();
  void Close();
  void Finish();

  const std::shared_ptr<ServerConnection> connection_;
  websocket::stream<Transport, /*deflateSupported=*/false> socket_;
  const Request request_;

  State state_ = State::kOpening;
  std::function<void(BodyChunk)> on_chunk_;  // Set while a read is pending.
  std::string chunk_;
  std::string message_;  // The message being written.
  std::function<void(Status)> on_sent_;
  bool responding_ = false;
  bool ended_ = false;   // The handler has called End.
  bool closed_ = false;  // Closed, apart from a pending read that is about to fail.
  bool finished_ = false;
};

void WebSocketExchange::Accept(const std::string& key, const Headers& headers) {
  socket_.set_option(websocket::stream_base::timeout{.handshake_timeout = kHandshakeTimeout,
                                                     .idle_timeout = websocket::stream_base::none(),
                                                     .keep_alive_pings = false});
  socket_.set_option(
      websocket::stream_base::decorator([headers](websocket::response_type& response) {
        response.set(beast::http::field::server, "kvorum");  // Overrides Beast's default.
        for (const auto& [name, value] : headers) response.set(name, value);
      }));
  socket_.read_message_max(0);  // No limit, because the handlers have their own.
  socket_.auto_fragment(false);
  socket_.text(true);
  // Beast checks these fields, which were already validated, so a minimal request suffices.
  using beast::http::field;
  websocket::request_type handshake(beast::http::verb::get, "/", 11);
  handshake.set(field::host, "");
  handshake.set(field::connection, "upgrade");
  handshake.set(field::upgrade, "websocket");
  handshake.set(field::sec_websocket_version, "13");
  handshake.set(field::sec_websocket_key, key);
  socket_.async_accept(handshake,
                       [self = shared_from_this()](error_code error) { self->OnAccepted(error); });
}

void WebSocketExchange::OnThread(std::function<void()> work) {
  asio::dispatch(socket_.get_executor(),
                 [self = shared_from_this(), work = std::move(work)] { work(); });
}

// Starts the operations that were requested during the handshake.
void WebSocketExchange::OnAccepted(error_code error) {
  state_ = error ? State::kBroken : State::kOpen;
  if (on_chunk_) ReadSome();
  if (on_sent_) SendMessage();
  if (ended_) Close();
}

void WebSocketExchange::ReadBody(std::function<void(BodyChunk)> done) {
  OnThread([this, done = std::move(done)]() mutable {
    CHECK(!on_chunk_) << "a read is already pending";
    on_chunk_ = std::move(done);
    if (state_ != State::kOpening) ReadSome();
  });
}

void WebSocketExchange::OnGone(std::function<void()> gone) {
  OnThread([this, gone = std::move(gone)]() mutable {
    if (!ended_) connection_->OnGone(std::move(gone));
  });
}

void WebSocketExchange::ReadSome() {
  if (state_ == State::kBroken) {
    std::exchange(on_chunk_, nullptr)(BodyChunk());
    return;
  }
  connection_->awaits_body_ = !responding_;
  chunk_.resize(kChunkBytes - 1);
  socket_.async_read_some(
      asio::buffer(chunk_),
      [self = shared_from_this()](error_code error, size_t size) { self->OnSome(error, size); });
}

void WebSocketExchange::OnSome(error_code error, size_t size) {
  connection_->awaits_body_ = false;
  BodyChunk chunk;
  if (error) {
    state_ = State::kBroken;
  } else {
    chunk_.resize(size);
    if (socket_.is_message_done()) chunk_ += '\n';
    chunk = {.state = BodyChunk::State::kMore, .bytes = std::move(chunk_)};
  }
  std::exchange(on_chunk_, nullptr)(std::move(chunk));
  if (closed_) Finish();
}

void WebSocketExchange::Write(std::string bytes, std::function<void(Status)> done) {
  if (bytes.ends_with('\n')) bytes.pop_back();
  OnThread([this, bytes = std::move(bytes), done = std::move(done)]() mutable {
    message_ = std::move(bytes);
    on_sent_ = std::move(done);
    if (state_ != State::kOpening) SendMessage();
  });
}

void WebSocketExchange::SendMessage() {
  responding_ = true;
  connection_->awaits_body_ = false;
  if (state_ == State::kBroken) {
    std::exchange(on_sent_, nullptr)(absl::UnavailableError("websocket: closed"));
    return;
  }
  socket_.async_write(asio::buffer(message_),
                      [self = shared_from_this()](error_code error, size_t) {
                        // Beast also aborts a write in order to complete the closing handshake.
                        if (error && error != asio::error::operation_aborted) self->Abort();
                        std::exchange(self->on_sent_, nullptr)(ConnectionStatus(error, nullptr));
                      });
}

void WebSocketExchange::Respond(Reply reply) {
  Write(std::move(reply.body), [self = shared_from_this(),
                                charge = std::move(reply.charge)](const Status&) { self->End(); });
}

void WebSocketExchange::End() {
  OnThread([this] {
    ended_ = true;
    connection_->OnGone(nullptr);
    if (state_ != State::kOpening) Close();
  });
}

void WebSocketExchange::Abort() {
  state_ = State::kBroken;
  connection_->Close();
}

void WebSocketExchange::Close() {
  // The close frame would wait for the pending write, and Beast's timeout does not cover that wait.
  if (on_sent_) Abort();
  if (state_ == State::kBroken) {
    Finish();
    return;
  }
  socket_.async_close(websocket::close_code::normal, [self = shared_from_this()](error_code) {
    self->state_ = State::kBroken;
    self->Finish();
  });
}

void WebSocketExchange::Finish() {
  closed_ = true;
  if (on_chunk_ || std::exchange(finished_, true)) return;
  connection_->server_->EndExchange();
  connection_->Next(/*keep_alive=*/false);
}

std::shared_ptr<Exchange> NewWebSocketExchange(std::shared_ptr<ServerConnection> connection,
                                               const std::string& key, Request request,
                                               const Headers& headers) {
  auto exchange = std::make_shared<WebSocketExchange>(std::move(connection), std::move(request));
  exchange->Accept(key, headers);
  return exchange;
}

}  // namespace kvorum::http
