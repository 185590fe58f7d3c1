#pragma once
// Exchange is a handler's view of one HTTP request and its response, on any port.
//
// A handler that has the whole response calls Respond. A streaming handler calls StartResponse,
// then Write any number of times, each after the previous one completes, and finally End. The
// writes use chunked encoding; with HTTP/1.0 they are sent raw and the connection is closed at the
// end. The handler may read the request body before or while it responds, or not at all. Any unread
// remainder is drained, or the connection is closed.
//
// Threads: the methods may be called on any thread, by one caller at a time. Callbacks run on the
// server's thread, possibly before the call returns. Every exchange must be finished with Respond
// or End, even if the client has disconnected, unless the server has stopped.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "net/http/message.h"

namespace kvorum::http {

struct BodyChunk {
  enum class State {
    kMore,
    kEnd,     // These are the last bytes.
    kBroken,  // The client disconnected, timed out or sent invalid framing.
  };
  State state = State::kBroken;
  std::string bytes;  // may be empty
  // For kBroken, the error text as Go would report it.
  std::string error = "unexpected EOF";
};

class Exchange {
 public:
  virtual ~Exchange() = default;

  virtual const Request& request() const = 0;
  // Returns true if an HTTP/1.1 connection will be closed soon; see tls::Session::draining.
  virtual bool draining() const { return false; }

  // Reads the next chunk of the request body, at most kChunkBytes. First sends "100 Continue" if
  // the client expects it.
  virtual void ReadBody(std::function<void(BodyChunk)> done) = 0;
  // Calls `gone` at most once, if the connection is reset or the client closes its side after the
  // body was read. As in Go, that means that the client no longer wants the response. After a
  // reset, `gone` may run before the body has been read.
  virtual void OnGone(std::function<void()> gone) = 0;

  // Adds headers to whichever response is sent for this request.
  virtual void AddHeaders(const Headers& headers) = 0;
  virtual void Respond(Reply reply) = 0;
  // Starts a streamed response. The headers are sent with the first Write, which may be empty. With
  // "Connection: close", the connection is closed after the response.
  virtual void StartResponse(int status, Headers headers) = 0;
  // Calls `done` when the socket has accepted the bytes or the client has disconnected.
  virtual void Write(std::string bytes, std::function<void(Status)> done) = 0;
  // Like Write, but uses the socket on the calling thread if it can. Returns true if the socket
  // has accepted all bytes, and then does not call `done`. With HTTP/1.1, `done` never runs within
  // the call. The request body must not be read. `buffer` has kChunkHeadBytes before the content,
  // so that the framing needs no copy if its capacity also has two more bytes.
  static constexpr size_t kChunkHeadBytes = 10;
  virtual bool WriteNow(std::string buffer, std::function<void(Status)> done) {
    buffer.erase(0, kChunkHeadBytes);
    Write(std::move(buffer), std::move(done));
    return false;
  }
  // Finishes a streamed response. If a Write is pending, aborts it and closes the connection.
  virtual void End() = 0;

  // Accepts the client's WebSocket upgrade, with `headers` in the handshake response, and finishes
  // this exchange. Returns a new exchange for `request` (see websocket_exchange.h), or null, with
  // no effect, if this connection cannot be upgraded. Must be the first call, on the server's
  // thread.
  virtual std::shared_ptr<Exchange> OpenWebSocket(Request request, const Headers& headers) = 0;
};

}  // namespace kvorum::http
