#pragma once
// The server side of one HTTP/1.1 connection, with or without TLS. It reads a request's headers,
// passes the request to the handler as an Exchange, and reads the next request after the response.
//
// The limits of ServerOptions apply. At most kChunkBytes of a body are buffered, and the rest stays
// in the socket until the handler reads it. An unread remainder of up to kDrainBytes is discarded,
// so that the connection can be reused. As in Go, the handler has no timeout.
//
// A disconnect is detected in bounded time whatever the handler is doing: by a failed read or
// write, by reading ahead after the request, or else by a periodic check of the socket.
//
// Threads: the io_context's thread. Any thread may destroy it.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "base/clock.h"
#include "base/net/socket_address.h"
#include "net/http/linger.h"
#include "net/http/message_stream.h"
#include "net/http/served_connection.h"
#include "net/tls/session/stream.h"

namespace kvorum::http {

inline constexpr size_t kDrainBytes = 256 << 10;  // Same as in Go.
// The quiet period of a closing connection (linger.h). Go waits equally long.
inline constexpr Duration kLingerTimeout = std::chrono::milliseconds(500);

class ServerConnection final : public ServedConnection,
                               public std::enable_shared_from_this<ServerConnection> {
 public:
  ServerConnection(tls::Stream stream, std::shared_ptr<ServerState> server);
  ~ServerConnection() override { --server_->connections; }

  // Starts serving. `read` holds the bytes already read from the socket.
  void Start(std::string_view read);
  void EndWhenIdle() override;
  void Close() override;

 private:
  friend class ConnectionExchange;
  friend class WebSocketExchange;

  void ReadHead();
  void OnHead(boost::system::error_code error);
  void Handle(Request request);
  void EndWith(std::string last_words);
  // Called after a response. Reads the next request or closes the connection.
  void Next(bool keep_alive);
  // Ends the output, and closes the socket once the last response is safe (linger.h).
  void CloseGracefully();
  // During a shutdown, closes the connection if its request is still incomplete after a second.
  void ScheduleBodyCheck();
  void DiscardInput();
  void ScheduleLingerCheck();
  PendingOutput pending_output() { return PendingOutput::Of(stream_.socket().native_handle(), 0); }

  // Calls `gone` at most once if the client disconnects during the current request.
  void OnGone(std::function<void()> gone);
  void NotifyGone();
  // Reads ahead once after the request body, and reports an EOF as a disconnect. Any bytes that
  // arrive instead belong to the next request.
  void WatchForEnd();
  // Checks for a reset during a request. No read reports one while the body waits for the handler,
  // or after bytes of the next request have arrived.
  void ScheduleResetCheck();
  // Runs `next` immediately, or after the pending read-ahead, which gets `timeout` to complete.
  void AfterReadingAhead(Duration timeout, std::function<void()> next);

  MessageStream</*is_request=*/true> stream_;
  boost::asio::io_context& io_;
  const std::shared_ptr<ServerState> server_;
  const SocketAddress remote_;
  bool idle_ = true;  // between two requests
  bool closing_ = false;
  bool closed_ = false;
  bool awaits_body_ = false;  // The handler is reading the request and has not begun to respond.
  bool reading_ahead_ = false;
  bool input_ended_ = false;  // The read-ahead has reached EOF or failed.
  bool reset_check_scheduled_ = false;
  boost::asio::steady_timer reset_timer_{io_};
  std::function<void()> on_gone_;
  std::function<void()> after_reading_ahead_;
  std::string last_words_;
  std::optional<Linger> linger_;  // set by CloseGracefully
  boost::asio::steady_timer linger_timer_{io_};
  std::string discarded_;
};

}  // namespace kvorum::http
