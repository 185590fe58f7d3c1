#pragma once
// Awaitables for an HTTP exchange. The coroutine runs on an event loop and resumes there.

#include <coroutine>
#include <string>
#include <utility>

#include "api/async/event_loop.h"
#include "net/http/exchange.h"

namespace kvorum::api {

// Reads the next chunk of the request body.
class BodyRead {
 public:
  BodyRead(http::Exchange* exchange, EventLoop* loop) : exchange_(*exchange), loop_(*loop) {}
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> self) {
    exchange_.ReadBody([this, self](http::BodyChunk chunk) {
      chunk_ = std::move(chunk);
      loop_.Post({&self, 1});
    });
  }
  http::BodyChunk await_resume() { return std::move(chunk_); }

 private:
  http::Exchange& exchange_;
  EventLoop& loop_;
  http::BodyChunk chunk_;
};

// Writes part of the response. Yields false if the client has disconnected.
class ResponseWrite {
 public:
  ResponseWrite(http::Exchange* exchange, EventLoop* loop, std::string bytes)
      : exchange_(*exchange), loop_(*loop), bytes_(std::move(bytes)) {}
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> self) {
    exchange_.Write(std::move(bytes_), [this, self](const absl::Status& taken) {
      taken_ = taken.ok();
      loop_.Post({&self, 1});
    });
  }
  bool await_resume() const noexcept { return taken_; }

 private:
  http::Exchange& exchange_;
  EventLoop& loop_;
  std::string bytes_;
  bool taken_ = false;
};

}  // namespace kvorum::api
