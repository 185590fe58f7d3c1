#pragma once
// JsonWorkers: keeps long conversions between JSON and protobuf off the event loops.
//
// Small messages are converted inline. Medium and large messages have separate threads, so a watch
// event or a single value never waits behind a large range. Converting one large message at a time
// also bounds memory: its protobuf objects and its JSON are several times as large as the message.
//
// The queues hold only suspended coroutines, whose input the caller has already accounted for.
// Thread-safe.

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/rpc/await_server.h"
#include "base/threads/worker_pool.h"

namespace kvorum::api {

class JsonWorkers {
 public:
  static constexpr size_t kMaxInlineBytes = 8 << 10;
  static constexpr size_t kMaxMediumBytes = 512 << 10;

  explicit JsonWorkers(size_t medium_threads) {
    medium_.Start(medium_threads);
    large_.Start(1);
  }

  // Returns the result of `convert`, whose input has `bytes` bytes. The caller runs on `loop`,
  // holds it, and resumes there.
  template <typename Convert>
  Task<std::invoke_result_t<Convert>> Run(EventLoop* loop, size_t bytes, const Convert& convert) {
    if (bytes <= kMaxInlineBytes) co_return convert();
    WorkerPool& pool = bytes <= kMaxMediumBytes ? medium_ : large_;
    co_await EnterPool(pool);  // If the pool cannot start a thread, this thread converts.
    auto result = convert();
    co_await loop->Switch();
    co_return std::move(result);
  }

 private:
  WorkerPool medium_{/*queue_length=*/SIZE_MAX};
  WorkerPool large_{/*queue_length=*/SIZE_MAX};
};

}  // namespace kvorum::api
