#pragma once
// EventLoop is an epoll event loop for sockets, timers and coroutines.
//
// An awaited operation finishes either by completing a Tag on the loop's thread or by resuming a
// coroutine handle. RPCs that wait for the server (server/waiter.h) resume in one of two ways. A
// batch of up to Options::direct_resumes waiters is resumed inline on the thread that completed it,
// which saves a single put a second wakeup. A larger batch is queued with one wakeup, so that the
// completing thread does not pay for serializing and sending. With direct_resumes == 0, coroutines
// run only on the loop's thread and need no locks.
//
// A loop without sockets may allow inline execution (Options::run_inline). While its thread sleeps,
// coroutines from PostInBatch run on the thread that flushes their WakeupBatch. The loop's own
// thread is held back meanwhile, so they still need no locks. "The loop's thread" below means
// either one.
//
// A loop may have a second thread (Options::second_thread). A thread that is about to sleep then
// runs a stage that may block inline, and the other thread takes over the loop if an event arrives
// meanwhile (poll_turn.h). "The loop's thread" is the one that has the turn.
//
// Outgoing work is batched. The loop wakes other stages (base/threads/wakeup_batch.h) and writes
// responses (output_batch.h) when it becomes idle, or after Options::completions_between_flushes
// completions. With a thousand clients, one wakeup per put took a tenth of the server's CPU time.
//
// Sockets are edge-triggered, so reading and writing them needs no epoll_ctl calls.
//
// Lifecycle: call Start() before running coroutines. Each coroutine keeps a Hold from before its
// first operation until it ends. Finish() waits until all holds, sockets and timers are gone.
//
// Threads: all methods are thread-safe, except that only the owner calls Start and Finish, and only
// the loop's thread calls Watch and Unwatch.

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/async/poll_turn.h"
#include "api/async/waiting.h"
#include "base/clock.h"
#include "base/threads/cond_var.h"
#include "base/threads/wakeup_batch.h"

namespace kvorum::api {

// The completion callback of an asynchronous operation.
class Tag {
 public:
  // Called once, on the loop's thread. The operation defines the meaning of `ok`.
  virtual void Complete(bool ok) = 0;

 protected:
  ~Tag() = default;
};

// The immediate result of starting an operation. With kPending, its tag is completed later.
enum class Progress { kPending, kDone, kFailed };

// Makes a tag-based operation awaitable, and yields whether it succeeded:
//
//   co_await Operation([&](Tag* tag) { return stream.Read(&message, tag); })
//
// The operation must complete on the thread that started it. The lambda may capture only by
// reference.
template <typename Start>
class Operation final : public Tag {
 public:
  explicit Operation(Start start) : start_(start) {}
  Operation(const Operation&) = delete;

  bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> self) {
    self_ = self;
    const Progress progress = start_(static_cast<Tag*>(this));
    ok_ = progress == Progress::kDone;
    return progress == Progress::kPending;
  }
  bool await_resume() const noexcept { return ok_; }

  void Complete(bool ok) override {
    ok_ = ok;
    self_.resume();
  }

 private:
  Start start_;
  std::coroutine_handle<> self_;
  bool ok_ = false;
};

// The handler of a socket's I/O events.
class IoHandler {
 public:
  virtual ~IoHandler() = default;
  // Called on the loop's thread with the epoll event mask. Events are edge-triggered, so the
  // handler must read until the socket would block.
  virtual void OnEvents(uint32_t events) = 0;
};

class Timer;

class EventLoop final : public Executor, private WakeupBatch::Target {
 public:
  struct Options {
    std::string thread_name;
    size_t direct_resumes = 0;
    // Bounds the delay of batched work to about 0.2 ms while the loop is never idle.
    int completions_between_flushes = 16;
    bool run_inline = false;
    bool second_thread = false;
  };
  // Keeps the loop running for the coroutine that holds it.
  class Hold {
   public:
    explicit Hold(EventLoop* loop) : loop_(loop) { loop_->Acquire(); }
    Hold(const Hold&) = delete;
    ~Hold() { loop_->Release(); }

   private:
    EventLoop* loop_;
  };

  explicit EventLoop(Options options);
  ~EventLoop() override;

  void Start();
  // Blocks for up to `timeout` until every Hold is released. Returns false on timeout.
  bool AwaitIdle(Duration timeout);
  // Blocks until no hold, socket or timer is left, and then stops the threads.
  void Finish();

  // Delivers the events of `fd` to `handler`, starting with its current state, until Unwatch.
  // `handler` is kept alive until the current round of events is dispatched. Returns false and sets
  // errno if the kernel's limit (fs.epoll.max_user_watches) is reached.
  bool Watch(int fd, std::shared_ptr<IoHandler> handler);
  void Unwatch(int fd);

  // Implements Executor. Resumes a small batch inline, and a larger one on the loop's thread.
  void Resume(std::span<const std::coroutine_handle<>> batch) override;
  // These always run the work on the loop's thread, never inline.
  void Post(std::span<const std::coroutine_handle<>> batch);
  void Post(Tag* tag, bool ok);
  // Like Post, but leaves the wakeup to the caller's WakeupBatch, unless many coroutines become
  // ready first. Must not be called on an event loop's thread.
  void PostInBatch(std::coroutine_handle<> handle);
  // Returns an executor that always resumes on the loop's thread, for coroutines without locks.
  Executor& poster() { return poster_; }
  // co_await loop.Switch() resumes on the loop's thread.
  auto Switch() { return SwitchAwaiter(this); }

 private:
  friend class Timer;

  class Poster final : public Executor {
   public:
    explicit Poster(EventLoop* loop) : loop_(loop) {}
    void Resume(std::span<const std::coroutine_handle<>> batch) override { loop_->Post(batch); }

   private:
    EventLoop* loop_;
  };
  class SwitchAwaiter {
   public:
    explicit SwitchAwaiter(EventLoop* loop) : loop_(loop) {}
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> self) { loop_->Post({&self, 1}); }
    void await_resume() const noexcept {}

   private:
    EventLoop* loop_;
  };
  // A coroutine or a tag.
  struct Ready {
    std::coroutine_handle<> handle;
    Tag* tag = nullptr;
    bool ok = false;
  };

  void Run();
  // Runs the loop until this thread has left its turn to run a target inline, and returns that
  // target. Returns null when the loop is finished.
  WakeupBatch::Target* Poll();
  // Leaves the turn to run `target` inline. If that is not possible, wakes the target's own thread
  // and returns false.
  bool LeaveFor(WakeupBatch::Target* target, int timeout);
  // Moves the ready work to `batch`. Returns the epoll timeout in milliseconds, or nullopt when the
  // loop is finished.
  std::optional<int> Take(std::vector<Ready>* batch);
  void MarkAwake();
  void FireTimers() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Counts one completion, and flushes `wakeups` after every completions_between_flushes.
  void Count(WakeupBatch& wakeups);
  void WakeIfFilled(InlinePolicy policy) override;
  void RunInline() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeIfAsleep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Acquire();
  void Release();

  const Options options_;
  Poster poster_{this};
  const int epoll_;
  const int wake_;                // An eventfd.
  std::optional<PollTurn> turn_;  // Set only with a second thread.
  std::vector<std::thread> threads_;

  // Used only on the loop's thread.
  int since_flush_ = 0;  // Completions since the last flush.
  absl::flat_hash_map<int, std::shared_ptr<IoHandler>> handlers_;
  std::vector<std::shared_ptr<IoHandler>>
      removed_handlers_;  // Kept alive until this round of events ends.

  absl::Mutex mutex_;
  CondVar idle_;  // Signalled when holds_ drops to zero.
  int64_t holds_ ABSL_GUARDED_BY(mutex_) = 0;
  bool finishing_ ABSL_GUARDED_BY(mutex_) = false;
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;  // Sleeping or about to sleep.
  // Registered with a WakeupBatch, which counts as a hold.
  bool in_batch_ ABSL_GUARDED_BY(mutex_) = false;
  bool running_inline_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Ready> ready_ ABSL_GUARDED_BY(mutex_);
  absl::btree_set<std::pair<TimePoint, Timer*>> timers_ ABSL_GUARDED_BY(mutex_);
};

// A one-shot timer that completes a tag. Thread-safe. It may be set again after it has fired.
class Timer {
 public:
  Timer() = default;
  Timer(const Timer&) = delete;

  // Completes `tag` with true at `time`, or with false if Cancel is called first.
  void Set(EventLoop* loop, TimePoint time, Tag* tag);
  // Does nothing if the timer is not set.
  void Cancel();

 private:
  friend class EventLoop;

  // `loop_` is written before the first Set returns. The other fields are guarded by the loop's
  // lock.
  EventLoop* loop_ = nullptr;
  TimePoint time_;
  Tag* tag_ = nullptr;  // Non-null while the timer is set.
};

// Awaits a timer. co_await TimerAwaiter(&timer, &loop, time) yields true at `time`, or false if
// cancelled.
class TimerAwaiter final : public Tag {
 public:
  TimerAwaiter(Timer* timer, EventLoop* loop, TimePoint time)
      : timer_(timer), loop_(loop), time_(time) {}
  TimerAwaiter(const TimerAwaiter&) = delete;

  bool await_ready() const noexcept { return false; }
  // After Set, the timer may already have fired and destroyed the frame, so nothing may follow it.
  void await_suspend(std::coroutine_handle<> self) {
    self_ = self;
    timer_->Set(loop_, time_, this);
  }
  bool await_resume() const noexcept { return ok_; }

  void Complete(bool ok) override {
    ok_ = ok;
    self_.resume();
  }

 private:
  Timer* timer_;
  EventLoop* loop_;
  TimePoint time_;
  std::coroutine_handle<> self_;
  bool ok_ = false;
};

}  // namespace kvorum::api
