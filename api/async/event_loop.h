#pragma once
// EventLoop is one thread that serves sockets, timers and coroutines. Peers and outgoing requests
// use the simpler http::IoLoop, whose header gives the reason.
//
// An awaited operation finishes either by completing a Tag or by resuming a coroutine handle. Both
// happen on the loop's thread, whichever thread finished the operation. The stages of the server
// therefore never encode or write a response.
//
// gRPC's sockets are in an edge-triggered epoll set, so reading and writing them needs no epoll_ctl
// calls. HTTP/1.1 and TLS handshakes use Asio. The thread sleeps in Asio, which also watches that
// epoll set and the eventfd for wakeups (edge_watch.h).
//
// Each round serves the sockets, Asio's handlers, the posted work and then the background work:
// watch events and TLS handshakes. Background work may take as long as the rest of the round did,
// or kSlice if that is longer, so neither side starves the other. A task that can continue without
// waiting must check SliceExpired, and post its remainder. A task that is resumed together with
// thousands of others must await Pace, whose queue gets a similar share, up to kBatchTime.
//
// Outgoing work is batched. The loop wakes other stages (base/threads/wakeup_batch.h) and writes
// responses (output_batch.h) when it becomes idle, and every 0.2 ms while it is busy. With a
// thousand clients, one wakeup per put took a tenth of the server's CPU time.
//
// Lifecycle: call Start() before running coroutines. Each coroutine keeps a Hold from before its
// first operation until it ends. Finish() waits until all holds, sockets and timers are gone.
//
// If a Runtime is installed (base/threads/runtime.h), the loop is one of its tasks instead of a
// thread. It then has no file descriptors, so io, Watch and Unwatch must not be called.
//
// Threads: all methods are thread-safe, except that only the owner calls Start and Finish, and only
// the loop's thread calls Watch, Unwatch, SliceExpired and Flush.

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/async/waiting.h"
#include "base/clock.h"
#include "base/threads/wakeup_batch.h"

namespace boost::asio {
class io_context;
}

namespace kvorum {
class Runtime;
}  // namespace kvorum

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
// The operation must complete on the thread that started it.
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
  // The time after which a task should yield to others.
  static constexpr Duration kSlice = std::chrono::microseconds(500);
  // The time after which the remaining tasks of a round should yield to others.
  static constexpr Duration kBatchTime = std::chrono::milliseconds(10);

  // Keeps the loop running for the coroutine that holds it.
  class Hold {
   public:
    explicit Hold(EventLoop* loop) : loop_(loop) { loop_->Acquire(); }
    Hold(const Hold&) = delete;
    ~Hold() { loop_->Release(); }

   private:
    EventLoop* loop_;
  };

  // `thread_name` may have at most 15 characters.
  explicit EventLoop(std::string thread_name);
  ~EventLoop() override;

  void Start();
  // Blocks until no hold, socket or timer is left, and then stops the thread. Asio's pending
  // handlers are destroyed with the loop.
  void Finish();

  // Returns the context whose handlers run on the loop's thread.
  boost::asio::io_context& io();
  // Returns true if the current task has run for kSlice.
  bool SliceExpired() const { return SystemClock().Now() - task_begin_ >= kSlice; }
  // Sends the batched wakeups and responses now. Call it before a long computation.
  void Flush();

  // Delivers the events of `fd` to `handler`, starting with its current state, until Unwatch.
  // `handler` is kept alive until the current round of events is dispatched. Returns false and sets
  // errno if the kernel's limit (fs.epoll.max_user_watches) is reached.
  bool Watch(int fd, std::shared_ptr<IoHandler> handler);
  void Unwatch(int fd);

  // These run the work on the loop's thread, never inline.
  void Resume(std::span<const std::coroutine_handle<>> batch) override { Post(batch); }
  void Post(std::span<const std::coroutine_handle<>> batch);
  void Post(Tag* tag, bool ok);
  // Posts background work. Leaves the wakeup to the caller's WakeupBatch, unless many coroutines
  // become ready first.
  void PostInBatch(std::coroutine_handle<> handle);
  // co_await loop.Switch() resumes on the loop's thread.
  auto Switch() { return SwitchAwaiter(this, /*background=*/false); }
  // co_await loop.Yield() resumes there as background work.
  auto Yield() { return SwitchAwaiter(this, /*background=*/true); }
  // co_await loop.Pace() continues at once, unless the round's posted work has run for kBatchTime.
  // It then resumes in order with the others that waited, without delaying any other queue. On
  // any thread but the loop's, it always continues at once.
  auto Pace() { return PaceAwaiter(this); }

 private:
  friend class Timer;
  struct Asio;
  // A timer's time and a serial number, so that timers of equal time fire in the order set.
  using TimerKey = std::pair<TimePoint, uint64_t>;

  class SwitchAwaiter {
   public:
    SwitchAwaiter(EventLoop* loop, bool background) : loop_(loop), background_(background) {}
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> self) {
      background_ ? loop_->PostInBatch(self) : loop_->Post({&self, 1});
    }
    void await_resume() const noexcept {}

   private:
    EventLoop* loop_;
    bool background_;
  };
  class PaceAwaiter {
   public:
    explicit PaceAwaiter(EventLoop* loop) : loop_(loop) {}
    bool await_ready() const noexcept { return !loop_->BatchExpired(); }
    void await_suspend(std::coroutine_handle<> self) { loop_->paced_.push_back(self); }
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
  // Returns how long the thread may sleep, or nullopt when the loop is finished.
  std::optional<Duration> PrepareToSleep();
  // Waits up to `timeout` for an event, and runs Asio's handlers for up to kSlice.
  void RunAsio(Duration timeout);
  // Replaces RunAsio under a Runtime.
  void Park(Duration timeout);
  void BeginRound(bool slept);
  void RunSockets();
  void RunReady();
  void RunBackground(Duration limit);
  void RunPaced(Duration limit);
  // Returns true if the caller is posted work of this loop, in a batch that has run for kBatchTime.
  bool BatchExpired() const;
  // Returns the next coroutine of the background work, or null.
  std::coroutine_handle<> NextBackground();
  bool HasWork();
  // Called after each task. Flushes the thread's WakeupBatch if that is due.
  void EndTask();
  void FireTimers() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeIfFilled(InlinePolicy policy) override;
  // Marks the loop as awake. Returns true if the caller must call Wake after unlocking.
  [[nodiscard]] bool ClaimWakeup() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Wake() ABSL_LOCKS_EXCLUDED(mutex_);
  // Wakes the loop without unlocking, for infrequent callers.
  void WakeIfAsleep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Interrupt();
  void Acquire();
  void Release();

  const std::string thread_name_;
  Runtime* const runtime_;  // Null in a server process.
  int epoll_ = -1;
  int wake_ = -1;  // An eventfd.
  std::thread thread_;
  bool task_running_ = false;  // The loop runs as a task of `runtime_`.

  // Used only on the loop's thread.
  WakeupBatch* wakeups_ = nullptr;
  TimePoint round_begin_;
  TimePoint task_begin_;
  TimePoint flush_at_;
  TimePoint batch_end_ = TimePoint::max();  // Set only while the posted work runs.
  std::deque<std::coroutine_handle<>> paced_;
  bool sockets_ready_ = false;  // `epoll_` may have events.
  bool woken_ = false;          // Asio has reported a write to `wake_` in this round.
  std::vector<Ready> running_;
  std::deque<std::coroutine_handle<>> running_background_;
  absl::flat_hash_map<int, std::shared_ptr<IoHandler>> handlers_;
  // Kept alive until this round of events ends.
  std::vector<std::shared_ptr<IoHandler>> removed_handlers_;

  absl::Mutex mutex_;
  int64_t holds_ ABSL_GUARDED_BY(mutex_) = 0;
  bool finishing_ ABSL_GUARDED_BY(mutex_) = false;
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;  // Sleeping or about to sleep.
  // Registered with a WakeupBatch, which counts as a hold.
  bool in_batch_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Ready> ready_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::coroutine_handle<>> background_ ABSL_GUARDED_BY(mutex_);
  absl::btree_map<TimerKey, Timer*> timers_ ABSL_GUARDED_BY(mutex_);
  uint64_t timers_set_ ABSL_GUARDED_BY(mutex_) = 0;

  std::unique_ptr<Asio> asio_;  // Null under a Runtime.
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
  EventLoop::TimerKey key_;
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
