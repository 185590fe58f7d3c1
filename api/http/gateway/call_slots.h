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
#include "api/transport/local_call.h"

namespace kvorum::api {

class CallSlots {
 public:
  // Held while a call runs. It is false if the semaphore was closed or the call was cancelled.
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
    Awaiter(CallSlots* slots, EventLoop* loop, const LocalCall* call)
        : slots_(slots), loop_(loop), call_(call) {}
    bool await_ready() const noexcept { return slots_->limit_ == 0; }
    bool await_suspend(std::coroutine_handle<> self) {
      return slots_->Enqueue({loop_, self, call_, &withdrawn_});
    }
    Slot await_resume() const noexcept {
      return slots_->closed_ || withdrawn_ ? Slot() : Slot(slots_);
    }

   private:
    CallSlots* slots_;
    EventLoop* loop_;
    const LocalCall* call_;
    bool withdrawn_ = false;
  };

  // A `limit` of 0 means unlimited.
  explicit CallSlots(uint32_t limit) : limit_(limit) {}
  CallSlots(const CallSlots&) = delete;

  // co_await Take(loop, call) yields a Slot. The caller runs on `loop`, holds it and resumes there.
  // A call that has been cancelled does not wait.
  Awaiter Take(EventLoop* loop, const LocalCall* call) { return Awaiter(this, loop, call); }
  // Cancels `call`, which receives an empty Slot if it is waiting. Must run on the call's loop.
  void Cancel(LocalCall* call);
  // Makes all current and future waiters receive an empty Slot.
  void Close();

 private:
  struct Waiter {
    EventLoop* loop;
    std::coroutine_handle<> handle;
    const LocalCall* call;
    bool* withdrawn;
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
