#pragma once
// CallSlots is a FIFO semaphore for coroutines that limits the number of concurrent calls.
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <utility>

#include "api/async/event_loop.h"

namespace kvorum::api {

class CallSlots {
 public:
  // Held while a call runs. Converts to false if the semaphore was closed instead.
  class Slot {
   public:
    Slot() = default;
    explicit Slot(CallSlots* slots) : slots_(slots) {}
    Slot(Slot&& other) noexcept : slots_(std::exchange(other.slots_, nullptr)) {}
    Slot& operator=(Slot&&) = delete;
    ~Slot() {
      if (slots_ != nullptr) slots_->Release();
    }
    explicit operator bool() const { return slots_ != nullptr; }

   private:
    CallSlots* slots_ = nullptr;
  };
  class Awaiter {
   public:
    Awaiter(CallSlots* slots, EventLoop* loop) : slots_(slots), loop_(loop) {}
    bool await_ready() const noexcept { return slots_->limit_ == 0; }
    bool await_suspend(std::coroutine_handle<> self) { return slots_->Enqueue({loop_, self}); }
    Slot await_resume() const noexcept { return slots_->closed_ ? Slot() : Slot(slots_); }

   private:
    CallSlots* slots_;
    EventLoop* loop_;
  };

  // A `limit` of 0 means unlimited.
  explicit CallSlots(uint32_t limit) : limit_(limit) {}
  CallSlots(const CallSlots&) = delete;

  // co_await Take(loop) yields a Slot. The caller runs on `loop`, holds it, and resumes there.
  Awaiter Take(EventLoop* loop) { return Awaiter(this, loop); }
  // Makes all current and future waiters receive an empty Slot.
  void Close();

 private:
  struct Waiter {
    EventLoop* loop;
    std::coroutine_handle<> handle;
  };

  // Returns true if the coroutine has to wait.
  bool Enqueue(Waiter waiter);
  // Passes the slot directly to the next waiter, if there is one.
  void Release();

  const uint32_t limit_;
  std::atomic<bool> closed_ = false;
  absl::Mutex mutex_;
  uint32_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api
