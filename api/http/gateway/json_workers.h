#pragma once
// JsonWorkers: keeps long conversions between JSON and protobuf off the gateway's event loop.
//
// Small messages are converted inline. Medium and large messages have one thread each, so a watch
// event or a single value never waits behind a large range. Converting one large message at a time
// also bounds memory: its protobuf objects and its JSON are several times as large as the message.
//
// The queues hold only suspended coroutines, whose input the caller has already accounted for.

#include <cstddef>
#include <type_traits>
#include <utility>

#include "api/async/event_loop.h"
#include "api/async/task.h"

namespace kvorum::api {

class JsonWorkers {
 public:
  static constexpr size_t kMaxInlineBytes = 8 << 10;
  static constexpr size_t kMaxMediumBytes = 512 << 10;

  // `loop` is the gateway's event loop and must outlive this object.
  explicit JsonWorkers(EventLoop* loop) : loop_(*loop) {}

  void Start() {
    medium_.Start();
    large_.Start();
  }
  // Stops the threads. REQUIRES: the event loop has finished.
  void Finish() {
    medium_.Finish();
    large_.Finish();
  }

  // Returns the result of `convert`, whose input has `bytes` bytes. The caller runs on the event
  // loop, holds it, and resumes there.
  template <typename Convert>
  Task<std::invoke_result_t<Convert>> Run(size_t bytes, const Convert& convert) {
    if (bytes <= kMaxInlineBytes) co_return convert();
    EventLoop& worker = bytes <= kMaxMediumBytes ? medium_ : large_;
    co_await worker.Switch();
    auto result = convert();
    co_await loop_.Switch();
    co_return std::move(result);
  }

 private:
  EventLoop& loop_;
  EventLoop medium_{{.thread_name = "json-medium"}};
  EventLoop large_{{.thread_name = "json-large"}};
};

}  // namespace kvorum::api
