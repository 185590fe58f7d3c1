#pragma once
// The Exchange for one request on an HTTP/1.1 connection, created once its headers are read. See
// exchange.h.
//
// Raft streams use Write, so it has a fast path: the kernel usually accepts the bytes immediately,
// without an extra copy or an iteration of the event loop.

#include <functional>
#include <memory>
#include <string>

#include "net/http/exchange.h"
#include "net/http/server_connection.h"

namespace kvorum::http {

class ConnectionExchange final : public Exchange,
                                 public std::enable_shared_from_this<ConnectionExchange> {
 public:
  ConnectionExchange(std::shared_ptr<ServerConnection> connection, Request request);
  ~ConnectionExchange() override;

  const Request& request() const override { return request_; }
  bool draining() const override { return connection_->stream_.draining(); }
  void ReadBody(std::function<void(BodyChunk)> done) override;
  void OnGone(std::function<void()> gone) override;
  void AddHeaders(const Headers& headers) override;
  void Respond(Reply reply) override;
  void StartResponse(int status, Headers headers) override;
  void Write(std::string bytes, std::function<void(Status)> done) override;
  bool WriteNow(std::string buffer, std::function<void(Status)> done) override;
  void End() override;
  std::shared_ptr<Exchange> OpenWebSocket(Request request, const Headers& headers) override;

 private:
  using ErrorCode = boost::system::error_code;
  // The buffers of one vectored write.
  struct Output {
    std::string head;
    std::string body;
    std::string tail;
  };

  // Runs `work` on the server's thread, inline if that is the current thread.
  template <typename Work>
  void OnThread(Work work);
  const RequestParser& parser() const { return connection_->stream_.parser(); }
  Duration io_timeout() const { return connection_->server_->options.io_timeout; }

  void StartRead(std::function<void(BodyChunk)> done);
  void SendContinue();
  void ReadChunk();
  void OnChunk(ErrorCode error, std::string bytes);
  void WatchForClose();

  bool MayDrain() const;
  void DrainThenRespond();
  std::string Head(int status, const Headers& headers, const std::string& framing) const;
  Output Frame(std::string bytes, bool last);
  void Send(Output output, std::function<void(Status)> done);
  void SendOutput();
  tls::Stream::BufferArray OutputBuffers();
  // Writes `buffers` as the socket accepts them, and then calls OnSent.
  void SendRest(const tls::Stream::BufferArray& buffers);
  void OnSent(ErrorCode error);
  void Finish();

  const std::shared_ptr<ServerConnection> connection_;
  const Request request_;
  const bool is_head_;
  const bool is_http_10_;
  bool keep_alive_;

  bool expects_continue_;    // The client still waits for "100 Continue".
  bool continuing_ = false;  // "100 Continue" is being written, and other output must wait.
  std::function<void()> after_continue_;
  bool body_broken_ = false;
  std::function<void(BodyChunk)> on_chunk_;  // Set while a read is pending.
  size_t drained_bytes_ = 0;
  bool watching_ = false;  // Watching for the client to close the connection.
  std::function<void()> on_gone_;

  Headers common_headers_;
  Reply reply_;
  std::string stream_head_;  // Headers from StartResponse, held until the first Write.
  bool responding_ = false;  // The response has been started.
  Output output_;
  std::function<void(Status)> on_sent_;  // Set while a write is pending.
  bool finished_ = false;
};

}  // namespace kvorum::http
