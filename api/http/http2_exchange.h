#pragma once
// Http2Exchange: the exchange of one HTTP/2 stream; see net/http/exchange.h. The response
// headers are sent with the first bytes of the body. A Write is done when its bytes are framed.
//
// Threads: the handler's side runs on the event loop, and the connection's side under the
// connection's lock. They share the fields under mutex_, which is a leaf lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "api/http/http2_requests.h"
#include "net/http/exchange.h"

namespace kvorum::api {

class Http2Exchange final : public http::Exchange,
                            public std::enable_shared_from_this<Http2Exchange> {
 public:
  // `charged` bytes have been taken from the connection's budget; the exchange returns them.
  Http2Exchange(std::shared_ptr<Http2Requests> requests, int32_t stream, http::Request request,
                size_t charged);
  ~Http2Exchange() override;

  const http::Request& request() const override { return request_; }
  void ReadBody(std::function<void(http::BodyChunk)> done) override;
  void OnGone(std::function<void()> gone) override;
  void AddHeaders(const http::Headers& headers) override;
  void Respond(http::Reply reply) override;
  void StartResponse(int status, http::Headers headers) override;
  void Write(std::string bytes, std::function<void(Status)> done) override;
  void End() override;
  std::shared_ptr<http::Exchange> OpenWebSocket(http::Request, const http::Headers&) override {
    return nullptr;  // WebSockets over HTTP/2 (RFC 8441) are not advertised.
  }

  // The connection's side. AddBody returns false if the connection's budget is exhausted.
  bool AddBody(std::string_view bytes);
  void EndBody();
  void Close();
  bool closed() const;

 private:
  // Copies the payload of the next DATA frame; the result is that of nghttp2's read callback.
  ssize_t TakeOutput(uint8_t* into, size_t size, uint32_t* flags);
  void OnLoop(std::function<void()> work);
  // Schedules Poll on the event loop.
  void Wake() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Runs the handler's callbacks whose conditions hold.
  void Poll();
  void DeliverBody();
  // Queues `bytes` of the response, after the headers if these have not been sent.
  void Send(std::string bytes, bool last);
  void SubmitHeaders(nghttp2_session* session, bool has_body);
  void Finish();

  const std::shared_ptr<Http2Requests> requests_;
  const int32_t stream_;
  const http::Request request_;

  // Used by the event loop only.
  bool expects_continue_;
  size_t charged_;                      // to the connection's budget, in addition to body_
  std::shared_ptr<const void> charge_;  // from Respond
  std::function<void(http::BodyChunk)> on_chunk_;
  std::function<void()> on_gone_;
  std::function<void(Status)> on_sent_;
  http::Headers common_headers_;
  int status_ = 0;
  http::Headers headers_;
  bool headers_sent_ = false;
  bool ended_ = false;  // by the handler
  bool finished_ = false;

  mutable absl::Mutex mutex_;
  std::string body_ ABSL_GUARDED_BY(mutex_);  // received and not yet read
  bool body_end_ ABSL_GUARDED_BY(mutex_) = false;
  std::string output_ ABSL_GUARDED_BY(mutex_);  // framed up to output_at_
  size_t output_at_ ABSL_GUARDED_BY(mutex_) = 0;
  bool output_end_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool poll_posted_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::api
