#pragma once
// KeyedLock: a first-in, first-out lock for coroutines, one per name. Waiting blocks no thread.
//
//   KeyedLock::Guard guard(lock, name, call.loop());
//   co_await guard.Lock();
//
// Threads: any.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <coroutine>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "api/async/event_loop.h"

namespace kvorum::api {

class KeyedLock {
 public:
  // Holds the lock for `name`, from Lock or a successful TryLock until its destruction.
  class Guard {
   public:
    Guard(KeyedLock& lock, std::string name, EventLoop& loop)
        : lock_(lock), name_(std::move(name)), loop_(loop) {}
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;
    ~Guard();

    auto Lock() {
      struct Awaiter {
        bool await_ready() const noexcept { return false; }
        bool await_suspend(std::coroutine_handle<> self) { return guard->Enqueue(self); }
        void await_resume() const noexcept {}
        Guard* guard;
      };
      return Awaiter{this};
    }
    // Acquires the lock if it is free. Returns false otherwise, and Lock may then be called.
    bool TryLock();

   private:
    // Returns true if the coroutine has to wait.
    bool Enqueue(std::coroutine_handle<> self);

    KeyedLock& lock_;
    const std::string name_;
    EventLoop& loop_;
    std::coroutine_handle<> handle_;
  };

 private:
  absl::Mutex mutex_;
  // The first guard of each list holds the lock.
  std::map<std::string, std::deque<Guard*>> guards_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api
