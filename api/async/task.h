#pragma once
// The two coroutine types of the front end.
//
//   Task<T>   Lazy. It runs when awaited, on the awaiter's thread, and yields a T, which may be
//             void. The Task object owns the coroutine frame.
//   Detached  Eager. It runs up to its first suspension when called, and destroys itself when it
//             ends. Whatever it refers to must outlive it (see EventLoop::Hold).
//
// Follow these rules, because g++ 12.2 miscompiles the alternatives. tests/tidy checks them.
//   1. Do not use co_await inside a condition. Write `const bool ok = co_await ...; if (ok)`.
//   2. Do not put a temporary of an aggregate type, or a lambda that captures by value, in the full
//      expression of a co_await. Name it first. Classes with a declared constructor are fine.
//   3. Do not co_await a call that returns a reference, because the awaiter is copied into the
//      frame. Awaiters are small classes, returned by value, that point to what they wait for.
//   4. Do not make a lambda with captures a coroutine, because the captures are destroyed first.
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

struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

}  // namespace kvorum::api
