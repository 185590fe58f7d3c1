#pragma once
// WatchQueue is the bounded send queue of one watch stream. The watch stage fills it with events
// and with responses to control requests, and the stream's writer drains it.
//
// The queue is full at kWatchQueueResponses responses or kWatchQueueBytes bytes, or at one response
// while the process is at its memory limit. It then rejects events until it is half empty, and the
// stage treats the affected watches as slow watchers. Control responses are never rejected. Instead
// the reader awaits ResponsesBelowLimit, which applies backpressure to a client that sends requests
// without reading.
//
// Threads: TrySend and Respond run on the watch stage, and the rest on the stream's event loop.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <coroutine>
#include <cstdint>
#include <deque>
#include <optional>

#include "api/async/event_loop.h"
#include "api/rpc/watch_backlog.h"
#include "mvcc/watch/watchable_store.h"

namespace kvorum::api {

inline constexpr int64_t kWatchQueueResponses = 128;
inline constexpr int64_t kWatchQueueBytes = 8 << 20;
// Maximum number of requests per stream whose response has not been written yet.
inline constexpr int64_t kWatchResponsesPending = 16;

class WatchQueue final : public mvcc::WatchSink {
  class Awaiter;

 public:
  // Both arguments must outlive this object.
  explicit WatchQueue(EventLoop* queue, server::MemoryLimit* memory = &server::NoMemoryLimit())
      : call_queue_(queue), memory_(*memory) {}

  ~WatchQueue() override;

  bool TrySend(mvcc::WatchResponse&& response) override;
  void Respond(std::optional<mvcc::WatchResponse> response) override;

  // Call this before passing each request to the watch stage.
  void ExpectResponse();
  // Dequeues the next response, and sets `*more` if another is queued. Returns false if the queue
  // is empty or closed.
  bool Pop(mvcc::WatchResponse* response, bool* more);
  // Returns true once after a rejected TrySend, when the queue has drained to half.
  bool TakeCapacityWanted();
  // Describes the unsent responses. `writing` is the one that the writer has dequeued, or null.
  // Leaves `blocked` unset.
  WatchBacklog Backlog(const mvcc::WatchResponse* writing);
  // Wakes the reader and the writer. Pop returns false from now on.
  void Close();

  // Completes when a response is queued or the queue is closed. For the writer.
  Awaiter Filled();
  // Completes when another request may be read or the queue is closed. For the reader.
  Awaiter ResponsesBelowLimit();

 private:
  struct Item {
    mvcc::WatchResponse response;
    int64_t bytes;
    bool is_response;
  };
  // A coroutine waiting for `ready`.
  struct Waiting {
    std::coroutine_handle<> handle;
  };
  class Awaiter {
   public:
    Awaiter(WatchQueue* queue, Waiting* waiting, bool (WatchQueue::*ready)() const)
        : queue_(queue), waiting_(waiting), ready_(ready) {}
    bool await_ready() const noexcept { return false; }
    bool await_suspend(std::coroutine_handle<> self);
    void await_resume() const noexcept {}

   private:
    WatchQueue* queue_;
    Waiting* waiting_;
    bool (WatchQueue::*ready_)() const;
  };

  bool IsFilled() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return closed_ || !items_.empty(); }
  bool IsBelowLimit() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return closed_ || responses_pending_ < kWatchResponsesPending;
  }
  void Append(mvcc::WatchResponse response, bool is_response) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeReady() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  EventLoop* const call_queue_;
  server::MemoryLimit& memory_;
  absl::Mutex mutex_;
  std::deque<Item> items_ ABSL_GUARDED_BY(mutex_);
  int64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t responses_pending_ ABSL_GUARDED_BY(mutex_) = 0;
  bool capacity_wanted_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  Waiting writer_ ABSL_GUARDED_BY(mutex_);
  Waiting reader_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api
