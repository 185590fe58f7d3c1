#pragma once
// One HTTP/1.1 connection, with TLS or without, from the side that answers: a request is read up to
// its body, handed to the server's handler as an exchange, and after the answer comes the next one.
//
// Bounds: those of ServerOptions; of a body no more than kPieceBytes is held, the rest waits in the
// socket until the handler asks for it; an unread rest of kDrainBytes is read away so that the
// connection can be used again. While a handler works there is no time limit, as in Go.
//
// Threads: that of the io_context; destroyed on any.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "base/clock.h"
#include "server/http/linger.h"
#include "server/http/message_stream.h"
#include "server/http/served_connection.h"
#include "server/tls/stream.h"

namespace kvorum::server::http {

inline constexpr size_t kDrainBytes = 256 << 10;  // Go's
// The quiet period of a closing connection (linger.h). Go waits equally long.
inline constexpr Duration kLingerTimeout = std::chrono::milliseconds(500);

class ServerConnection final : public ServedConnection,
                               public std::enable_shared_from_this<ServerConnection> {
 public:
  ServerConnection(tls::Stream stream, std::shared_ptr<ServerState> server);
  ~ServerConnection() override { --server_->connections; }

  // `read` was read from the socket already.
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
  // After an answer.
  void Next(bool keep_alive);
  // Ends the output, and closes the socket once the last response is safe (linger.h).
  void CloseGracefully();
  // During a shutdown, closes the connection if its request is still incomplete after a second.
  void ScheduleBodyCheck();
  void DiscardInput();
  void ScheduleLingerCheck();
  PendingOutput pending_output() { return PendingOutput::Of(stream_.socket().native_handle(), 0); }

  // Reads ahead, once, what comes while a request is answered; `gone` runs if it is the end of the
  // stream. Any bytes that come instead are the next request: behind it an end is not seen.
  void WatchForEnd(std::function<void()> gone);
  // Runs `next` at once, or when what is being read ahead has come, for which it waits so long.
  void AfterReadingAhead(Duration timeout, std::function<void()> next);

  MessageStream</*is_request=*/true> stream_;
  boost::asio::io_context& io_;
  const std::shared_ptr<ServerState> server_;
  const std::string remote_host_;
  bool idle_ = true;  // between two requests
  bool closing_ = false;
  bool closed_ = false;
  bool awaits_body_ = false;  // The handler is reading the request and has not begun to respond.
  bool reading_ahead_ = false;
  std::function<void()> on_gone_;
  std::function<void()> after_reading_ahead_;
  std::string last_words_;
  std::optional<Linger> linger_;  // set by CloseGracefully
  boost::asio::steady_timer linger_timer_{io_};
  std::string discarded_;
};

}  // namespace kvorum::server::http
