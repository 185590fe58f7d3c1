#pragma once
// Awaitables for an HTTP exchange. The coroutine runs on an event loop and resumes there.

#include <coroutine>
#include <string>
#include <utility>

#include "api/async/event_loop.h"
#include "api/http/types.h"

namespace kvorum::api {

// Reads the next chunk of the request body.
class BodyRead {
 public:
  BodyRead(http::Exchange* exchange, CallQueue* queue) : exchange_(*exchange), queue_(*queue) {}
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> self) {
    exchange_.ReadBody([this, self](http::BodyPiece piece) {
      piece_ = std::move(piece);
      queue_.Post({&self, 1});
    });
  }
  http::BodyPiece await_resume() { return std::move(piece_); }

 private:
  http::Exchange& exchange_;
  CallQueue& queue_;
  http::BodyPiece piece_;
};

// Writes part of the response. Yields false if the client has disconnected.
class AnswerWrite {
 public:
  AnswerWrite(http::Exchange* exchange, CallQueue* queue, std::string bytes)
      : exchange_(*exchange), queue_(*queue), bytes_(std::move(bytes)) {}
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> self) {
    exchange_.Write(std::move(bytes_), [this, self](const absl::Status& taken) {
      taken_ = taken.ok();
      queue_.Post({&self, 1});
    });
  }
  bool await_resume() const noexcept { return taken_; }

 private:
  http::Exchange& exchange_;
  CallQueue& queue_;
  std::string bytes_;
  bool taken_ = false;
};

}  // namespace kvorum::api
