#pragma once
// IoExecutor: resumes coroutines on the thread of an io_context.

#include "api/async/waiting.h"

namespace boost::asio {
class io_context;
}

namespace kvorum::api {

class IoExecutor final : public Executor {
 public:
  explicit IoExecutor(boost::asio::io_context* io) : io_(io) {}
  void Resume(std::span<const std::coroutine_handle<>> batch) override;

 private:
  boost::asio::io_context* io_;
};

}  // namespace kvorum::api
