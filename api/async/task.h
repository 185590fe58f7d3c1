#pragma once
// The two coroutine types of the front end.
//
//   Task<T>   Lazy. It runs when awaited, on the awaiter's thread, and yields a T, which may be
//             void. The Task object owns the coroutine frame.
//   Detached  Eager. It runs up to its first suspension at the end of the full expression that
//             calls it, and destroys itself when it ends. Discard the call's result. Whatever the
//             coroutine refers to must outlive it (see EventLoop::Hold).
//
// Do not make a lambda with captures a coroutine, because the captures are destroyed with the
// closure, before the coroutine ends. tests/tidy checks that.
//
// An exception that escapes a coroutine terminates the process.

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

namespace kvorum::api {

// The part of a Task's promise that receives the operand of co_return.
template <typename T>
struct TaskResult {
  void return_value(T result) { value.emplace(std::move(result)); }
  T Take() { return std::move(*value); }

  std::optional<T> value;
};
template <>
struct TaskResult<void> {
  void return_void() {}
  void Take() {}
};

template <typename T>
class [[nodiscard]] Task {
 public:
  struct promise_type;
  using Handle = std::coroutine_handle<promise_type>;

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const noexcept { return false; }
  Handle await_suspend(std::coroutine_handle<> awaiter) noexcept {
    handle_.promise().awaiter = awaiter;
    return handle_;
  }
  T await_resume() { return handle_.promise().Take(); }

 private:
  explicit Task(Handle handle) : handle_(handle) {}
  Handle handle_;
};

template <typename T>
struct Task<T>::promise_type : TaskResult<T> {
  struct FinalAwaiter {
    bool await_ready() noexcept { return false; }
    std::coroutine_handle<> await_suspend(Handle finished) noexcept {
      return finished.promise().awaiter;
    }
    void await_resume() noexcept {}
  };

  Task get_return_object() { return Task(Handle::from_promise(*this)); }
  std::suspend_always initial_suspend() noexcept { return {}; }
  FinalAwaiter final_suspend() noexcept { return {}; }
  void unhandled_exception() { std::terminate(); }

  std::coroutine_handle<> awaiter;
};

// The destructor starts the body, so that the call has returned before the body can move to another
// thread. GCC keeps a non-atomic reference count in the frame, which both of them decrement.
class Detached {
 public:
  struct promise_type {
    Detached get_return_object() {
      return Detached(std::coroutine_handle<promise_type>::from_promise(*this));
    }
    std::suspend_always initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };

  Detached(const Detached&) = delete;
  Detached& operator=(const Detached&) = delete;
  ~Detached() { handle_.resume(); }

 private:
  explicit Detached(std::coroutine_handle<> handle) : handle_(handle) {}
  std::coroutine_handle<> handle_;
};

}  // namespace kvorum::api
