#pragma once
// CancellationObserver, which detects the cancellation of long unary RPCs, and Signal.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <coroutine>
#include <functional>
#include <utility>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "server/errors.h"

namespace kvorum::api {

// A one-shot event that one coroutine can await. Not thread-safe.
class Signal {
 public:
  class Awaiter {
   public:
    explicit Awaiter(Signal* signal) : signal_(signal) {}
    bool await_ready() const noexcept { return signal_->set_; }
    void await_suspend(std::coroutine_handle<> self) { signal_->waiter_ = self; }
    void await_resume() const noexcept {}

   private:
    Signal* signal_;
  };

  Signal() = default;
  Signal(const Signal&) = delete;
  // Resumes the waiter, which may destroy this signal.
  void Set() {
    set_ = true;
    if (waiter_) std::exchange(waiter_, nullptr).resume();
  }
  Awaiter Wait() { return Awaiter(this); }
  bool is_set() const { return set_; }

 private:
  bool set_ = false;
  std::coroutine_handle<> waiter_;
};

// Detects that the client of a unary RPC has cancelled or that its deadline has passed, for
// handlers that may wait for minutes. Thread-safe, except for WatchDeadline and End.
class CancellationObserver final : public Tag {
 public:
  using Resume = std::function<void(server::Error)>;

  // Registers cancellation callbacks, which run immediately if the client is already gone. `leave`
  // tries to withdraw the handler from its wait. If it returns true, `resume` is called with the
  // reason and may finish the RPC.
  void OnGone(std::function<bool()> leave, Resume resume);
  // Unregisters the callbacks. Afterwards `leave` is not running and will not be called.
  void Clear() { OnGone(nullptr, nullptr); }
  // Returns why the client is gone, or kOk if it is still waiting.
  server::Error reason() {
    absl::MutexLock lock(&mutex_);
    return reason_;
  }

  // Call WatchDeadline when the RPC starts and End before it finishes, both on the event loop's
  // thread.
  Detached WatchDeadline(EventLoop* loop, TimePoint deadline);
  Task<void> End();

  void Complete(bool ok) override;

 private:
  void Leave(server::Error reason);

  absl::Mutex mutex_;
  server::Error reason_ ABSL_GUARDED_BY(mutex_) = server::Error::kOk;
  std::function<bool()> leave_ ABSL_GUARDED_BY(mutex_);
  Resume resume_ ABSL_GUARDED_BY(mutex_);
  Signal over_;
  Timer deadline_;
  Signal deadline_over_;
};

}  // namespace kvorum::api
